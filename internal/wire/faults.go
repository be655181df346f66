package wire

import (
	"fmt"
	"strings"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/textfile"
)

// maxFaults is how many errors are reported at most.
const maxFaults = 256

// Faults collects the validation errors of a request or a file, in order. Paths refer to the JSON, such as
// requests[0].scope; callers may add others. The zero value is ready to use. It is not safe for concurrent use.
type Faults struct {
	list []fsm.Problem
	at   map[string]textfile.Place // the paths in list, with the place in the text where it is known already
	more bool                      // some were left out

	stopped bool // decoding ended early, so any further error could be a result of that
}

// Add adds an error, unless the path or one of its parents already has one, of which the new one would be a consequence.
func (f *Faults) Add(path, format string, args ...any) {
	f.AddAt(textfile.Place{}, path, format, args...)
}

// AddAt is Add with a known position.
func (f *Faults) AddAt(place textfile.Place, path, format string, args ...any) {
	if f.Full() {
		f.more = f.more || !f.stopped
		return
	}
	for end := len(path); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
		if _, known := f.at[path[:end]]; known {
			return
		}
	}
	if f.at == nil {
		f.at = make(map[string]textfile.Place)
	}
	f.at[path] = place
	f.list = append(f.list, fsm.Problem{Path: path, Message: fmt.Sprintf(format, args...)})
}

func (f *Faults) addAll(others *Faults) {
	for _, p := range others.list {
		f.AddAt(others.at[p.Path], p.Path, "%s", p.Message)
	}
	f.more = f.more || others.more
	f.stopped = f.stopped || others.stopped
}

// has reports whether there is an error at this path.
func (f *Faults) has(path string) bool {
	_, known := f.at[path]
	return known
}

// Full reports whether f takes no further errors.
func (f *Faults) Full() bool { return f.stopped || len(f.list) >= maxFaults }

// List returns the errors. Syntax errors end with their position. If the list was truncated, a final entry says so.
func (f *Faults) List() []fsm.Problem {
	var list []fsm.Problem
	for p, at := range f.All() {
		if at.Line > 0 {
			p.Message = fmt.Sprintf("%s (line %d, column %d)", p.Message, at.Line, at.Column)
		}
		list = append(list, p)
	}
	return list
}
