package archive_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A verdict collects what one seed has found, and counts what all seeds have done.
type verdict struct {
	findings []finding
	counts   map[string]int
}

// A finding is a broken promise.
type finding struct {
	text  string
	story []event  // of its registry; may be nil
	ids   []string // of its entity; nil if it concerns the whole registry
}

// An event is an accepted command or an undo.
type event struct {
	response *response // nil for an undo
	undoneTo uint64    // a revision
}

func (v *verdict) find(format string, args ...any) {
	v.findings = append(v.findings, finding{text: fmt.Sprintf(format, args...)})
}

// find reports a broken promise about an entity, or about the registry if id is empty.
func (b *book) find(id, format string, args ...any) {
	f := finding{text: "in registry " + b.id + ", " + fmt.Sprintf(format, args...), story: slices.Clip(b.story)}
	if id != "" {
		f.ids = b.family(id)
	}
	if !b.doubted {
		b.findings = append(b.findings, f)
	}
}

// String adds the events that led to the finding.
func (f finding) String() string {
	var all []string
	for _, e := range f.story {
		all = append(all, e.String())
	}
	ids := slices.Clone(f.ids)
	isRelevant := func(line string) bool {
		return ids == nil || strings.HasPrefix(line, "undo") || slices.ContainsFunc(ids, func(id string) bool { return strings.Contains(line, id) })
	}
	for _, line := range all { // an undo may have made the book forget a rename
		if rename := formerly.FindStringSubmatch(line); rename != nil && ids != nil && isRelevant(line) {
			ids = append(ids, rename[1:]...)
		}
	}
	all = slices.DeleteFunc(all, func(line string) bool { return !isRelevant(line) })
	return f.text + "\n" + strings.Join(all, "\n")
}

var formerly = regexp.MustCompile(`id:(\w+),.*formerly:(\w+)`)

var noise = regexp.MustCompile(`"\w+":(""|0|false|null|"component"|"independent"),?|"`)

func (e event) String() string {
	r := e.response
	if r == nil {
		return fmt.Sprintf("undo to revision %d", e.undoneTo)
	}
	request := noise.ReplaceAll(must(json.Marshal(r.command.Op)), nil)
	line := fmt.Sprintf("%d: %s %s %s by %s:", r.Revision, r.command.Kind(), request, r.command.Key, r.command.Actor)
	changes := r.Allocated
	if r.Transaction != nil {
		changes = r.Transaction.Versions()
	}
	for _, c := range changes {
		line += fmt.Sprintf(" %s %s→%s", c.EntityID, c.OldVersion, c.NewVersion)
	}
	if r.Replayed {
		line += " (repeated)"
	}
	return line
}
