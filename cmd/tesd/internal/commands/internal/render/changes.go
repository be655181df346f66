package render

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/text/glob"
	"github.com/tesd/tesd/internal/version"
)

// ChangeRows returns a row for each change.
func ChangeRows(changes []client.Change) [][]string {
	var rows [][]string
	for _, c := range changes {
		rows = append(rows, []string{c.EntityID, cli.OrDash(c.OldVersion), "→", cli.OrDash(c.NewVersion), c.DisplayName})
	}
	return rows
}

// Changes writes a table of changes. heading is that of the new versions.
func Changes(p *cli.Page, heading string, changes []client.Change) {
	p.Table([]string{"ENTITY", "OLD", "", heading, "NAME"}, ChangeRows(changes), "NAME")
}

// EventVersions returns all versions of a transaction, whether or not they became current.
func EventVersions(e client.Event) []client.Change {
	return cli.AllVersions(e.Allocated, e.Reserved, e.Changes)
}

// NotCurrent names the allocated versions that have not become current.
func NotCurrent(p *cli.Page, allocated, changes []client.Change) {
	moved := make(map[string]bool, len(changes))
	for _, c := range changes {
		moved[c.EntityID] = true
	}
	for _, c := range allocated {
		if !moved[c.EntityID] && cli.OrDash(c.OldVersion) != cli.OrDash(c.NewVersion) { // they are equal after a repeated --once
			moved[c.EntityID] = true // one line for each entity
			reason := ", which is higher"
			if isPrerelease(c.OldVersion) || isPrerelease(c.NewVersion) { // a candidate of a side branch is never current
				reason = ""
			}
			p.Line("%s keeps its current version%s.", c.EntityID, reason)
		}
	}
}

func isPrerelease(text *string) bool { return text != nil && version.ParseAny(*text).IsPrerelease() }

// NewVersion returns the new version of an entity, or "" if it is not among the changes.
func NewVersion(changes []client.Change, entity string) string {
	for _, c := range changes {
		if c.EntityID == entity && c.NewVersion != nil {
			return *c.NewVersion
		}
	}
	return ""
}

// PickChange returns the change that stands for a transaction in one line, and a suffix that counts the others. It prefers an
// entity that matches the glob wanted.
func PickChange(changes []client.Change, wanted string) (shown client.Change, more string) {
	if len(changes) > 1 {
		more = fmt.Sprintf(" (+%d)", len(changes)-1)
	}
	return changes[max(0, slices.IndexFunc(changes, func(c client.Change) bool { return glob.Match(wanted, c.EntityID) }))], more
}

// MoveText describes what a change did to the version.
func MoveText(c client.Change) string {
	switch {
	case c.OldVersion == nil:
		return "created at " + cli.OrDash(c.NewVersion)
	case c.NewVersion == nil:
		return "removed at " + *c.OldVersion
	case *c.OldVersion == *c.NewVersion:
		return "replaced at " + *c.NewVersion
	}
	return *c.OldVersion + " → " + *c.NewVersion
}

// ChangesText summarizes changes in one line; see [PickChange].
func ChangesText(changes []client.Change, wanted string) string {
	if len(changes) == 0 {
		return "-"
	}
	shown, more := PickChange(changes, wanted)
	return shown.EntityID + " " + MoveText(shown) + more
}

// deepest is the level at which a tree stops indenting. A chain of parents can be as long as the registry is large.
const deepest = 10

// Tree writes each change below the one that caused it. If no change names a cause, the parents in bumped stand in.
func Tree(p *cli.Page, bumped []client.Entity, changes []client.Change) {
	parents := make(map[string]string)
	if !slices.ContainsFunc(changes, func(c client.Change) bool { return c.Cause != "" }) {
		for _, e := range bumped {
			parents[e.ID] = e.ParentVersionID
		}
	}
	// A batch can move an entity several times, so a cause is its latest change so far, or else its first. Changes are
	// numbered from 1, and 0 is the root.
	latest, children := make(map[string]int), make([][]int, len(changes)+1)
	for i, c := range slices.Backward(changes) {
		latest[c.EntityID] = i + 1
	}
	for i, c := range changes {
		cause := latest[cmp.Or(c.Cause, parents[c.EntityID])]
		children[cause] = append(children[cause], i+1)
		latest[c.EntityID] = i + 1
	}
	var rows [][]string
	var draw func(level, n int, branch, indent string)
	draw = func(level, n int, branch, indent string) {
		c := changes[n-1]
		rows = append(rows, []string{branch + c.EntityID, cli.OrDash(c.OldVersion), "→", cli.OrDash(c.NewVersion)})
		level++
		for i, child := range children[n] {
			switch {
			case level > deepest:
				draw(level, child, fmt.Sprintf("%s(%d) ", indent, level), indent)
			case i == len(children[n])-1:
				draw(level, child, indent+"└─ ", indent+"   ")
			default:
				draw(level, child, indent+"├─ ", indent+"│  ")
			}
		}
	}
	for _, root := range children[0] {
		draw(0, root, "", "")
	}
	p.Table(nil, rows)
}
