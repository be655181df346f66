package contents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// A pin is a line of a file, which should have the form ENTITY@VERSION.
type pin struct {
	place       string // FILE:LINE
	text        string // without its comment
	id, version string
}

func (p pin) String() string { return p.place + ": " + p.text }

// maxWrongLines limits the error for a file that is probably no list of pins at all.
const maxWrongLines = 100

// Read returns the contents that a file lists for a product, in the registry's spelling. Each version must have been
// released. remarks has a message for each line that may not mean what its author expects. The error names all wrong lines,
// and has the class of the first, or none if a line is malformed.
func Read(ctx context.Context, c *client.Client, product, path string, raw []byte) (list List, remarks []string, _ error) {
	pins, err := parse(path, raw)
	if err != nil {
		return nil, nil, err
	}
	list = List{}
	var wrong []*refusal
	seen := map[string]string{latestID(ctx, c, product): product} // the id that the file uses for each entity
	for _, p := range pins {
		v, err := p.resolve(ctx, c, product)
		earlier, repeated := list[p.id]
		if err == nil && repeated && earlier != v.Version {
			err = refuse(nil, "%v: an earlier line has version %s, and a product contains only one", p, earlier)
		}
		if err == nil {
			err = p.checkRenamed(latestID(ctx, c, p.id), seen)
		}
		if refused, ok := errors.AsType[*refusal](err); ok {
			wrong = append(wrong, refused)
			continue
		} else if err != nil {
			return nil, nil, err
		}
		if !repeated && v.State == client.StateReverted {
			remarks = append(remarks, fmt.Sprintf("warning: %v was reverted. Check that %s is meant to contain it.", p, product))
		}
		if IsOtherBuild(p.version, v.Version) {
			remarks = append(remarks, fmt.Sprintf("warning: %v is stored as %s@%s, the only build of that version that the registry knows. "+
				"To pin another build, release it under a version of its own.", p, p.id, v.Version))
		}
		if p.isIncomplete(ctx, c, v.Version) {
			remarks = append(remarks, fmt.Sprintf("%v is stored as %s@%s.", p, p.id, v.Version))
		}
		list[p.id] = v.Version
	}
	if slices.ContainsFunc(pins, pin.isMalformed) {
		return nil, nil, errors.New(describeWrong(path, wrong))
	} else if wrong != nil {
		return nil, nil, &refusal{wrong[0].class, describeWrong(path, wrong)}
	}
	if list.isTooLarge(product) {
		return nil, nil, errTooLarge(path)
	}
	return list, remarks, nil
}

func errTooLarge(path string) error {
	return fmt.Errorf("%s: a version can contain %d components at most, with %d KiB of text", path, fsm.MaxRequirements, fsm.MaxDescribeSize>>10)
}

// isTooLarge reports whether the list exceeds the limits for the details of a version, among which
// the cluster stores it.
func (l List) isTooLarge(product string) bool {
	var requires []client.Requirement
	for name, version := range l {
		component := client.Package{Ecosystem: wire.ContentsEcosystem, Name: name}
		requires = append(requires, client.Requirement{Package: component, Range: version})
	}
	// The version and the commit of the product may be unknown so far, so assume long ones.
	long := strings.Repeat("0", fsm.MaxRef)
	described := wire.Described(client.DescribedVersion{EntityID: product, Version: long, Commit: long, Requires: &requires})
	return described.Size() > fsm.MaxDescribeSize
}

// Parse returns the contents that a file lists, as they are written. It is for a token that cannot read the registry, and leaves the
// checks to the cluster.
func Parse(path string, raw []byte) (list []client.EntityVersion, _ error) {
	pins, err := parse(path, raw)
	for _, p := range pins {
		if p.isMalformed() {
			return nil, p.refuseMalformed()
		}
		if pinned := (client.EntityVersion{EntityID: p.id, Version: p.version}); !slices.Contains(list, pinned) {
			list = append(list, pinned)
		}
	}
	return list, err
}

// IsOtherBuild reports whether a user has given build metadata that the known version does not have. The registry ignores
// it when it looks up a version.
func IsOtherBuild(given, known string) bool {
	_, givenBuild, _ := strings.Cut(given, "+")
	_, knownBuild, _ := strings.Cut(known, "+")
	return givenBuild != "" && givenBuild != knownBuild
}

