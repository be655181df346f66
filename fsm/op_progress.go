package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Progress reports the progress of a release. It needs no lease, because what it reports has happened either way. If it
// reports nothing new, it creates no transaction.
type Progress struct {
	Reservation uint64
	Commit      string // Commit is the release commit.
	Tree        string // Tree is the git tree of Commit. The first report sets it permanently.
	Uploads     []Upload
}

// An Upload says that a reserved version is in its package index.
type Upload struct {
	EntityID, Version string
	Command           string // Command is a digest of the command that uploaded the version.
}

func (Progress) kind() Kind                   { return KindProgress }
func (op Progress) reach(*registry) int       { return len(op.Uploads) }
func (op Progress) named(r Registry) []string { return r.namedByReservation(op.Reservation) }

func (op Progress) check(c *checker) {
	c.name("commit", op.Commit)
	c.name("tree", op.Tree)
	if len(op.Uploads) == 0 { // checkList would refuse it, but a report may consist of only the commit and the tree
		return
	}
	checkList(c, "uploads", op.Uploads, MaxTargets, func(u Upload, c *checker) {
		c.err("entityId", CheckEntityID(u.EntityID))
		c.version("version", u.Version)
		c.name("command", u.Command)
	})
}

func (op Progress) encode(e *codec.Encoder) {
	e.Uint(op.Reservation)
	e.String(op.Commit)
	e.String(op.Tree)
	e.Uint(uint64(len(op.Uploads)))
	for _, u := range op.Uploads {
		e.String(u.EntityID)
		e.String(u.Version)
		e.String(u.Command)
	}
}

func decodeProgress(d *codec.Decoder) Op {
	return Progress{
		Reservation: d.Uint(),
		Commit:      d.String(),
		Tree:        d.String(),
		Uploads: codec.List(d, func() Upload {
			return Upload{
				EntityID: d.String(),
				Version:  d.String(),
				Command:  d.String(),
			}
		}),
	}
}

func (op Progress) appendRequest(dst []byte) []byte {
	o := canonical.Open(dst)
	o.String("commit", op.Commit)
	o.Uint("reservation", op.Reservation)
	o.String("tree", op.Tree)
	o.Name("uploads")
	o.Dst = canonical.AppendArray(o.Dst, len(op.Uploads), func(dst []byte, i int) []byte {
		u, o := op.Uploads[i], canonical.Open(dst)
		o.String("command", u.Command)
		o.String("entityId", u.EntityID)
		o.String("version", u.Version)
		return o.Close()
	})
	return o.Close()
}

// resolve returns the entries of the ledger that the uploads change, ordered by entity. The first upload of an entity wins.
func (op Progress) resolve(r *registry) (entries []ledgerEntry, _ *Refusal) {
	seen := make(map[string]bool)
	for i, u := range op.Uploads {
		var e ledgerEntry
		if s := r.slot(u.EntityID); s != nil {
			e = r.ledger.find(s, u.Version)
		}
		if e.reservation != op.Reservation || e.text != u.Version {
			message := fmt.Sprintf("reservation %d does not have version %s of %q", op.Reservation, quoteShort(u.Version), u.EntityID)
			return nil, refuseShape([]Problem{{fmt.Sprintf("uploads[%d]", i), message}})
		}
		if !seen[e.id] && e.upload != u.Command {
			e.upload = u.Command
			entries = append(entries, e)
		}
		seen[e.id] = true
	}
	slices.SortFunc(entries, func(a, b ledgerEntry) int { return strings.Compare(a.id, b.id) })
	return entries, nil
}

// release returns the release that the report applies to. A paused run can finish an upload after its release was superseded
// or committed, and the package is then in the index either way. Only a freed release has no versions left to mark.
func (op Progress) release(d *draft) (*reservation, *release, *Refusal) {
	if d.m.has(lateUploadsCount) && len(op.Uploads) > 0 {
		v, refusal := d.m.reservation(d.r, op.Reservation)
		r := d.r.ledger.release(op.Reservation)
		if refusal == nil && r != nil && v.state != Freed {
			return v, r, nil
		}
	}
	return d.resumable(op.Reservation)
}

// execute stores the tree of a release at the first report, and refuses later reports about another tree. All packages of
// a release must come from the same content.
func (op Progress) execute(d *draft) (Result, *Refusal) {
	v, release, refusal := op.release(d)
	if refusal != nil {
		return Result{}, refusal
	}
	treeIsFixed := release.Tree != ""
	if treeIsFixed && release.Tree != op.Tree {
		return Result{}, refuse(CodeTreeMismatch).
			because("reservation %d is released from tree %s of commit %s, not from tree %s", v.number, release.Tree, release.Commit, op.Tree)
	}
	entries, refusal := op.resolve(d.r)
	if refusal != nil {
		return Result{}, refusal
	}
	if treeIsFixed && len(entries) == 0 {
		return Result{Revision: d.r.revision}, nil
	}
	d.begin()
	if !treeIsFixed {
		release.Commit, release.Tree = op.Commit, op.Tree
		d.r.ledger.putRelease(release)
		d.share(v) // an upload may follow at any moment, so no run may free the versions any more
	}
	for _, e := range entries {
		d.r.ledger.put(e)
		d.t.Reserved = append(d.t.Reserved, d.r.slot(e.id).change(e.text))
	}
	d.outdatePlans() // a release that was planned before these uploads must be planned again
	return d.commitPlan(&Plan{}), nil
}
