package render

import (
	"maps"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// Labels writes a table of labels, if there are any.
func Labels(p *cli.Page, labels map[string]string) {
	var rows [][]string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		rows = append(rows, []string{key, labels[key]})
	}
	if len(rows) > 0 {
		p.Gap()
		p.Table([]string{"LABEL", "VALUE"}, rows)
	}
}

// LabelsText returns labels in one line.
func LabelsText(labels map[string]string) string {
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		texts = append(texts, key+"="+labels[key])
	}
	return strings.Join(texts, ", ")
}

// LabelLines returns labels as the lines of a narrow column in a terminal. Only a long label is cut, so that a URL cannot hide
// the owner that follows it.
func LabelLines(p *cli.Page, labels map[string]string) (lines []string) {
	text := runewidth.Condition{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		label := text.Truncate(key+"="+labels[key], max(cli.MinColumn, p.Width()/2), "…")
		last := len(lines) - 1
		if last >= 0 && text.StringWidth(lines[last]+", "+label) <= p.Width()/3 {
			lines[last] += ", " + label
		} else {
			lines = append(lines, label)
		}
	}
	return lines
}

// EntityVersions writes a table of versions, if there are any. heading is that of the ids.
func EntityVersions(p *cli.Page, heading string, versions []client.EntityVersion) {
	var rows [][]string
	for _, v := range versions {
		rows = append(rows, []string{v.EntityID, v.Version})
	}
	if len(rows) > 0 {
		p.Table([]string{heading, "VERSION"}, rows)
	}
}

// Findings writes a table of findings and a gap, or nothing if there are none.
func Findings(p *cli.Page, v client.Validation) {
	if rows := cli.FindingRows(v); len(rows) > 0 {
		whole := p.Uncut() // a message that is cut off does not help
		whole.Table([]string{"SEVERITY", "CODE", "ENTITY", "MESSAGE"}, rows)
		p.Gap()
	}
}

// LifecycleText returns a lifecycle for people. The API calls a registry without recent transactions TERMINATED, although
// nothing has ended.
func LifecycleText(lifecycle string) string {
	if lifecycle == "TERMINATED" {
		return "idle"
	}
	return lifecycle
}
