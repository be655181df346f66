package fsm

import (
	"encoding/binary"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// No number is given twice. Versions only rise, so most numbers need no record. A registry remembers those that were
// reserved and those that a revert took back. With them it knows every number above an entity's version that was given.
//
// Each version has a number in a series: 1.2.4 is number 4 of "1.2.#", 1.3.0 number 3 of "1.#.0", and 1.3.0-rc.1 number 1
// of "1.3.0-rc.#". The registry keeps runs of consecutive numbers, so thousands of reservations of one entity are
// usually a single run.

// held implements version.Allocations for one entity.
type held struct {
	r  *registry
	id string
}

func (h held) Has(v version.Version) bool { return h.r.isGiven(h.id, semantic(v)) }

func (h held) Skip(v version.Version) (version.Version, error) {
	if run, ok := h.r.runOf(h.id, semantic(v)); ok {
		return v.WithNumber(run.last + 1)
	}
	return v, nil
}

func (r *registry) next(id string, v Version, scope Scope, preid string) (Version, error) {
	next, err := generic(v).NextFree(version.Step{Scope: scope, Preid: preid}, held{r, id})
	return semantic(next), err
}

func generic(v Version) version.Version { return version.Adopt(version.SemVer{}, v.String()) }

func semantic(v version.Version) Version {
	s, _ := ParseVersion(v.String())
	return s
}

func (r *registry) isGiven(id string, v Version) bool {
	_, ok := r.runOf(id, v)
	return ok
}

// run is a run of numbers of one series that were given. Its key in the holds is the series and the first number.
type run struct {
	series      string // with the entity in front
	first, last uint64
}

func (r run) key() string { return string(binary.BigEndian.AppendUint64([]byte(r.series), r.first)) }

func seriesOf(id string, v Version) (series string, number uint64) {
	name, number := generic(v).Series()
	return id + separator + name + separator, number
}

// runOf returns the run that has this version.
func (r *registry) runOf(id string, v Version) (run, bool) {
	if r.holds == nil {
		return run{}, false
	}
	series, number := seriesOf(id, v)
	found, ok := r.holds.runBefore(series, number)
	return found, ok && found.last >= number
}

// runBefore returns the last run of a series that begins at or below a number.
func (l *holds) runBefore(series string, number uint64) (found run, ok bool) {
	l.runs.Descend(run{series: series, first: number}.key(), func(key string, last uint64) bool {
		if first, same := strings.CutPrefix(key, series); same {
			found, ok = run{series, binary.BigEndian.Uint64([]byte(first)), last}, true
		}
		return false
	})
	return found, ok
}

// take notes that a number was given. It does nothing if that is known.
func (d *draft) take(id string, v Version) {
	series, number := seriesOf(id, v)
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

// free makes a number available again.
func (d *draft) free(id string, v Version) {
	found, ok := d.r.runOf(id, v)
	if !ok {
		return
	}
	_, number := generic(v).Series()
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
	d.m.sum.add(r.hash(d.r.id))
}

func (d *draft) dropRun(r run) {
	d.r.holds.runs.Delete(r.key())
	d.m.sum.sub(r.hash(d.r.id))
}

func (r run) hash(registryID string) Hash {
	return newDigest("tesd given").string(registryID).string(r.series).uint(r.first).uint(r.last).sum()
}
