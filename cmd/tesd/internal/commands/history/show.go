package history

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// Show returns the command that explains one transaction.
func Show(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "show POINT [flags]",
		Short: "Show what is in a release, and who made it",
		Long: `Shows one transaction: its actor, time, ref and reason, and each version, nested
under the one that caused it. Given a time, it shows the last transaction at or
before that time. Given a release, it also shows the tagged commit, the notes,
the contents and the requirements. Given the reservation of a running or failed
release, it shows the state of each package, and the step that failed.

` + lookup.PointHelp,
		Example: `  tesd show @harbor/ui@5.1.0
  tesd show 12 -o json`,
	}
	r := a.Remote(c)
	r.AddStale(c)
	return a.Command(c, func(ctx context.Context, args []string) error {
		if err := lookup.CheckPoints(args[0]); err != nil {
			return err
		}
		return cli.CallAndPrint(r, func(c *client.Client) (*explanation, error) { return explainPoint(ctx, r, c, args[0]) }, writeExplanation)
	})
}

// explanation is a transaction with its causes. A commit also has the ref and reason of its reservation.
type explanation struct {
	renamingEvent
	Reservation uint64 `json:"reservation,omitzero"`
	Reverted    bool   `json:"reverted,omitzero"`

	Described []string               `json:"described,omitzero"` // the versions that received details or contents, as ENTITY@VERSION
	Contents  []client.EntityVersion `json:"contents,omitzero"`  // that the transaction has stored or corrected
	Labels    map[string]string      `json:"labels,omitzero"`    // that a put has given to its entity
	Edits     []edit                 `json:"edits,omitzero"`     // that a put or an apply has made
	MoreEdits bool                   `json:"moreEdits,omitzero"` // the history does not list all of them

	// Uncommitted is the release that the transaction is a part of, as it is now, unless it was committed.
	Uncommitted *client.Reservation `json:"uncommitted,omitzero"`

	// These belong to the version that the point names, if it has details or was recorded.
	client.Details
	Release          string `json:"release,omitzero"`          // as ENTITY@VERSION
	ReleaseTimestamp string `json:"releaseTimestamp,omitzero"` // a recorded version is older than its transaction
	Corrected        string `json:"corrected,omitzero"`        // when, by whom and why its contents were last corrected
}

// An edit is the change of one field of an entity. A value is nil if the field was not set, or,
// with OldOmitted, if the history does not keep the old text.
type edit struct {
	EntityID   string  `json:"entityId"`
	Field      string  `json:"field"`
	Old        *string `json:"old,omitzero"`
	OldOmitted bool    `json:"oldOmitted,omitzero"`
	New        *string `json:"new,omitzero"`
}

func explainPoint(ctx context.Context, r *cli.Remote, c *client.Client, point string) (*explanation, error) {
	e, historyErr := explainTransaction(ctx, r, c, point)
	expired := wire.HasCode(historyErr, client.CodeRevisionCompacted)
	if historyErr != nil && !expired {
		return nil, historyErr
	}
	id, version, isRelease := wire.SplitRelease(point)
	if !isRelease {
		return e, historyErr
	}
	v, err := lookup.FindRelease(ctx, r, c, id, version)
	if err != nil {
		return nil, err
	}
	hasDetails := v.Commit != ""
	if expired && !hasDetails {
		return nil, historyErr
	}
	if expired { // the details outlive the transaction
		r.Tell("The history no longer contains the transaction for %s.\n", cli.Printable(point))
		event := client.Event{Revision: v.Revision, Timestamp: lookup.ReleaseTime(v).UnixMilli(), Ref: v.Ref, Changes: []client.Change{}}
		e = &explanation{Event: event, Reservation: v.Reservation}
	}
	e.Reverted = e.Reverted || v.State == client.StateReverted
	if e.Kind == client.KindRecord { // each version of a record has its own ref and date
		e.Ref = v.Ref
	}
	if hasDetails || e.Kind == client.KindRecord {
		e.Details, e.Release, e.ReleaseTimestamp = v.Details, v.EntityID+"@"+v.Version, v.ReleaseTimestamp
	}
	if len(contents.Of(v.Details)) > 0 {
		e.Corrected = lookup.LastCorrection(ctx, r, c, v)
	}
	if v.Corrected {
		e.Corrected = cmp.Or(e.Corrected, "in a transaction that is no longer in the recent history")
	}
	return e, nil
}

