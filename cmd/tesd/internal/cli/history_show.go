package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// Show returns the command that explains one transaction.
func Show(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:   "show POINT [flags]",
		Short: "Show what is in a release, and who made it",
		Long: `Shows one transaction: its actor, time, ref and reason, and each version, nested
under the one that caused it. Given a time, it shows the last transaction at or
before that time. Given a release, it also shows the tagged commit, the notes,
the contents and the requirements. Given the reservation of a running or failed
release, it shows the state of each package, and the step that failed.

` + pointHelp,
		Example: `  tesd show @harbor/ui@5.1.0
  tesd show 12 -o json`,
	}
	r := a.Remote(c)
	r.AddStale(c)
	return a.Command(c, func(ctx context.Context, args []string) error {
		if err := checkPoints(args[0]); err != nil {
			return err
		}
		return CallAndPrint(r, func(c *client.Client) (*explained, error) { return r.explainPoint(ctx, c, args[0]) }, (*Page).explained)
	})
}

// explained is a transaction with its causes. A commit also has the ref and reason of its reservation.
type explained struct {
	renamingEvent
	Reservation uint64 `json:"reservation,omitzero"`
	Reverted    bool   `json:"reverted,omitzero"`

	Described []string               `json:"described,omitzero"` // the versions that received details or contents, as ENTITY@VERSION
	Contents  []client.EntityVersion `json:"contents,omitzero"`  // that the transaction has stored or corrected
	Labels    map[string]string      `json:"labels,omitzero"`    // that a put has given to its entity

	// Uncommitted is the release that the transaction is a part of, as it is now, unless it was committed.
	Uncommitted *client.Reservation `json:"uncommitted,omitzero"`

	// These belong to the version that the point names, if it has details or was recorded.
	client.Details
	Release          string `json:"release,omitzero"`          // as ENTITY@VERSION
	ReleaseTimestamp string `json:"releaseTimestamp,omitzero"` // a recorded version is older than its transaction
	Corrected        string `json:"corrected,omitzero"`        // when, by whom and why its contents were last corrected
}

func (r *Remote) explainPoint(ctx context.Context, c *client.Client, point string) (*explained, error) {
	e, historyErr := r.explainTransaction(ctx, c, point)
	expired := wire.HasCode(historyErr, client.CodeRevisionCompacted)
	if historyErr != nil && !expired {
		return nil, historyErr
	}
	id, version, isRelease := wire.SplitRelease(point)
	if !isRelease {
		return e, historyErr
	}
	v, err := r.findRelease(ctx, c, id, version)
	if err != nil {
		return nil, err
	}
	hasDetails := v.Commit != ""
	if expired && !hasDetails {
		return nil, historyErr
	}
	if expired { // the details outlive the transaction
		r.Tell("The history no longer contains the transaction for %s.\n", Printable(point))
		event := client.Event{Revision: v.Revision, Timestamp: releaseTime(v).UnixMilli(), Ref: v.Ref, Changes: []client.Change{}}
		e = &explained{renamingEvent: renamingEvent{Event: event}, Reservation: v.Reservation}
	}
	e.Reverted = e.Reverted || v.State == client.StateReverted
	if e.Kind == client.KindRecord { // each version of a record has its own ref and date
		e.Ref = v.Ref
	}
	if hasDetails || e.Kind == client.KindRecord {
		e.Details, e.Release, e.ReleaseTimestamp = v.Details, v.EntityID+"@"+v.Version, v.ReleaseTimestamp
	}
	if len(contents.Of(v.Details)) > 0 {
		e.Corrected = r.lastCorrection(ctx, c, v)
	}
	if v.Corrected {
		e.Corrected = cmp.Or(e.Corrected, "in a transaction that is no longer in the recent history")
	}
	return e, nil
}

// lastCorrection describes the last correction of a version's contents, if the recent history of its product has one.
func (r *Remote) lastCorrection(ctx context.Context, c *client.Client, v client.ReleaseInfo) (text string) {
	for e, err := range c.Events(ctx, client.HistoryOptions{EntityID: v.EntityID, Last: 1000}, r.Freshness()...) {
		isCorrection := err == nil && e.Kind == client.KindContents && e.Reason != ""
		if isCorrection && e.Revision > v.Revision && optional(e.Allocated[0].NewVersion) == v.Version {
			text = fmt.Sprintf("in revision %d by %s: %s", e.Revision, e.Actor, e.Reason)
		}
	}
	return text
}