// describeWrong returns one message for all wrong lines of a file.
func describeWrong(path string, wrong []*refusal) string {
	if len(wrong) == 1 {
		return wrong[0].message
	}
	lines := []string{fmt.Sprintf("%s has %d wrong lines:", path, len(wrong))}
	for _, line := range wrong[:min(len(wrong), maxWrongLines)] {
		lines = append(lines, line.message)
	}
	return strings.Join(lines, "\n  ")
}

// parse returns the pins of a file with lines such as "auth@1.7.3 # comment". It skips blank lines,
// repeated ones and comments, and returns an error if nothing remains.
func parse(path string, raw []byte) (pins []pin, _ error) {
	text, _, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	number, seen := 0, make(map[string]bool)
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))) {
		number++
		line, _, _ = strings.Cut(line, "#") // neither an id nor a version can contain it
		// Files that were joined can have a byte order mark on any line.
		line = strings.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || textfile.Hidden(r) })
		if line == "" || seen[line] {
			continue
		}
		if len(pins) == fsm.MaxRequirements {
			return nil, errTooLarge(path)
		}
		seen[line] = true
		p := pin{place: fmt.Sprintf("%s:%d", path, number), text: line}
		p.id, p.version, _ = wire.SplitRelease(line)
		pins = append(pins, p)
	}
	if pins == nil {
		return nil, fmt.Errorf("%s has no components; it needs one ENTITY@VERSION on each line", path)
	}
	return pins, nil
}

func (p pin) isMalformed() bool {
	return fsm.CheckEntityID(p.id) != nil || !version.Plausible(p.version)
}

func (p pin) refuseMalformed() error {
	return refuse(nil, "%s: %s is not ENTITY@VERSION with an exact version, such as auth@1.7.3", p.place, version.Quote(p.text))
}

// resolve returns the released or reverted version that a pin names. The error is a [*refusal] if the line is at fault.
func (p pin) resolve(ctx context.Context, c *client.Client, product string) (client.ReleaseInfo, error) {
	if p.isMalformed() {
		return client.ReleaseInfo{}, p.refuseMalformed()
	}
	if p.id == product {
		return client.ReleaseInfo{}, refuse(nil, "%v: a product cannot contain itself", p)
	}
	v, err := Find(ctx, c, p.id, p.version)
	if failed, ok := errors.AsType[*client.Error](err); ok && failed.Code == client.CodeEntityNotFound {
		return v, refuse(client.ErrNotFound, "%v: %s", p, failed.Message)
	} else if err != nil {
		return v, err
	}
	if v.State == "" && p.isIncomplete(ctx, c, "") {
		return v, refuse(nil, `%v: the version is incomplete; write all three numbers, or enter it with "tesd record" if it was released like that`, p)
	}
	switch v.State {
	case "":
		return v, refuse(client.ErrNotFound, `%v: the registry has no such version; if it was released elsewhere, enter it with "tesd record"`, p)
	case client.StateReserved, client.StateAbandoned:
		return v, refuse(client.ErrConflict, "%v: the version is %s, not released", p, v.State)
	}
	return v, nil
}

// latestID returns the id that an entity has now. If the call fails, it returns id, and leaves the check to the cluster.
func latestID(ctx context.Context, c *client.Client, id string) string {
	_, err := c.Entity(ctx, id)
	return cmp.Or(client.RenamedTo(err), id)
}

// checkRenamed refuses a pin whose entity was seen under another id, and otherwise adds it to seen.
func (p pin) checkRenamed(latest string, seen map[string]string) error {
	if other := seen[latest]; other != "" && other != p.id {
		return refuse(nil, "%v: %s and %s are two ids of one renamed entity, which can appear only once", p, other, p.id)
	}
	seen[latest] = p.id
	return nil
}

// isIncomplete reports whether a pin has a semantic version such as 1.8 that the registry does not spell so. The cluster reads it
// as 1.8.0, but for Helm and npm it is a range.
func (p pin) isIncomplete(ctx context.Context, c *client.Client, stored string) bool {
	numbers := strings.TrimPrefix(p.version, "v")
	isShort := strings.Count(numbers, ".") < 2 && strings.Trim(numbers, "0123456789.") == ""
	if !isShort || numbers == strings.TrimPrefix(stored, "v") {
		return false
	}
	resp, err := c.Entity(ctx, latestID(ctx, c, p.id))
	if err != nil { // a deleted entity does not tell its scheme
		return stored != "" || errors.Is(err, client.ErrNotFound)
	}
	return resp.Entity.Scheme == ""
}
