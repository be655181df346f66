package ledger

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
)

// printReleases prints a list of versions. After a search in contents, matches has an element for each.
func printReleases(r *cli.Remote, list []client.ReleaseInfo, o client.ReleasesOptions, matches []client.Containing) error {
	if len(list) == 0 && r.Format == cli.FormatVersion { // a script would go on with an empty version
		return cli.NewError(cli.ExitNotFound, noVersionMatches)
	}
	return r.Print(r.Format, &client.ReleasesResponse{Releases: list}, func(p *cli.Page) {
		if len(list) == 0 {
			p.Line(noVersionMatches)
			return
		}
		writeReleases(p, list, o, matches)
	})
}

const noVersionMatches = "no version matches"

// writeReleases writes the versions of one registry. People look for the tagged commit, so on a terminal it replaces the ref.
// Scripts rely on the ref and on the position of each column, so for them the commit comes last.
func writeReleases(p *cli.Page, list []client.ReleaseInfo, o client.ReleasesOptions, matches []client.Containing) {
	hasCommits := slices.ContainsFunc(list, func(v client.ReleaseInfo) bool { return v.Commit != "" })
	replacesRef := hasCommits && p.IsTerminal()
	addsColumn := hasCommits && !p.IsTerminal()

	header := []string{"ENTITY", "VERSION", "STATE", "REVISION", "TIME", "REF", "ACTOR", "REASON"}
	if replacesRef {
		header[slices.Index(header, "REF")] = "COMMIT"
	}
	if addsColumn {
		header = append(header, "COMMIT")
	}
	expendable := []string{"ACTOR", "REASON", "REVISION"}
	if matches != nil && p.IsTerminal() {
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
		if t := lookup.ReleaseTime(v); !t.IsZero() {
			when = p.Time(t.UnixMilli())
		}
		if replacesRef {
			v.Ref = cmp.Or(v.Commit, v.Ref)
		}
		if p.IsTerminal() && !hasOtherIDs {
			v.EntityID = ""
		}
		if p.IsTerminal() && o.State == "" {
			v.State = ""
		}
		if p.IsTerminal() && matches != nil && isCurrent(matches[i]) {
			v.Version += " (current)"
		}
		row := []string{v.EntityID, v.Version, v.State, cli.Number(v.Revision), when, p.Ref(v.Ref), cmp.Or(v.Actor, "-")}
		if addsColumn {
			row = append(row, cmp.Or(render.Summary(v), "-"), p.Ref(v.Commit))
		} else {
			row = append(row, render.Summary(v))
		}
		switch {
		case matches == nil:
			rows = append(rows, row)
		case p.IsTerminal():
			rows = append(rows, cli.StackCells(row, render.LabelLines(p, matches[i].Labels), pathLines(matches[i]))...)
		default:
			rows = append(rows, append(row, pathText(matches[i].Path)))
		}
	}
	p.Table(header, rows, expendable...)
}

// writeAllReleases writes a part of the versions of all registries. On a terminal, each part is a table that fits the width. Otherwise
// the parts form one table, whose columns are at least as wide as before. It returns their widths.
func writeAllReleases(p *cli.Page, list []client.ReleaseInfo, o client.ReleasesOptions, widths []int) []int {
	var rows [][]string
	for _, v := range list {
		if p.IsTerminal() && o.State == "" {
			v.State = ""
		}
		when := p.Time(lookup.ReleaseTime(v).UnixMilli())
		rows = append(rows, []string{when, v.RegistryID, v.EntityID, v.Version, v.State, p.Ref(cmp.Or(v.Commit, v.Ref)), render.Summary(v)})
	}
	header := []string{"TIME", "REGISTRY", "ENTITY", "VERSION", "STATE", "COMMIT", "SUMMARY"}
	if p.IsTerminal() {
		widths = nil
	} else if widths != nil {
		header = nil
	}
	return p.TablePart(widths, header, rows, "SUMMARY", "COMMIT")
}
