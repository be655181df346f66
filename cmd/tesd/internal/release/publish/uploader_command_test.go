package publish

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestCalls checks that an upload command runs once in the root for all releases, or, with --each, in the folder of
// every public package.
func TestCalls(t *testing.T) {
	const private = "packages: {a: {private: true}}"
	for _, c := range []struct {
		name, settings, command string
		each                    bool
		want                    string // the folder and the releases of each call
		uploaded                string // the packages that count as having a command
	}{
		{name: "no command", want: ""},
		{name: "once", command: "upload", want: ".: a@1.1.0 b@1.1.0", uploaded: "ab"},
		{name: "once, also for a private package", settings: private, command: "upload", want: ".: a@1.1.0 b@1.1.0", uploaded: "ab"},
		{name: "each", command: "upload", each: true, want: "a: a@1.1.0; b: b@1.1.0", uploaded: "ab"},
		{name: "each public package", settings: private, command: "upload", each: true, want: "b: b@1.1.0", uploaded: "b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{settings: c.settings, args: "a=minor b=minor"}.open(t)
			releases := f.decide(t).Releases
			u := f.uploader(c.command)
			u.each = c.each
			got := describe(u.calls(releases), "; ", func(call call) string {
				dir, err := filepath.Rel(f.checkout.Root, call.cmd.Dir)
				must(t, err)
				return dir + ": " + describeReleases(call.releases)
			})
			expect(t, got, c.want)

			uploaded := ""
			for _, r := range releases {
				if commandOf(u, r) != "" {
					uploaded += r.EntityID
				}
			}
			expect(t, uploaded, c.uploaded)
		})
	}
}

// TestDigestOfCommandIsStable checks that the digest of an upload command never changes. Clusters have the digests that earlier
// releases of tesd have computed, and a rerun must get the same.
func TestDigestOfCommandIsStable(t *testing.T) {
	f := scenario{args: "a=minor"}.open(t)
	command := commandOf(f.uploader("npm publish"), f.decide(t).Releases[0])
	// The text starts with the value of --each.
	expect(t, command, `false ["npm" "publish"]`)
	expect(t, commandDigest("id", command), "1362016cf56605607ab9fec388777f223af868e03eb5527d8c99dea3475499a3") // from "openssl dgst -sha256 -hmac id"
}

// TestDistTagOfCommand checks that an upload command gets a dist-tag in its variables if all
// public npm packages need the same one, and that the user's own choice stays.
func TestDistTagOfCommand(t *testing.T) {
	repo := newRepository(t)
	rc := scenario{args: "a=minor", preid: "rc"}
	crate := map[string]string{"Cargo.toml": "[package]\nname = \"c\"\nversion = \"1.0.0\"\n"}
	for _, c := range []struct {
		name string
		scenario
		env, want string
	}{
		{name: "the highest version", args: "a=minor", want: ""},
		{name: "pre-releases", args: "a=minor b=patch", preid: "rc", want: "rc"},
		{name: "backport", args: "a=patch", tags: "a@2.0.0=side", want: "backport"},
		{
			// Below a higher version, npm moves "latest" only if it is told to.
			name: "below a withdrawn version",
			args: "a=minor b=minor", ledger: []string{"b@2.0.0 withdrawn from one"},
			want: "latest",
		},
		{name: "the packages differ", args: "a=1.1.0-rc.0 b=minor", want: ""},
		{
			name: "a private package differs",
			args: "a=1.1.0-rc.0 b=minor", settings: "packages: {b: {private: true}}",
			want: "rc",
		},
		{name: "another ecosystem differs", args: "a=1.1.0-rc.0 c=minor", files: crate, want: "rc"},
		{name: "only another ecosystem", args: "c=1.1.0-rc.0", files: crate, env: "npm_config_tag=next", want: ""},
		{name: "the user has chosen", scenario: rc, env: "npm_config_tag=next", want: "next"},
		{name: "latest never replaces a needed one", scenario: rc, env: "NPM_CONFIG_TAG=latest", want: "rc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := c.open(t)
			releases := f.decide(t).Releases
			f.checkout.Repo = repo.open(t, strings.Fields(c.env)...)
			expect(t, f.uploader("upload").distTagEnv(releases)[0], "TESD_DIST_TAG="+c.want)
		})
	}
}
