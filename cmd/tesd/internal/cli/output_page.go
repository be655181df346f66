package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"
)

// Page collects the human-readable output of a command.
type Page struct {
	out    *bytes.Buffer
	colour bool
	width  int // columns of the terminal; 0 if the output does not go to one
}

// NewPage returns an empty page that suits standard output.
func (a *App) NewPage() *Page {
	p := &Page{out: new(bytes.Buffer)}
	if file := Terminal(a.Stdout); file != nil {
		p.colour = a.Getenv("NO_COLOR") == "" && !a.isDumb()
		p.width, _, _ = term.GetSize(int(file.Fd())) // 0 if unknown
	}
	if width, err := strconv.Atoi(a.Getenv("TESD_FORCE_TTY")); err == nil {
		p.width = max(0, width)
	}
	return p
}

// isDumb reports whether a terminal may print escape codes as text, as Windows' old console does.
func (a *App) isDumb() bool { return a.Getenv("TERM") == "dumb" || runtime.GOOS == "windows" }

// Write adds text to the page as it is. The caller must make untrusted text [Printable].
func (p *Page) Write(text []byte) (int, error) { return p.out.Write(text) }

// Line writes a line of text, and makes it [Printable].
func (p *Page) Line(format string, args ...any) {
	p.out.WriteString(Printable(fmt.Sprintf(format, args...)) + "\n")
}

// Gap writes an empty line, unless the page is empty.
func (p *Page) Gap() {
	if p.out.Len() > 0 {
		p.out.WriteByte('\n')
	}
}

// Facts writes pairs of a name and a value, one pair per line, and leaves out those without a value.
// It never cuts a value, because users copy them.
func (p *Page) Facts(pairs ...string) {
	rows := slices.Collect(slices.Chunk(pairs, 2))
	rows = slices.DeleteFunc(rows, func(pair []string) bool { return pair[1] == "" })
	(&Page{out: p.out}).Table(nil, rows)
}

// Bytes returns what has been written to the page.
func (p *Page) Bytes() []byte { return p.out.Bytes() }

// Uncut returns a page that writes to p, but does not cut its tables to fit the terminal.
func (p *Page) Uncut() *Page { return &Page{out: p.out, colour: p.colour} }

// Width returns the number of columns of the terminal, or 0 if the page does not go to one.
func (p *Page) Width() int { return p.width }

// IsTerminal reports whether the page goes to a terminal. Otherwise a script may be reading it.
func (p *Page) IsTerminal() bool { return p.width > 0 }

// Time formats Unix milliseconds in UTC for a table. A terminal gets only the date, or the time of day if that is today.
func (p *Page) Time(ms int64) string {
	t := time.UnixMilli(ms).UTC()
	switch date := t.Format(time.DateOnly); {
	case !p.IsTerminal():
		return TimeText(ms)
	case date != time.Now().UTC().Format(time.DateOnly):
		return date
	}
	return t.Format("15:04 UTC")
}

// Ref formats a ref for a table. On a terminal, a hash is abbreviated as git does.
func (p *Page) Ref(ref string) string {
	hash := ref[strings.IndexByte(ref, ':')+1:]
	switch {
	case !p.IsTerminal():
		return cmp.Or(ref, "-")
	case len(hash) >= 40 && strings.Trim(hash, "0123456789abcdef") == "":
		return ref[:len(ref)-len(hash)+7]
	}
	return ref
}

// StreamElements writes a part of a JSON array that may not fit in memory. The array is the first
// member of object, where it must be empty, as in {"events": [], "revision": 7}. before counts the
// elements of earlier parts. If there are none, the output starts with `{"events": [`.
func StreamElements[T any](p *Page, object any, list []T, before int) error {
	if before == 0 {
		text, err := EncodeJSON(object, "  ")
		if err != nil {
			return err
		}
		p.out.Write(text[:bytes.IndexByte(text, '[')+1])
	}
	enc := json.NewEncoder(newJSONGuard(p.out))
	enc.SetEscapeHTML(false)
	enc.SetIndent("    ", "  ")
	for i := range list {
		if before+i > 0 {
			p.out.WriteByte(',')
		}
		p.out.WriteString("\n    ")
		if err := enc.Encode(list[i]); err != nil {
			return fmt.Errorf("encoding the output: %w", err)
		}
		p.out.Truncate(p.out.Len() - 1) // the newline
	}
	return nil
}

// EndStream writes the rest of object, after [StreamElements] has written that many elements.
func (p *Page) EndStream(object any, elements int) error {
	text, err := EncodeJSON(object, "  ")
	if err == nil && elements > 0 {
		p.out.WriteString("\n  ")
	}
	p.out.Write(text[bytes.IndexByte(text, '[')+1:])
	return err
}
