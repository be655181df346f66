package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestHugeFileIsRefused checks that a file which is given by mistake, such as a disk image, is not read to its end.
func TestHugeFileIsRefused(t *testing.T) {
	testenv.SkipUnlessWide(t)
	image := filepath.Join(t.TempDir(), "tesd.yaml")
	mustDo(t, os.WriteFile(image, nil, 0o600))
	mustDo(t, os.Truncate(image, 128<<20+1))
	wantOutput(t, nil, []string{"validate", image}, 1, "larger than 128 MiB")
	wantOutput(t, nil, []string{"scan", filepath.Dir(image)}, 1, "larger than 128 MiB")
	wantOutput(t, nil, []string{"verify", "--history", "--seen", image}, 1, "larger than 128 MiB")
	wantOutput(t, nil, []string{"serve", "--tls-cert", image, "--tls-key", image}, 2, "larger than 128 MiB")
}

// TestLongYAMLIsRefused checks that YAML with millions of values is refused before it is parsed, however they are separated.
func TestLongYAMLIsRefused(t *testing.T) {
	for _, c := range []struct{ name, text string }{
		{name: "lines", text: strings.Repeat("a:\n", 1_500_001)},
		{name: "carriage returns", text: strings.Repeat("a:\r", 1_500_001)},
		{name: "commas", text: "a: [" + strings.Repeat("a,", 1_500_001)},
		{name: "nested lists", text: strings.Repeat(strings.Repeat("- ", 50)+"a\n", 30_001)},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "registry.yaml")
			mustDo(t, os.WriteFile(file, []byte(c.text), 0o600))
			wantOutput(t, nil, []string{"validate", file}, 1, "too many lines or values for YAML")
		})
	}
}
