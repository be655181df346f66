package stamp

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// TestHasDigest checks that the version 1.7.3 counts as pinned by a digest only if the digest belongs to the same
// image: it follows the tag, or is another field of the same YAML mapping. A "-" starts a new mapping.
func TestHasDigest(t *testing.T) {
	for text, want := range map[string]bool{
		"image: auth:1.7.3@DIGEST":                                                       true,
		"FROM auth:1.7.3-alpine@DIGEST AS build":                                         true,
		"image:\n  tag: 1.7.3\n  pullPolicy: Always\n  digest: \"DIGEST\"\n":             true,
		"images:\n- digest: DIGEST\n  name: auth\n  newTag: 1.7.3\n":                     true,
		"a: auth:1.7.3\nb: web:3.0.0@DIGEST":                                             false,
		"image:\n  tag: 1.7.3\n  digest: \"\"\n":                                         false,
		"auth:\n  tag: 1.7.3\nweb:\n  digest: DIGEST\n":                                  false,
		"- name: db\n  digest: DIGEST\n- newTag: 1.7.3\n- digest: DIGEST\n  name: web\n": false,
	} {
		f, err := manifest.Decode("file", []byte(strings.ReplaceAll(text, "DIGEST", "sha256:"+strings.Repeat("7", 64))))
		if err != nil {
			t.Fatal(err)
		}
		start := strings.Index(f.Text, "1.7.3")
		if got := hasDigest(f.Span(start, start+len("1.7.3"))); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
