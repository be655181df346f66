package upload

import (
	"cmp"
	"context"
	"strings"

	"golang.org/x/mod/semver"
)

// This file has what npm rejects only at the upload. It also concerns the package managers that
// upload with npm, or with its library.

func (n npm) rejection(ctx context.Context, to index, isNew func() bool) string {
	isPublic := n.scope() == "" || n.Manifest.Str("publishConfig", "access") == "public" // see [npm.accessFlags]
	if isPublic || !n.requestsProvenance(ctx) {
		return ""
	}
	access := n.statedAccess(ctx)
	if access == "public" {
		return ""
	}
	// Few private indexes can say that a package is public, which npm asks them.
	isDoubtful := !to.public || access == "restricted"
	if !isNew() && !(isDoubtful && n.isCalledPrivate(ctx, to)) {
		return ""
	}
	return "npm adds provenance to a new or private package only if its access is public.\n" + withoutProvenance +
		` If everybody may see the package, you can also set its publishConfig.access to "public".`
}

// statedAccess returns the access that npm would give the upload, or "".
func (n npm) statedAccess(ctx context.Context) string {
	return cmp.Or(n.Manifest.Str("publishConfig", "access"), n.access(), n.settingsAccess(ctx))
}

func (n npm) settingsAccess(ctx context.Context) string {
	access, _ := n.askNPM(ctx, command{dir: n.client.settingsDir()}, "access") // after an error, it is from the files
	return strings.TrimPrefix(access, "null")
}

// isCalledPrivate reports whether an index gives npm an answer that keeps it from signing.
func (n npm) isCalledPrivate(ctx context.Context, to index) bool {
	args := append([]string{"npm", "access", "get", "status", n.Name, "--force"}, n.registryFlags(index{address: withoutLogin(to.address)})...)
	output, err := n.query(ctx, withShortRetries(command{dir: n.client.settingsDir(), args: args}))
	lacksRoute := failedWith(err, nodeAbsent+`|E400|E405`)
	return lacksRoute || strings.HasSuffix(output, ": private")
}

// accessFlags states that a package without a scope is public, which it always is. Otherwise npm
// would sign it only if the index has it, and says so.
func (n npm) accessFlags(ctx context.Context) []string {
	if canSign, _ := n.signingJob(); canSign && n.scope() == "" && n.requestsProvenance(ctx) && n.statedAccess(ctx) == "" {
		return []string{"--access=public"}
	}
	return nil
}

func (n npm) inspect(ctx context.Context, i *inspection) {
	n.nodePackage.inspect(ctx, i)
	if n.packed.Get("packageExtensions") == nil {
		return
	}
	version, _ := n.sharedQuery(ctx, command{dir: n.Root, args: []string{"npm", "--version"}}) // the upload reports an error
	if semver.Compare("v"+version, "v12.0.0-0") >= 0 {
		i.Defects = append(i.Defects, `npm 12 refuses to upload a package.json with the field "packageExtensions". `+
			"Remove the field, at least while the package is packed, or upload with npm 11")
	}
}
