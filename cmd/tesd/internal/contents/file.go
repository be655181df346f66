package contents

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// A pin is a line of the form ENTITY@VERSION.
type pin struct {
	place       string // FILE:LINE
	id, version string
}

func (p pin) String() string { return p.place + ": " + p.id + "@" + p.version }

// Read returns the contents that a file lists for a product, in the registry's spelling. Each version must have been
// released. reverted has the lines whose versions were reverted afterwards.
func Read(ctx context.Context, c *client.Client, product, path string, raw []byte) (list List, reverted []string, _ error) {
	pins, err := parse(path, raw)
	if err != nil {
		return nil, nil, err
	}
	list = List{}
	for _, p := range pins {
		if p.id == product {
			return nil, nil, fmt.Errorf("%v: a product cannot contain itself", p)
		}
		v, err := p.resolve(ctx, c)
		if err != nil {
			return nil, nil, err
		}
		earlier, repeated := list[p.id]
		if repeated && earlier != v.Version {
			return nil, nil, fmt.Errorf("%v: an earlier line has version %s, and a product contains only one", p, earlier)
		}
		if !repeated && v.State == "reverted" {
			reverted = append(reverted, p.String())
		}
		list[p.id] = v.Version
	}
	// The version and the commit of the product may be unknown so far, so assume long ones.
	long := strings.Repeat("0", fsm.MaxRef)
	if len(list) > fsm.MaxRequirements || new(wire.Described(list.describe(product, long, long))).Size() > fsm.MaxDescribeSize {
		return nil, nil, fmt.Errorf("%s: a version can contain %d components at most, with %d KiB of text", path, fsm.MaxRequirements, fsm.MaxDescribeSize>>10)
	}
	return list, reverted, nil
}

// parse returns the pins of a file, which must have some. It skips blank lines and comments.
func parse(path string, raw []byte) (pins []pin, _ error) {
	text, _, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		// Files that were joined can have a byte order mark on any line.
		line = strings.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || textfile.Hidden(r) })
		if line == "" || line[0] == '#' {
			continue
		}
		p := pin{place: fmt.Sprintf("%s:%d", path, i+1)}
		if at := strings.LastIndexByte(line, '@'); at > 0 {
			p.id, p.version = line[:at], line[at+1:]
		}
		if fsm.CheckEntityID(p.id) != nil || !version.Plausible(p.version) {
			return nil, fmt.Errorf("%s: %s is not ENTITY@VERSION with an exact version, such as auth@1.7.3", p.place, version.Quote(line))
		}
		pins = append(pins, p)
	}
	if pins == nil {
		return nil, fmt.Errorf("%s has no components; it needs one ENTITY@VERSION on each line", path)
	}
	return pins, nil
}

// resolve returns the released or reverted version that a pin names.
func (p pin) resolve(ctx context.Context, c *client.Client) (client.ReleaseInfo, error) {
	v, err := find(ctx, c, p.id, p.version)
	if failed, ok := errors.AsType[*client.Error](err); ok && failed.Code == client.CodeEntityNotFound {
		return v, refuse(client.ErrNotFound, "%v: %s", p, failed.Message)
	} else if err != nil {
		return v, err
	}
	if err := p.checkComplete(ctx, c, v.Version); err != nil {
		return v, err
	}
	switch v.State {
	case "":
		return v, refuse(client.ErrNotFound, `%v: the registry has no such version; if it was released elsewhere, enter it with "tesd record"`, p)
	case "reserved", "abandoned":
		return v, refuse(client.ErrConflict, "%v: the version is %s, not released", p, v.State)
	}
	return v, nil
}

// checkComplete refuses a semantic version such as 1.8, unless the registry spells it so. The cluster reads it as 1.8.0, but
// for Helm and npm it is a range.
func (p pin) checkComplete(ctx context.Context, c *client.Client, stored string) error {
	numbers := strings.TrimPrefix(p.version, "v")
	isShort := strings.Count(numbers, ".") < 2 && strings.Trim(numbers, "0123456789.") == ""
	if !isShort || numbers == strings.TrimPrefix(stored, "v") {
		return nil
	}
	resp, err := c.Entity(ctx, p.id)
	if errors.Is(err, client.ErrNotFound) || err == nil && resp.Entity.Scheme == "" { // a deleted entity does not tell its scheme
		return fmt.Errorf("%v: the version is incomplete; write all three numbers", p)
	}
	return err
}
