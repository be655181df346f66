package upload_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/test/testenv"
)

// offerBatch returns a batch of a, whose workspace also has b and c. Only the indexes of a and b
// are stated. npm prints $LATEST for the dist-tag, and $RANGE for a range. It logs what it is
// asked.
func offerBatch(t *testing.T, environ ...string) (b *batch, asked func() string) {
	testenv.Need(t, "sh")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "npm", `#!/bin/sh
[ $1 = view ] || exit 0
echo "${4%@*}" >> "$CALLS"
case $4 in *@latest) answer=$LATEST ;; *) answer=$RANGE ;; esac
echo "$answer"
case $answer in E*) exit 1 ;; esac
`)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "package.json", `{"private": true, "workspaces": ["a", "b", "c"]}`)
	for _, name := range []string{"a", "b", "c"} {
		writeFile(t, root, name+"/package.json", `{"name": "`+name+`", "version": "3.0.0"}`)
	}
	b = newBatch(t, root, append(environ, "CALLS="+bin+"/calls"), nil)
	b.checkout.Permissions = upload.Permissions{Indexes: indexes{"public": {"a", "b"}}}
	b.checkout.Artifacts = artifactsOf(t, root)
	b.open(packagesOf(b.checkout.Artifacts[:1]))
	return b, func() string {
		log, _ := os.ReadFile(bin + "/calls") // missing if nothing was asked
		return strings.Join(strings.Fields(string(log)), " ")
	}
}

// TestOffer checks that each form of an answer gives the versions, or an error instead of a guess.
func TestOffer(t *testing.T) {
	for name, c := range map[string]struct {
		latest, inRange string
		want            workspace.Offer
		wantError       bool
	}{
		"a dist-tag below the highest version": {
			latest: `{"versions": ["1.0.0", "2.0.0"], "dist-tags": {"latest": "1.0.0"}}`,
			want:   workspace.Offer{Versions: []string{"1.0.0", "2.0.0"}, Latest: "1.0.0"},
		},
		"the only version, from an older npm": {
			latest: `{"versions": "1.0.0", "dist-tags": {"latest": "1.0.0"}}`,
			want:   workspace.Offer{Versions: []string{"1.0.0"}, Latest: "1.0.0"},
		},
		"an older Bun": {
			latest: `{"version": "1.0.0", "versions": ["1.0.0", "2.0.0"]}`,
			want:   workspace.Offer{Versions: []string{"1.0.0", "2.0.0"}, Latest: "1.0.0"},
		},
		"no such dist-tag": {
			inRange: `[{"versions": ["1.10.0", "1.9.0", "2.0.0-rc.0"]}, {}]`,
			want:    workspace.Offer{Versions: []string{"1.10.0", "1.9.0", "2.0.0-rc.0"}, Latest: "1.10.0"},
		},
		"no such package":         {latest: "E404"},
		"only other pre-releases": {inRange: "E404 No match found for version", want: workspace.Offer{IsPartial: true}},
		"an outage":               {latest: "E503", wantError: true},
	} {
		t.Run(name, func(t *testing.T) {
			b, _ := offerBatch(t, "LATEST="+c.latest, "RANGE="+c.inRange)

			got, err := b.offer(b.checkout.Artifacts[0])

			if (err != nil) != c.wantError || got.Latest != c.want.Latest || got.IsPartial != c.want.IsPartial || !slices.Equal(got.Versions, c.want.Versions) {
				t.Errorf("got %+v, %v; want %+v", got, err, c.want)
			}
		})
	}
}

// TestOfferAsksOnlyStatedIndexesOnce checks that the checks of a release share one question for
// each member, and that an index learns no name unless a file states it.
func TestOfferAsksOnlyStatedIndexesOnce(t *testing.T) {
	b, asked := offerBatch(t, "LATEST=E404")
	_, err := b.Existing(t.Context(), stopAtOnce)
	must(t, err)
	members := b.checkout.Artifacts

	for range 2 {
		for _, stated := range members[:2] {
			_, err := b.offer(stated)
			must(t, err)
		}
		_, err = b.offer(members[2])
		wantError(t, err, "no committed file names the index of these packages:\n  c (")
	}

	if got := asked(); got != "a b" {
		t.Errorf("npm was asked for %q, want a and b once each", got)
	}
}
