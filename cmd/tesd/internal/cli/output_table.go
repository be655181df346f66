package cli

import (
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// MinColumn is the narrowest that a column is cut to.
const MinColumn = 12

// Table writes rows in aligned columns. The header may be nil. On a terminal, empty columns are dropped. expendable
// names those to cut or drop first if the table is too wide. They are also dropped if they only repeat the first column.
func (p *Page) Table(header []string, rows [][]string, expendable ...string) {
	p.TablePart(nil, header, rows, expendable...)
}

// TablePart writes rows in columns that are at least as wide as those of the previous part, and returns their widths.
func (p *Page) TablePart(widths []int, header []string, rows [][]string, expendable ...string) []int {
	all := rows
	if header != nil {
		all = append([][]string{header}, rows...)
	}
	text := runewidth.Condition{} // the same widths in all locales, unlike runewidth's default
	for _, row := range all {
		widths = append(widths, make([]int, max(0, len(row)-len(widths)))...)
		for i, cell := range row {
			widths[i] = max(widths[i], text.StringWidth(Printable(cell)))
		}
	}
	if p.IsTerminal() {
		p.fit(widths, header, rows, expendable)
	}
	for n, row := range all {
		var line strings.Builder
		for i, cell := range row {
			if widths[i] > 0 || !p.IsTerminal() {
				line.WriteString(text.FillRight(text.Truncate(Printable(cell), widths[i], "…"), widths[i]) + "  ")
			}
		}
		trimmed := strings.TrimRight(line.String(), " ")
		if p.colour && n == 0 && header != nil {
			trimmed = "\x1b[1m" + trimmed + "\x1b[0m"
		}
		p.out.WriteString(trimmed + "\n")
	}
	return widths
}

// StackCells appends cells of several lines to a row. It returns that row, and one more for each further line.
func StackCells(row []string, cells ...[]string) [][]string {
	rows := [][]string{slices.Concat(row, make([]string, len(cells)))}
	for column, lines := range cells {
		for i, line := range lines {
			if i == len(rows) {
				rows = append(rows, make([]string, len(rows[0])))
			}
			rows[i][len(row)+column] = line
		}
	}
	return rows
}

// fit narrows columns until the table fits the terminal: first the expendable ones, then the widest. A dropped column gets
// width 0. Versions are never cut; if nothing else helps, the terminal wraps the lines.
func (p *Page) fit(widths []int, header []string, rows [][]string, expendable []string) {
	excess := func() int {
		total := -2
		for _, w := range widths {
			if w > 0 {
				total += w + 2
			}
		}
		return max(0, total-p.width)
	}
	dropEmptyColumns(widths, header, rows, expendable)
	for _, name := range expendable {
		if i := slices.Index(header, name); i >= 0 && excess() > 0 {
			if widths[i] -= excess(); widths[i] < MinColumn {
				widths[i] = 0
			}
		}
	}
	for i, name := range header {
		if widths[i] > 0 && (name == "CONTAINS" || name == "LABELS") { // these are wide, and must not push out the ids
			return
		}
	}
	for range excess() {
		narrowWidest(widths, header)
	}
}

// dropEmptyColumns gives width 0 to each column without a value. In an expendable column, "-" and a copy of the first cell are none.
func dropEmptyColumns(widths []int, header []string, rows [][]string, expendable []string) {
	for i, name := range header {
		optional := slices.Contains(expendable, name)
		informative := func(row []string) bool {
			if i >= len(row) || row[i] == "" {
				return false
			}
			isFiller := row[i] == "-" || row[i] == row[0]
			return !optional || !isFiller
		}
		if len(rows) > 0 && !slices.ContainsFunc(rows, informative) {
			widths[i] = 0
		}
	}
}

// narrowWidest takes one from the width of the widest column that is above MinColumn and has no versions.
func narrowWidest(widths []int, header []string) {
	widest, width := -1, MinColumn
	for i, w := range widths {
		hasVersions := i < len(header) && slices.Contains([]string{"VERSION", "NEW", "RESERVED"}, header[i])
		if w > width && !hasVersions {
			widest, width = i, w
		}
	}
	if widest >= 0 {
		widths[widest]--
	}
}
