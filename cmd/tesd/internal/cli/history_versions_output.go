package cli

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

// printReleases prints a list of versions. After a search in contents, matches has an element for each.
func (r *Remote) printReleases(list []client.ReleaseInfo, o client.ReleasesOptions, matches []client.Containing) error {
	if len(list) == 0 && r.Format == formatVersion { // a script would go on with an empty version
		return &codeError{ExitNotFound, noVersionMatches}
	}
	return r.Print(r.Format, &client.ReleasesResponse{Releases: list}, func(p *Page) {
		if len(list) == 0 {
			p.Line(noVersionMatches)
			return
		}
		p.releases(list, o, matches)
	})
}

const noVersionMatches = "no version matches"

// releases writes the versions of one registry. People look for the tagged commit, so on a terminal it replaces the ref.
// Scripts rely on the ref and on the position of each column, so for them the commit comes last.
func (p *Page) releases(list []client.ReleaseInfo, o client.ReleasesOptions, matches []client.Containing) {
	hasCommits := slices.ContainsFunc(list, func(v client.ReleaseInfo) bool { return v.Commit != "" })
	replacesRef := hasCommits && p.isTerminal()
	addsColumn := hasCommits && !p.isTerminal()

	header := []string{"ENTITY", "VERSION", "STATE", "REVISION", "TIME", "REF", "ACTOR", "REASON"}
	if replacesRef {
		header[slices.Index(header, "REF")] = "COMMIT"
	}
	if addsColumn {
		header = append(header, "COMMIT")
	}
	expendable := []string{"ACTOR", "REASON", "REVISION"}
	if matches != nil && p.isTerminal() {
		header = append(header, "LABELS")
		expendable = append(expendable, "REF", "COMMIT", "TIME")
	}
	if matches != nil {
		header = append(header, "CONTAINS")
	}
	hasOtherIDs := slices.ContainsFunc(list, func(v client.ReleaseInfo) bool { return v.EntityID != o.EntityID })
	var rows [][]string
	for i, v := range list {
		when := "-" // unknown for a version from before the retained history
		if t := releaseTime(v); !t.IsZero() {
			when = p.time(t.UnixMilli())
		}
		if replacesRef {
			v.Ref = cmp.Or(v.Commit, v.Ref)
		}
		if p.isTerminal() && !hasOtherIDs {
			v.EntityID = ""
		}
		if p.isTerminal() && o.State == "" {
			v.State = ""
		}
		if p.isTerminal() && matches != nil && isCurrent(matches[i]) {
			v.Version += " (current)"
		}
		row := []string{v.EntityID, v.Version, v.State, number(v.Revision), when, p.ref(v.Ref), cmp.Or(v.Actor, "-")}
		if addsColumn {
			row = append(row, cmp.Or(summary(v), "-"), p.ref(v.Commit))
		} else {
			row = append(row, summary(v))
		}
		switch {
		case matches == nil:
			rows = append(rows, row)
		case p.isTerminal():
			rows = append(rows, stack(row, p.labelLines(matches[i].Labels), pathLines(matches[i]))...)
		default:
			rows = append(rows, append(row, pathText(matches[i].Path)))
		}
	}
	p.Table(header, rows, expendable...)
}

// allReleases writes a part of the versions of all registries. On a terminal, each part is a table that fits the width. Otherwise
// the parts form one table, whose columns are at least as wide as before. It returns their widths.
func (p *Page) allReleases(list []client.ReleaseInfo, o client.ReleasesOptions, widths []int) []int {
	var rows [][]string
	for _, v := range list {
		if p.isTerminal() && o.State == "" {
			v.State = ""
		}
		when := p.time(releaseTime(v).UnixMilli())
		rows = append(rows, []string{when, v.RegistryID, v.EntityID, v.Version, v.State, p.ref(cmp.Or(v.Commit, v.Ref)), summary(v)})
	}
	header := []string{"TIME", "REGISTRY", "ENTITY", "VERSION", "STATE", "COMMIT", "SUMMARY"}
	if p.isTerminal() {
		widths = nil
	} else if widths != nil {
		header = nil
	}
	return p.tablePart(widths, header, rows, "SUMMARY", "COMMIT")
}

// summary sums a version up in one line: by its first note, or else by its reason.
func summary(v client.ReleaseInfo) string {
	if line := changelog.Headline(v.Notes); line != "" {
		return PlainNote(line)
	}
	if v.Initial {
		return "the entity was created with this version"
	}
	return why(v.Cause, v.Reason)
}
