package httpapi

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi/internal/openapi"
	"github.com/tesd/tesd/internal/wire"
)

// An input parses the parameters, headers and body of a request, and collects all validation errors. As in package flag,
// reading a parameter also declares and documents it. A query parameter that nothing reads is an error.
type input struct {
	wire.Faults
	c     *call
	query url.Values
	known []string // the query parameters that were read
	err   error    // replaces the validation errors: the request is not worth checking further

	describing *openapi.Operation // receives the declarations while the OpenAPI document is generated
}

func newInput(c *call) *input {
	in := &input{c: c}
	if raw := c.r.URL.RawQuery; raw != "" {
		var err error
		if in.query, err = url.ParseQuery(raw); err != nil {
			in.Add("?", "the query cannot be read: %v", err)
		}
	}
	return in
}

// finish returns an error that lists everything that is wrong with the request, or nil.
func (in *input) finish() error {
	in.rejectUnknown()
	return cmp.Or(in.err, invalidRequest(&in.Faults))
}

// rejectUnknown adds an error for each query parameter that has not been read.
func (in *input) rejectUnknown() {
	for _, name := range in.known {
		delete(in.query, name)
	}
	if len(in.query) == 0 {
		return
	}
	slices.Sort(in.known)
	for _, name := range slices.Sorted(maps.Keys(in.query)) {
		in.Add("?"+wire.Shorten(name), "is not a known parameter; the route has %s", cmp.Or(strings.Join(in.known, ", "), "none"))
	}
}

// check adds err as a validation error, and reports whether it is nil.
func (in *input) check(path string, err error) bool {
	if err != nil {
		in.Add(path, "%v", err)
	}
	return err == nil
}

// checkCommand adds the validation errors of a command. It also notes the command's entity, for errors and the log.
func (in *input) checkCommand(cmd *fsm.Command) {
	in.c.entityID = cmp.Or(cmd.EntityID(), in.c.entityID)
	if in.err == nil && !in.Full() {
		for _, p := range cmd.Check() {
			in.Add(p.Path, "%s", p.Message)
		}
	}
}

// declare documents a parameter. Package openapi defines the formats.
func (in *input) declare(where, name, format, doc string) {
	if o := in.describing; o != nil {
		o.Parameters = append(o.Parameters, openapi.Parameter{In: where, Name: name, Format: format, Doc: doc, Required: where == "path"})
	}
}

// require makes the query parameter that was read last mandatory.
func (in *input) require(given bool, name string) {
	if o := in.describing; o != nil {
		o.Parameters[len(o.Parameters)-1].Required = true
	} else if !given {
		in.Add("?"+name, "is required")
	}
}

func (in *input) path(name, format, doc string) string {
	in.declare("path", name, format, doc)
	return in.c.r.PathValue(name)
}

func (in *input) header(name, format, doc string) (value string, given bool) {
	in.declare("header", name, format, doc)
	return in.single("", name, in.c.r.Header.Values(name))
}

// param returns a query parameter. The methods below do so for particular types, and return zero if it is absent.
func (in *input) param(name, format, doc string) (value string, given bool) {
	in.declare("query", name, format, doc)
	if in.query == nil {
		return "", false
	}
	in.known = append(in.known, name)
	return in.single("?", name, in.query[name])
}

// repeated returns the values of a query parameter that may be given up to limit times.
func (in *input) repeated(name, doc string, limit int, check func(string) error) []string {
	in.declare("query", name, "strings", doc)
	if in.query == nil {
		return nil
	}
	in.known = append(in.known, name)
	values := in.query[name]
	if len(values) > limit {
		in.Add("?"+name, "is given more than %d times", limit)
	}
	for _, value := range values {
		in.check("?"+name, check(value))
	}
	return values
}

// single returns the value of a header or parameter that may appear only once. Errors have the path prefix+name.
func (in *input) single(prefix, name string, values []string) (value string, given bool) {
	switch {
	case len(values) == 0:
	case len(values) > 1:
		in.Add(prefix+name, "is given more than once")
	case !utf8.ValidString(values[0]):
		in.Add(prefix+name, "is not valid UTF-8")
	default:
		return values[0], true
	}
	return "", false
}

// checked returns a query parameter, which it validates with check if it is present.
func (in *input) checked(name, format, doc string, check func(string) error) string {
	value, given := in.param(name, format, doc)
	if given {
		in.check("?"+name, check(value))
	}
	return value
}

func (in *input) entityID(name, doc string) string {
	return in.checked(name, "entityId", doc, fsm.CheckEntityID)
}

func (in *input) entityType() string {
	return in.checked("type", "entityType", "Only entities of this type.", fsm.CheckEntityType)
}

// choice returns one of values, which are separated by "|".
func (in *input) choice(name, values, doc string) string {
	value, given := in.param(name, values, doc)
	if given && !slices.Contains(strings.Split(values, "|"), value) {
		last := strings.LastIndex(values, "|")
		in.Add("?"+name, "must be %s or %s", strings.ReplaceAll(values[:last], "|", ", "), values[last+1:])
	}
	return value
}

func (in *input) uint(name, format, doc string) (n uint64, given bool) {
	value, given := in.param(name, format, doc)
	if !given {
		return 0, false
	}
	n, ok := parseRevision(value)
	if !ok {
		in.Add("?"+name, "must be a whole number")
	}
	return n, true
}

func (in *input) pageSize(name, doc string) int {
	n, given := in.uint(name, "pageSize", doc)
	if given && (n < 1 || n > maxPage) {
		in.Add("?"+name, "must be a number from 1 to %d", maxPage)
	}
	return int(min(n, maxPage))
}

func (in *input) limit() int {
	return in.pageSize("limit", "The page size. A page also ends when it exceeds 8 MiB.")
}

func (in *input) bool(name, doc string) (value, given bool) {
	text, given := in.param(name, "boolean", doc)
	if given && text != "true" && text != "false" {
		in.Add("?"+name, "must be true or false")
	}
	return text == "true", given
}

// consistency returns how fresh the state must be. max_stale alone implies a stale read.
func (in *input) consistency() (o cluster.ReadOptions) {
	consistency := in.choice("consistency", "linearizable|stale",
		"linearizable, the default, includes every acknowledged write. stale reads this node's local state.")
	if consistency == "stale" {
		o.Mode = cluster.Stale
	}
	if text, given := in.param("max_stale", "string", "Read the local state if it is no older than this, such as 2s."); given {
		age, err := time.ParseDuration(text)
		switch {
		case err != nil || age <= 0:
			in.Add("?max_stale", "must be a positive duration, such as 2s")
		case consistency == "linearizable":
			in.Add("?max_stale", "requires consistency=stale")
		}
		o.Mode, o.MaxStale = cluster.Stale, age
	}
	return o
}

// readOptions is like consistency, but also accepts min_revision, which implies a stale read unless consistency is given.
func (in *input) readOptions() cluster.ReadOptions {
	o := in.consistency()
	if revision, given := in.uint("min_revision", "revision", "Wait until the node has this revision."); given {
		o.MinRevision = revision
		if !in.query.Has("consistency") {
			o.Mode = cluster.Stale
		}
	}
	return o
}
