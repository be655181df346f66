package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/text/redact"
	"golang.org/x/term"
)

// The values of --output.
const (
	FormatTable    = "table"
	FormatJSON     = "json"
	FormatMarkdown = "markdown"
	FormatVersion  = "version" // only the version of the named entity, for scripts
)

// AddFormat adds the flag --output.
func AddFormat(c *cobra.Command, format *string) {
	*format = FormatTable
	c.Flags().VarP(&choice{format, "table|json", []string{FormatTable, FormatJSON}}, "output", "o", "output format")
}

// AllowFormat lets --output have a third value. The table function of a command writes its Markdown.
func (r *Remote) AllowFormat(c *cobra.Command, format string) {
	c.Flags().Lookup("output").Value = &choice{&r.Format, "table|json|" + format, []string{FormatTable, FormatJSON, format}}
}

// Print writes the result of a command to standard output: value as JSON, or the text that table writes.
func (a *App) Print(format string, value any, table func(p *Page)) error {
	if format == FormatJSON {
		// The result of a batch may have hundreds of megabytes, so it is written while it is encoded.
		out := bufio.NewWriter(a.Stdout)
		err := jsonv2.MarshalWrite(newJSONGuard(out), value, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.WithIndent("  "))
		out.WriteByte('\n')
		if err = cmp.Or(out.Flush(), err); err != nil {
			return fmt.Errorf("writing the output: %w", err)
		}
		return nil
	}
	if format == FormatVersion {
		return a.Write([]byte(versionOf(value) + "\n"))
	}
	p := a.NewPage()
	table(p)
	return a.Write(p.out.Bytes())
}

// Terminal returns the terminal that w writes to, or nil.
func Terminal(w io.Writer) *os.File {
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

// EncodeJSON returns value as JSON with a newline at the end. Without an indent it is one line.
func EncodeJSON(value any, indent string) ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(newJSONGuard(&out))
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if err := enc.Encode(value); err != nil {
		return nil, fmt.Errorf("encoding the output: %w", err)
	}
	return out.Bytes(), nil
}

// YesNo returns "yes" or "no".
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// OrDash returns a value that may be absent, or "-".
func OrDash[T any](v *T) string {
	if v == nil {
		return "-"
	}
	return cmp.Or(fmt.Sprint(*v), "-")
}

// Number returns n in decimal.
func Number(n uint64) string { return strconv.FormatUint(n, 10) }

// Count returns a number with the noun that it counts.
func Count(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return strconv.Itoa(n) + " " + plural
}

// TimeText returns a time in Unix milliseconds as text.
func TimeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// Tell writes to standard error, without the credentials of URLs. It ignores errors, because there is no other place to report them.
func (a *App) Tell(format string, args ...any) {
	fmt.Fprint(a.Progress(), redact.URLs(fmt.Sprintf(format, args...)))
}

// WarnOnce prints a warning, unless this command has already printed the same one.
func (a *App) WarnOnce(format string, args ...any) {
	warning := fmt.Sprintf(format, args...)
	if _, repeated := a.warned.LoadOrStore(warning, true); !repeated {
		a.TellWarning(warning)
	}
}

// Indented returns lines as an indented block, or "" if there are none.
func Indented(lines []string) string {
	if lines == nil {
		return ""
	}
	return "  " + strings.Join(lines, "\n  ") + "\n"
}

// versionOf returns what -o version prints for a response.
func versionOf(resp any) string {
	switch r := resp.(type) {
	case *client.EntityResponse:
		return r.Entity.CurrentVersion
	case *client.BumpResponse: // the named entity comes first
		return OrDash(AllVersions(r.Allocated, r.Changes)[0].NewVersion)
	case interface{ Version() string }:
		return r.Version()
	case *client.ReleasesResponse:
		var lines []string
		for _, v := range r.Releases {
			lines = append(lines, v.Version)
		}
		return strings.Join(lines, "\n")
	}
	panic(fmt.Sprintf("%T has no version", resp))
}

// AllVersions returns the first list that is not empty. Responses omit allocated[] when it equals changes[].
func AllVersions(lists ...[]client.Change) []client.Change {
	for _, list := range lists {
		if len(list) > 0 {
			return list
		}
	}
	return nil
}

// TellWarning prints a warning from the cluster, unless it is empty.
func (a *App) TellWarning(warning string) {
	if warning != "" {
		a.Tell("tesd: warning: %s\n", Printable(warning))
	}
}