// requestOf returns the request of a transaction, which only its receipt has.
func requestOf[T any](ctx context.Context, r *Remote, c *client.Client, revision uint64) (T, error) {
	var payload struct{ Request T }
	receipt, err := c.Receipt(ctx, revision, r.Freshness()...)
	if err != nil {
		return payload.Request, err
	}
	if err := json.Unmarshal([]byte(receipt.Payload), &payload); err != nil {
		return payload.Request, fmt.Errorf("reading the receipt of revision %d: %w", revision, err)
	}
	return payload.Request, nil
}

// described returns the versions that a describe names.
func (r *Remote) described(ctx context.Context, c *client.Client, revision uint64) (versions []string, _ error) {
	request, err := requestOf[client.DescribeRequest](ctx, r, c, revision)
	for _, v := range request.Versions {
		versions = append(versions, v.EntityID+"@"+v.Version)
	}
	return versions, err
}

// uncommittedRelease returns the release that a transaction is a part of, or nil if there is none or it was committed.
func (r *Remote) uncommittedRelease(ctx context.Context, c *client.Client, e client.Event) (*client.Reservation, error) {
	var number uint64
	switch e.Kind {
	case "reserve":
		number = e.Revision
	case "join", "progress", "abandon":
		request, err := requestOf[struct{ Reservation uint64 }](ctx, r, c, e.Revision)
		if err != nil {
			return nil, err
		}
		number = request.Reservation
	default:
		return nil, nil
	}
	v, err := c.Reservation(ctx, number, r.Freshness()...)
	if wire.HasCode(err, client.CodeReservationNotFound) { // it has expired
		return nil, nil
	}
	if err != nil || v.Release == nil || v.Status() == client.StatusCommitted {
		return nil, err
	}
	return v, nil
}

func (r *Remote) explainTransaction(ctx context.Context, c *client.Client, point string) (*explained, error) {
	page, err := c.History(ctx, client.HistoryOptions{Until: point, Last: 1}, r.Freshness()...)
	if err != nil {
		return nil, err
	} else if len(page.Events) == 0 {
		return nil, &codeError{ExitNotFound, fmt.Sprintf("the history has no transaction at or before %s", point)}
	}
	e := &explained{renamingEvent: r.withRenames(ctx, c, page.Events)[0]}
	if e.Kind == client.KindDescribe {
		e.Described, err = r.described(ctx, c, e.Revision)
		return e, err
	}
	if e.Kind == client.KindContents {
		request, err := requestOf[client.ContentsRequest](ctx, r, c, e.Revision)
		e.Described = []string{request.EntityID + "@" + request.Version}
		e.Contents = request.Contents
		return e, err
	}
	if e.Kind == client.KindPut {
		request, err := requestOf[client.Entity](ctx, r, c, e.Revision)
		if err != nil {
			r.warnOnce("the receipt of revision %d cannot be read (%v), so any labels that it set are missing here.", e.Revision, err)
		}
		e.Labels = request.Labels
	}
	e.Uncommitted, err = r.uncommittedRelease(ctx, c, e.Event)
	if err != nil {
		return nil, err
	}
	versions := eventVersions(e.Event)
	if !slices.Contains([]string{"bump", "batch", "reserve", "commit", "abandon"}, e.Kind) {
		return e, nil
	}
	// An event omits causes that are only links to parents, but the ledger has them.
	if slices.ContainsFunc(versions, func(c client.Change) bool { return c.Cause != "" }) {
		versions = versions[:1]
	}
	for i, change := range versions {
		o := client.ReleasesOptions{EntityID: change.EntityID, Version: optional(change.NewVersion), State: client.StateAll}
		for v, err := range c.Releases(ctx, o, r.Freshness()...) {
			if err != nil {
				return nil, err
			} else if v.Revision != e.Revision && v.Reservation != e.Revision {
				continue // the version was reused
			}
			versions[i].Cause, e.Reservation, e.Reverted = v.Cause, v.Reservation, e.Reverted || v.State == client.StateReverted
			if e.Kind == client.KindCommit {
				e.Ref, e.Reason = cmp.Or(e.Ref, v.Ref), cmp.Or(e.Reason, v.Reason)
			}
		}
	}
	return e, nil
}