// requestOf returns the request of a transaction, which only its receipt has.
func requestOf[T any](ctx context.Context, r *cli.Remote, c *client.Client, revision uint64) (T, error) {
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

// describedVersions returns the versions that a describe names.
func describedVersions(ctx context.Context, r *cli.Remote, c *client.Client, revision uint64) (versions []string, _ error) {
	request, err := requestOf[client.DescribeRequest](ctx, r, c, revision)
	for _, v := range request.Versions {
		versions = append(versions, v.EntityID+"@"+v.Version)
	}
	return versions, err
}

// uncommittedRelease returns the release that a transaction is a part of, or nil if there is none or it was committed.
func uncommittedRelease(ctx context.Context, r *cli.Remote, c *client.Client, e client.Event) (*client.Reservation, error) {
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

func explainTransaction(ctx context.Context, r *cli.Remote, c *client.Client, point string) (*explanation, error) {
	if _, isTime := wire.ParseTime(point); isTime {
		if _, err := lookup.WarnOfLostTime(ctx, r, c, point, point); err != nil {
			return nil, err
		}
	}
	page, err := c.History(ctx, client.HistoryOptions{Until: point, Last: 1}, r.Freshness()...)
	if err != nil {
		return nil, err
	} else if len(page.Events) == 0 {
		return nil, cli.NewError(cli.ExitNotFound, fmt.Sprintf("the history has no transaction at or before %s", point))
	}
	e := &explanation{renamingEvent: withRenames(ctx, r, c, page.Events)[0]}
	if e.Kind == client.KindDescribe {
		e.Described, err = describedVersions(ctx, r, c, e.Revision)
		return e, err
	}
	if e.Kind == client.KindContents {
		request, err := requestOf[client.ContentsRequest](ctx, r, c, e.Revision)
		e.Described = []string{request.EntityID + "@" + request.Version}
		e.Contents = request.Contents
		return e, err
	}
	if e.Kind == client.KindPut || e.Kind == client.KindApply {
		request, err := requestOf[struct {
			Labels    map[string]string
			Edits     []edit
			MoreEdits bool
		}](ctx, r, c, e.Revision)
		if err != nil {
			r.WarnOnce("the receipt of revision %d cannot be read (%v), so its edits and any labels that it set are missing here.", e.Revision, err)
		}
		e.Labels, e.Edits, e.MoreEdits = request.Labels, request.Edits, request.MoreEdits
	}
	e.Uncommitted, err = uncommittedRelease(ctx, r, c, e.Event)
	if err != nil {
		return nil, err
	}
	versions := render.EventVersions(e.Event)
	if !slices.Contains([]string{"bump", "batch", "reserve", "commit", "abandon"}, e.Kind) {
		return e, nil
	}
	// An event omits causes that are only links to parents, but the ledger has them.
	if slices.ContainsFunc(versions, func(c client.Change) bool { return c.Cause != "" }) {
		versions = versions[:1]
	}
	for i, change := range versions {
		o := client.ReleasesOptions{EntityID: change.EntityID, Version: cli.OrDash(change.NewVersion), State: client.StateAll}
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

func writeExplanation(p *cli.Page, e *explanation) {
	kind := e.Kind
	if e.Kind == client.KindCommit && e.Reservation != 0 {
		kind += " of reservation " + cli.Number(e.Reservation)
	}
	if e.Reverted {
		kind = cmp.Or(kind, "release") + ", later reverted"
	}
	released := e.ReleaseTimestamp
	if released == cli.TimeText(e.Timestamp) {
		released = ""
	}
	ref := e.Ref
	if p.IsTerminal() && ref == e.Commit {
		ref = ""
	}
	p.Facts("release", e.Release, "released", released,
		"revision", cli.Number(e.Revision), "kind", kind, "renamed", e.renamesText(), "time", cli.TimeText(e.Timestamp), "actor", e.Actor,
		"ref", ref, "reason", e.Reason, "transaction", e.TransactionID,
		"commit", e.Commit, "tag", e.Tag, "repository", e.Repository, "published by", e.URL, "details of", strings.Join(e.Described, " "),
		"corrected", e.Corrected, "labels", render.LabelsText(e.Labels))
	if e.Release == "" {
		writeEdits(p, e)
	}
	if e.Notes != "" {
		p.Gap()
		render.Notes(p, e.Notes, "")
	}
	if e.Requires != nil {
		writeRequirements(p, e.Details)
	}
	if e.Contents != nil {
		p.Gap()
		heading := "ENTITY"
		if p.IsTerminal() {
			heading = "CONTAINS"
		}
		render.EntityVersions(p, heading, e.Contents)
		return
	}
	if e.Release != "" && (e.Kind == client.KindRecord || e.Kind == client.KindApply) {
		return // the other versions of the transaction were not released with this one
	}
	if e.Uncommitted != nil {
		p.Gap()
		writeUncommitted(p, e.Uncommitted)
		return
	}
	versions := render.EventVersions(e.Event) // scripts rely on a row for each id of a rename
	if p.IsTerminal() {
		versions = e.versions()
	}
	if len(versions) > 0 {
		p.Gap()
		render.Tree(p, nil, versions)
	}
	render.NotCurrent(p, e.Allocated, e.Changes)
}

// writeEdits writes a line for each edit. Its first word tells it from the row of a version.
func writeEdits(p *cli.Page, e *explanation) {
	quote := func(value *string) string {
		if value == nil {
			return "-"
		}
		return strconv.Quote(*value)
	}
	var facts []string
	for _, edit := range e.Edits {
		change := quote(edit.Old) + " → " + quote(edit.New)
		switch {
		case edit.OldOmitted && edit.New == nil:
			change = "removed"
		case edit.OldOmitted:
			change = "changed to " + quote(edit.New)
		}
		facts = append(facts, "edited", fmt.Sprintf("%s %s: %s", edit.EntityID, edit.Field, change))
	}
	if e.MoreEdits {
		facts = append(facts, "edited", "more fields than the history lists")
	}
	if facts != nil {
		p.Gap()
		p.Facts(facts...)
	}
}

// writeRequirements writes what a version contains and requires. Scripts rely on finding both in one table.
func writeRequirements(p *cli.Page, d client.Details) {
	pins := contents.Of(d).Pins()
	separatesPins := p.IsTerminal() && len(pins) > 0
	if separatesPins {
		p.Gap()
		render.EntityVersions(p, "CONTAINS", pins)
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

// writeUncommitted writes a release that is running or has failed, with the state of each package.
func writeUncommitted(p *cli.Page, v *client.Reservation) {
	state := render.StateText(v)
	if v.Status() == client.StatusSuperseded {
		state = render.ProgressText(v)
	}
	p.Facts("reservation", cli.Number(v.Reservation), "state", state, "cause", render.FailureText(v),
		"branch", v.Release.Source.Branch, "job", v.Release.URL)

	var rows [][]string
	for _, change := range v.Reserved {
		state := "not uploaded"
		if v.Release.IsUploaded(change.EntityID) {
			state = "uploaded"
		} else if change.EntityID == render.FailedEntity(v) {
			state = "failed"
		}
		rows = append(rows, []string{change.EntityID, cli.OrDash(change.OldVersion), "→", cli.OrDash(change.NewVersion), state})
	}
	p.Gap()
	p.Table(nil, rows)

	if v.Status() == client.StatusFailed {
		p.Gap()
		p.Line("To finish the release, run its job again, or push a commit that fixes it.")
		p.Line(`To give up on it, use "tesd abandon". Its versions stay allocated.`)
	}
}
