package cli

import (
	"bytes"
	"testing"
)

// TestOnlyTheHeaderIsBold checks that a table's header is bold, and that an escape sequence in a cell does not reach
// the terminal. \x1b[1m starts bold text, \x1b[0m ends it, and \x1b[2J would clear the screen.
func TestOnlyTheHeaderIsBold(t *testing.T) {
	var out bytes.Buffer
	(&Page{out: &out, colour: true}).Table([]string{"A", "B"}, [][]string{{"x\x1b[2J", "y"}})
	if want := "\x1b[1mA      B\x1b[0m\nx�[2J  y\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

// TestTablesFitTheTerminal checks that long cells are cut to the terminal's width, in which a Japanese character takes
// two columns. A width of 0 means no limit.
func TestTablesFitTheTerminal(t *testing.T) {
	rows := [][]string{{"component:booking-service", "4.2.0", "日本語日本語日本語"}}
	for _, c := range []struct {
		width int
		want  string
	}{
		{0, "component:booking-service  4.2.0  日本語日本語日本語\n"},
		{52, "component:booking-service  4.2.0  日本語日本語日本語\n"},
		{40, "component:book…  4.2.0  日本語日本語日…\n"},
		{10, "component:b…  4.2.0  日本語日本…\n"}, // too narrow: a cell is allowed at least 12 columns
	} {
		var out bytes.Buffer
		(&Page{out: &out, width: c.width}).Table(nil, rows)
		if out.String() != c.want {
			t.Errorf("in %d columns: got\n%swant\n%s", c.width, out.String(), c.want)
		}
	}
}
