package upload

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// An OwnUpload is an artifact with the command of the user's own that uploads it.
type OwnUpload struct {
	workspace.Artifact
	Command *OwnCommand
}

// LosesSources reports whether the upload of an artifact would leave its users without what a
// [workspace.Source] provides. own is nil unless a command of the user's own uploads it.
func (c *Checkout) LosesSources(ctx context.Context, a workspace.Artifact, own *OwnCommand) (bool, error) {
	if a.Ecosystem == workspace.NPM { // without a command, the inspection of the archive decides
		return own != nil && own.plainCall(a) != "", nil
	}
	m, err := c.manager(a)
	if err != nil {
		return false, err
	}
	call := ""
	if own != nil { // it may build something else from the package, such as an image
		i := slices.IndexFunc(own.calls, func(call string) bool { return matches(`\b(`+m.tool()+` (\S+ )*publish|twine upload)\b`, call) })
		if i < 0 {
			return false, nil
		}
		call = own.calls[i]
	}
	if a.Ecosystem != workspace.Cargo {
		return true, nil
	}
	// A public crate that has a version beside its source is meant to get the public namesake.
	x, err := m.index(ctx)
	return !x.public || matches(`--(registry|index)\b`, call) && !strings.Contains(call, x.name), err
}
