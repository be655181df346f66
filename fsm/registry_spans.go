package fsm

import (
	"encoding/binary"
	"strings"

	"github.com/tesd/tesd/fsm/internal/digest"
	"github.com/tesd/tesd/internal/version"
)

// A run is a range of consecutive numbers in one series (see version.Version.Series) that were reserved or reverted.
// Runs let the planner skip thousands of reservations at once. Below [LedgerLevel] they are also the only record of the
// allocated numbers above an entity's current version.
type run struct {
	series      string // with the entity in front
	first, last uint64
}

func (r run) key() string { return string(binary.BigEndian.AppendUint64([]byte(r.series), r.first)) }

// parseRun is the inverse of key, which has at least eight bytes.
func parseRun(key string, last uint64) run {
	split := len(key) - 8
	return run{key[:split], binary.BigEndian.Uint64([]byte(key[split:])), last}
}

func seriesOf(id string, v version.Version) (series string, number uint64) {
	name, number := v.Series()
	return id + separator + name + separator, number
}

// runOf returns the run that has this version.
func (r *registry) runOf(id string, v version.Version) (run, bool) {
	if r.holds == nil {
		return run{}, false
	}
	series, number := seriesOf(id, v)
	found, ok := r.holds.runBefore(series, number)
	return found, ok && found.last >= number
}

// runBefore returns the last run of a series that begins at or below a number.
func (l *holds) runBefore(series string, number uint64) (found run, ok bool) {
	key, last, _ := l.runs.Floor(run{series: series, first: number}.key())
	if first, same := strings.CutPrefix(key, series); same {
		return run{series, binary.BigEndian.Uint64([]byte(first)), last}, true
	}
	return run{}, false
}

// take adds the new version of a change to the runs.
func (d *draft) take(c Change) {
	series, number := seriesOf(c.EntityID, d.r.slot(c.EntityID).parse(c.NewVersion))
	taken := run{series, number, number}
	if before, ok := d.r.holds.runBefore(series, number); ok && before.last >= number {
		return
	} else if ok && before.last+1 == number {
		d.dropRun(before)
		taken.first = before.first
	}
	if after, ok := d.r.holds.runBefore(series, number+1); ok && after.first == number+1 {
		d.dropRun(after)
		taken.last = after.last
	}
	d.addRun(taken)
}

// free removes the new version of a change from the runs, if the caller may free it.
func (d *draft) free(c Change) {
	v := d.r.slot(c.EntityID).parse(c.NewVersion)
	found, ok := d.r.runOf(c.EntityID, v)
	if !ok || !d.mayFree(c.EntityID) {
		return
	}
	_, number := v.Series()
	d.dropRun(found)
	if found.first < number {
		d.addRun(run{found.series, found.first, number - 1})
	}
	if number < found.last {
		d.addRun(run{found.series, number + 1, found.last})
	}
}

func (d *draft) addRun(r run) {
	d.r.holds.runs.Set(r.key(), r.last)
	d.m.sum.Add(r.hash(d.r.id))
}

func (d *draft) dropRun(r run) {
	d.r.holds.runs.Delete(r.key())
	d.m.sum.Sub(r.hash(d.r.id))
}

func (r run) hash(registryID string) Hash {
	return digest.New("tesd given").String(registryID).String(r.series).Uint(r.first).Uint(r.last).Hash()
}
