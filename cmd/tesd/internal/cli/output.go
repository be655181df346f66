package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/redact"
	"golang.org/x/term"
)

// The values of --output.
const (
	FormatTable    = "table"
	FormatJSON     = "json"
	FormatMarkdown = "markdown"
	formatVersion  = "version" // only the version of the named entity, for scripts
)

// addFormat adds the flag --output.
func addFormat(c *cobra.Command, format *string) {
	*format = FormatTable
	c.Flags().VarP(&choice{format, "table|json", []string{FormatTable, FormatJSON}}, "output", "o", "output format")
}

// AllowFormat lets --output have a third value. The table function of a command writes its Markdown.
func (r *Remote) AllowFormat(c *cobra.Command, format string) {
	c.Flags().Lookup("output").Value = &choice{&r.Format, "table|json|" + format, []string{FormatTable, FormatJSON, format}}
}

// choice is the value of a flag that accepts a fixed set of strings.
type choice struct {
	value   *string
	kind    string // the name of the value in help
	choices []string
}

func (c *choice) String() string { return *c.value }
func (c *choice) Type() string   { return c.kind }

func (c *choice) Set(s string) error {
	if !slices.Contains(c.choices, s) {
		return errors.New("not " + phrase.AnyOf(c.choices))
	}
	*c.value = s
	return nil
}

// Print writes the result of a command to standard output: value as JSON, or the text that table writes.
func (a *App) Print(format string, value any, table func(p *Page)) error {
	if format == FormatJSON {
		// The result of a batch may have hundreds of megabytes, so it is written while it is encoded.
		out := bufio.NewWriter(a.Stdout)
		err := jsonv2.MarshalWrite(newJSONGuard(out), value, jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.WithIndent("  "))
		out.WriteByte('\n')
		if err = cmp.Or(out.Flush(), err); err != nil {
			return fmt.Errorf("writing the output: %w", err)
		}
		return nil
	}
	if format == formatVersion {
		return a.Write([]byte(versionOf(value) + "\n"))
	}
	p := a.newPage()
	table(p)
	return a.Write(p.out.Bytes())
}

func (a *App) newPage() *Page {
	p := &Page{out: new(bytes.Buffer)}
	if file := terminal(a.Stdout); file != nil {
		isDumb := a.Getenv("TERM") == "dumb" || runtime.GOOS == "windows" // its old console prints escape codes as text
		p.colour = a.Getenv("NO_COLOR") == "" && !isDumb
		p.width, _, _ = term.GetSize(int(file.Fd())) // 0 if unknown
	}
	if width, err := strconv.Atoi(a.Getenv("TESD_FORCE_TTY")); err == nil {
		p.width = max(0, width)
	}
	return p
}

// terminal returns the terminal that w writes to, or nil.
func terminal(w io.Writer) *os.File {
	if file, ok := w.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return file
	}
	return nil
}

// Write writes to standard output.
func (a *App) Write(text []byte) error {
	if _, err := a.Stdout.Write(text); err != nil {
		return fmt.Errorf("writing the output: %w", err)
	}
	return nil
}

// encodeJSON returns value as JSON with a newline at the end. Without an indent it is one line.
func encodeJSON(value any, indent string) ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(newJSONGuard(&out))
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if err := enc.Encode(value); err != nil {
		return nil, fmt.Errorf("encoding the output: %w", err)
	}
	return out.Bytes(), nil
}

// elements streams part of the array that is the first member of object, where it is empty. before counts earlier elements.
func elements[T any](p *Page, object any, list []T, before int) error {
	if before == 0 {
		text, err := encodeJSON(object, "  ")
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

// endOfObject writes what follows the elements.
func (p *Page) endOfObject(object any, elements int) error {
	text, err := encodeJSON(object, "  ")
	if err == nil && elements > 0 {
		p.out.WriteString("\n  ")
	}
	p.out.Write(text[bytes.IndexByte(text, '[')+1:])
	return err
}

// Page collects the human-readable output of a command.
type Page struct {
	out    *bytes.Buffer
	colour bool
	width  int // columns of the terminal; 0 if the output does not go to one
}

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

// facts writes pairs of a name and a value, one pair per line, and leaves out those without a value.
// It never cuts a value, because users copy them.
func (p *Page) facts(pairs ...string) {
	rows := slices.Collect(slices.Chunk(pairs, 2))
	rows = slices.DeleteFunc(rows, func(pair []string) bool { return pair[1] == "" })
	(&Page{out: p.out}).Table(nil, rows)
}

func (p *Page) isTerminal() bool { return p.width > 0 }

// time formats Unix milliseconds in UTC for a table. A terminal gets only the date, or the time of day if that is today.
func (p *Page) time(ms int64) string {
	t := time.UnixMilli(ms).UTC()
	switch date := t.Format(time.DateOnly); {
	case !p.isTerminal():
		return timeText(ms)
	case date != time.Now().UTC().Format(time.DateOnly):
		return date
	}
	return t.Format("15:04 UTC")
}

// ref formats a ref for a table. On a terminal, a hash is abbreviated as git does.
func (p *Page) ref(ref string) string {
	hash := ref[strings.IndexByte(ref, ':')+1:]
	switch {
	case !p.isTerminal():
		return cmp.Or(ref, "-")
	case len(hash) >= 40 && strings.Trim(hash, "0123456789abcdef") == "":
		return ref[:len(ref)-len(hash)+7]
	}
	return ref
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// optional returns a value that may be absent, or "-".
func optional[T any](v *T) string {
	if v == nil {
		return "-"
	}
	return cmp.Or(fmt.Sprint(*v), "-")
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

// Count returns a number with the noun that it counts.
func Count(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return strconv.Itoa(n) + " " + plural
}

// timeText returns a time in Unix milliseconds as text.
func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// Tell writes to standard error, without the credentials of URLs. It ignores errors, because there is no other place to report them.
func (a *App) Tell(format string, args ...any) {
	a.telling.Lock()
	defer a.telling.Unlock()
	fmt.Fprint(a.Stderr, redact.URLs(fmt.Sprintf(format, args...)))
}

// warnOnce prints a warning, unless this command has already printed the same one.
func (a *App) warnOnce(format string, args ...any) {
	warning := fmt.Sprintf(format, args...)
	if _, repeated := a.warned.LoadOrStore(warning, true); !repeated {
		a.tellWarning(warning)
	}
}

// Indented returns lines as an indented block, or "" if there are none.
func Indented(lines []string) string {
	if lines == nil {
		return ""
	}
	return "  " + strings.Join(lines, "\n  ") + "\n"
}
