package disk

import (
	"sync"

	"github.com/hashicorp/raft"
)

// decodeStep is how much the decoder of raft-boltdb enlarges a buffer at a time. It copies the whole buffer for each step, so reading
// an entry of 60 MiB would copy 7 GiB. That can take long enough for the watchdog to declare the disk hung.
const decodeStep = 256 << 10

// A sizedLog remembers the sizes of large entries, so that it can give the decoder a buffer that is large enough from the start.
// A size is only a hint: a missing or wrong one makes a read slower, but does not change its result.
type sizedLog struct {
	raft.LogStore
	sizes sync.Map // the length of the data by index, for entries above decodeStep
}

func (l *sizedLog) noteSize(entry *raft.Log) {
	if len(entry.Data) > decodeStep {
		l.sizes.Store(entry.Index, len(entry.Data))
	}
}

func (l *sizedLog) GetLog(index uint64, entry *raft.Log) error {
	if size, ok := l.sizes.Load(index); ok {
		entry.Data = make([]byte, size.(int))
	}
	return l.LogStore.GetLog(index, entry)
}

func (l *sizedLog) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		l.noteSize(entry)
	}
	return l.LogStore.StoreLogs(entries)
}

func (l *sizedLog) DeleteRange(from, to uint64) error {
	for index := range l.sizes.Range {
		if (span{from, to}).holds(index.(uint64)) {
			l.sizes.Delete(index)
		}
	}
	return l.LogStore.DeleteRange(from, to)
}
