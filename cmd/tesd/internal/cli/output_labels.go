package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// labels writes a table of labels, if there are any.
func (p *Page) labels(labels map[string]string) {
	var rows [][]string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		rows = append(rows, []string{key, labels[key]})
	}
	if len(rows) > 0 {
		p.Gap()
		p.Table([]string{"LABEL", "VALUE"}, rows)
	}
}

// labelsText returns labels in one line.
func labelsText(labels map[string]string) string {
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		texts = append(texts, key+"="+labels[key])
	}
	return strings.Join(texts, ", ")
}

// labelLines returns labels as the lines of a narrow column in a terminal. Only a long label is cut, so that a URL cannot hide
// the owner that follows it.
func (p *Page) labelLines(labels map[string]string) (lines []string) {
	text := runewidth.Condition{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		label := text.Truncate(key+"="+labels[key], max(minColumn, p.width/2), "…")
		last := len(lines) - 1
		if last >= 0 && text.StringWidth(lines[last]+", "+label) <= p.width/3 {
			lines[last] += ", " + label
		} else {
			lines = append(lines, label)
		}
	}
	return lines
}