func (p *Page) explained(e *explained) {
	kind := e.Kind
	if e.Kind == client.KindCommit && e.Reservation != 0 {
		kind += " of reservation " + number(e.Reservation)
	}
	if e.Reverted {
		kind = cmp.Or(kind, "release") + ", later reverted"
	}
	released := e.ReleaseTimestamp
	if released == timeText(e.Timestamp) {
		released = ""
	}
	ref := e.Ref
	if p.isTerminal() && ref == e.Commit {
		ref = ""
	}
	p.facts("release", e.Release, "released", released,
		"revision", number(e.Revision), "kind", kind, "renamed", e.renamesText(), "time", timeText(e.Timestamp), "actor", e.Actor,
		"ref", ref, "reason", e.Reason, "transaction", e.TransactionID,
		"commit", e.Commit, "tag", e.Tag, "repository", e.Repository, "published by", e.URL, "details of", strings.Join(e.Described, " "),
		"corrected", e.Corrected, "labels", labelsText(e.Labels))
	if e.Notes != "" {
		p.Gap()
		p.notes(e.Notes, "")
	}
	if e.Requires != nil {
		p.requirements(e.Details)
	}
	if e.Contents != nil {
		p.Gap()
		heading := "ENTITY"
		if p.isTerminal() {
			heading = "CONTAINS"
		}
		p.entityVersions(heading, e.Contents)
		return
	}
	if e.Release != "" && (e.Kind == client.KindRecord || e.Kind == client.KindApply) {
		return // the other versions of the transaction were not released with this one
	}
	if e.Uncommitted != nil {
		p.Gap()
		p.uncommitted(e.Uncommitted)
		return
	}
	versions := eventVersions(e.Event) // scripts rely on a row for each id of a rename
	if p.isTerminal() {
		versions = e.versions()
	}
	if len(versions) > 0 {
		p.Gap()
		p.tree(nil, versions)
	}
	p.notCurrent(e.Allocated, e.Changes)
}

// requirements writes what a version contains and requires. Scripts rely on finding both in one table.
func (p *Page) requirements(d client.Details) {
	pins := contents.Of(d).Pins()
	separatesPins := p.isTerminal() && len(pins) > 0
	if separatesPins {
		p.Gap()
		p.entityVersions("CONTAINS", pins)
	}
	var rows [][]string
	for _, r := range d.Requirements() {
		if !separatesPins || r.Ecosystem != wire.ContentsEcosystem {
			rows = append(rows, []string{r.Name, cmp.Or(r.Range, "*"), r.Ecosystem})
		}
	}
	if len(rows) > 0 || !separatesPins {
		p.Gap()
		p.Table([]string{"REQUIRES", "RANGE", "ECOSYSTEM"}, rows)
	}
}

// uncommitted writes a release that is running or has failed, with the state of each package.
func (p *Page) uncommitted(v *client.Reservation) {
	state := stateText(v)
	if v.Status() == client.StatusSuperseded {
		state = progressText(v)
	}
	p.facts("reservation", number(v.Reservation), "state", state, "cause", failureText(v),
		"branch", v.Release.Source.Branch, "job", v.Release.URL)

	var rows [][]string
	for _, change := range v.Reserved {
		state := "not uploaded"
		if v.Release.IsUploaded(change.EntityID) {
			state = "uploaded"
		} else if change.EntityID == failedEntity(v) {
			state = "failed"
		}
		rows = append(rows, []string{change.EntityID, optional(change.OldVersion), "→", optional(change.NewVersion), state})
	}
	p.Gap()
	p.Table(nil, rows)

	if v.Status() == client.StatusFailed {
		p.Gap()
		p.Line("To finish the release, run its job again, or push a commit that fixes it.")
		p.Line(`To give up on it, use "tesd abandon". Its versions stay allocated.`)
	}
}
