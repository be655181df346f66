package progress

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A screen is a terminal that knows the codes which a meter uses. It never wraps or scrolls.
type screen struct {
	lines           [][]rune
	row, column     int
	savedRow, saved int
}

func (s *screen) Write(data []byte) (int, error) {
	codes := strings.NewReplacer("\x1b[J", "\x01", "\x1bD", "\x02", "\x1bM", "\x03", "\x1b7", "\x04", "\x1b8", "\x05")
	for _, r := range codes.Replace(string(data)) {
		for len(s.lines) <= s.row {
			s.lines = append(s.lines, nil)
		}
		line := s.lines[s.row]
		switch r {
		case '\x01':
			s.lines = append(s.lines[:s.row], line[:s.column])
		case '\x02':
			s.row++
		case '\x03':
			s.row--
		case '\x04':
			s.savedRow, s.saved = s.row, s.column
		case '\x05':
			s.row, s.column = s.savedRow, s.saved
		case '\r':
			s.column = 0
		case '\n':
			s.row, s.column = s.row+1, 0
		default:
			if s.column == len(line) {
				s.lines[s.row] = append(line, r)
			}
			s.lines[s.row][s.column] = r
			s.column++
		}
	}
	return len(data), nil
}

func (s *screen) want(t *testing.T, want string) {
	t.Helper()
	var lines []string
	for _, line := range s.lines {
		lines = append(lines, string(line))
	}
	if got := strings.TrimRight(strings.Join(lines, "\n"), "\n"); got != want {
		t.Errorf("the output is\n%s\nwant\n%s", got, want)
	}
}

func newLog() (*Meter, *screen) {
	s := new(screen)
	return &Meter{Out: s, Slow: 5 * time.Second, Printable: strings.NewReplacer("\x1b", "?").Replace}, s
}

func newTerminal(columns int) (*Meter, *screen) {
	m, s := newLog()
	m.Columns = func() int { return columns }
	return m, s
}

// pass lets the virtual time of a bubble pass.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// TestLog checks that a log names each slow task once, while it still runs, and no quick one.
func TestLog(t *testing.T) {
	for name, open := range map[string]func() (*Meter, *screen){
		"file":          newLog,
		"dumb terminal": func() (*Meter, *screen) { return newTerminal(0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, s := open()
				step := m.Step("packing", 3)
				endQuick, endSlow := step.Start("core"), step.Start("ui")

				pass(4999 * time.Millisecond)
				endQuick()
				s.want(t, "")

				pass(time.Millisecond)
				s.want(t, "tesd: still packing ui (2 of 3)")

				pass(time.Hour)
				endSlow()
				s.want(t, "tesd: still packing ui (2 of 3)")
			})
		})
	}
}

// TestSlowTaskOfAnotherProgram checks where a line may appear while another program has the stream.
func TestSlowTaskOfAnotherProgram(t *testing.T) {
	for name, c := range map[string]struct {
		columns func() int
		slow    time.Duration
		want    string
	}{
		"log":           {slow: time.Second, want: "tesd: still building"},
		"log of a test": {want: ""},
		"terminal":      {columns: func() int { return 80 }, slow: time.Second, want: "tesd: building"},
		"dumb terminal": {columns: func() int { return 0 }, slow: time.Second, want: "tesd: building"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, s := newLog()
				m.Columns, m.Slow = c.columns, c.slow
				defer m.Start("building")()
				defer m.Pause()()

				pass(time.Hour)

				s.want(t, c.want)
			})
		})
	}
}

// TestStatusLine follows the line through parallel tasks and other output, until it is gone.
func TestStatusLine(t *testing.T) {
	m, s := newTerminal(80)
	endOuter := m.Start("pushing")
	step := m.Step("packing", 3)
	endCore, endUI := step.Start("core"), step.Start("u\x1bi")
	s.want(t, "\npacking core (1 of 3)")

	fmt.Fprint(m, "a warning\n")
	endCore()
	s.want(t, "a warning\n\npacking u?i (2 of 3)")

	// A program asks a question without the knowledge of the meter.
	fmt.Fprint(s, "Passphrase: ")
	endUI()
	s.want(t, "a warning\nPassphrase: \npushing")

	endOuter()
	s.want(t, "a warning\nPassphrase: ")
}

// TestNarrowWindow checks that the line leaves the last column free.
func TestNarrowWindow(t *testing.T) {
	for columns, want := range map[int]string{
		30: "packing 日本語 (1 of 30)",
		22: "packing 日… (1 of 30)",
		6:  "… (1 ",
	} {
		m, s := newTerminal(columns)
		step := m.Step("packing", 30)
		defer step.Start("日本語")()
		defer step.Start("core")()
		s.want(t, "\n"+want)
	}
}

// TestPause checks that a script gets a heading, and that its partial last line stays.
func TestPause(t *testing.T) {
	m, s := newTerminal(80)
	defer m.Step("publishing", 2).Start("ui")()

	resume := m.Pause()
	fmt.Fprint(s, "one\ntwo")
	resume()

	s.want(t, "tesd: publishing ui (1 of 2)\none\ntwo\npublishing ui (1 of 2)")
}

// TestHold checks that other tasks write nothing into a question, and that their output follows it.
func TestHold(t *testing.T) {
	m, s := newTerminal(80)
	step := m.Step("uploading", 2)
	defer step.Start("ui")()
	endCore := step.Start("core")

	resume := m.Hold()
	fmt.Fprint(s, "Code: ")
	fmt.Fprint(m, "uploaded core\n")
	endCore()
	s.want(t, "Code: ")

	fmt.Fprint(s, "123456\n")
	resume()
	s.want(t, "Code: 123456\nuploaded core\n\nuploading ui (2 of 2)")
}

// TestStop checks that the line does not come back after an interruption, unlike other output.
func TestStop(t *testing.T) {
	m, s := newTerminal(80)
	defer m.Start("planning")()

	m.Stop()
	fmt.Fprint(m, "interrupted\n")

	s.want(t, "interrupted")
}
