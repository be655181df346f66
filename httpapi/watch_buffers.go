package httpapi

import (
	"bufio"
	"io"
	"sync"
)

// partToFlush is what a slow client must accept within its time. It is the size of a TLS record: with TLS, a
// write that times out breaks the connection, and the client does not get the close message.
const partToFlush = 16 << 10

// writeBuffers lends a buffer to a watcher while it sends, so that an idle watcher needs none.
type writeBuffers struct{ pool sync.Pool }

// send calls write with a buffer in front of w, and returns the first error of w. Small messages thus share a system call,
// and large ones pass through without being copied.
func (b *writeBuffers) send(w io.Writer, write func(*bufio.Writer)) error {
	buffer, ok := b.pool.Get().(*bufio.Writer)
	if !ok {
		buffer = bufio.NewWriterSize(nil, partToFlush)
	}
	buffer.Reset(w)
	write(buffer)
	err := buffer.Flush()
	buffer.Reset(nil)
	b.pool.Put(buffer)
	return err
}
