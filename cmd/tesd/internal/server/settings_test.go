package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

var update = flag.Bool("update", false, "rewrite the table of settings in docs")

// TestConfigurationReference compares the table in docs/reference/configuration.md with the settings.
func TestConfigurationReference(t *testing.T) {
	const path, begin, end = "../../../../docs/reference/configuration.md", "<!-- settings -->\n", "<!-- end of settings -->\n"
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, opened := strings.Cut(string(raw), begin)
	_, after, closed := strings.Cut(rest, end)
	if !opened || !closed {
		t.Fatalf("%s has no markers for the table", path)
	}
	want := before + begin + settingsTable() + end + after
	if want == string(raw) {
		return
	}
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Errorf("the table in %s is out of date; run this test with -update", path)
}

func settingsTable() string {
	var b strings.Builder
	b.WriteString("| setting | value | default | description |\n| --- | --- | --- | --- |\n")
	for _, s := range new(options).settings() {
		standard := "`" + s.fallback + "`"
		switch {
		case s.required:
			standard = "required"
		case s.fallback == "":
			standard = "none"
		}
		name := "`" + s.name + "`"
		if s.remember {
			name += " †"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", name, strings.ReplaceAll(s.kind, "|", " or "), standard, s.help)
	}
	return b.String()
}

// TestLoopbackAddresses checks that an address counts as local only if its host resolves to loopback addresses and no
// others. A malformed address or an unknown host is an error.
func TestLoopbackAddresses(t *testing.T) {
	names := map[string][]netip.Addr{
		"localhost": {netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("::1")},
		"both":      {netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("192.0.2.1")},
		"public":    {netip.MustParseAddr("192.0.2.1")},
		"nothing":   {},
	}
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		if found, ok := names[host]; ok {
			return found, nil
		}
		return nil, errors.New("no such host")
	}
	for _, c := range []struct {
		address string
		local   bool
		fails   bool
	}{
		{address: "127.0.0.1:8001", local: true},
		{address: "127.8.8.8:0", local: true},
		{address: "[::1]:8001", local: true},
		{address: "[::ffff:127.0.0.1]:8001", local: true},
		{address: "localhost:8001", local: true},
		{address: "both:8001"},
		{address: "public:8001"},
		{address: "nothing:8001"},
		{address: ":8001"},
		{address: "0.0.0.0:8001"},
		{address: "[::]:8001"},
		{address: "[::ffff:192.0.2.1]:8001"},
		{address: "192.0.2.1:8001"},
		{address: "unknown:8001", fails: true},
		{address: "127.0.0.1", fails: true},
		{address: "127.0.0.1:http", fails: true},
		{address: "127.0.0.1:65536", fails: true},
		{address: "::1:8001", fails: true},
		{address: "", fails: true},
	} {
		local, err := isLoopback(t.Context(), c.address, lookup)
		if local != c.local || (err != nil) != c.fails {
			t.Errorf("%q: local %v, error %v; want local %v, an error %v", c.address, local, err, c.local, c.fails)
		}
	}
}

// TestDefaultsAreValid checks the defaults, which "tesd dev" uses without any flags.
func TestDefaultsAreValid(t *testing.T) {
	if _, err := defaultOptions(); err != nil {
		t.Error(err)
	}
}

// FuzzConfigFile feeds arbitrary files to the reader and their values to the parsers. Accepted
// values must survive being saved and read again.
func FuzzConfigFile(f *testing.F) {
	for _, seed := range []string{
		`{"node-id": "n1", "peers": "n1=127.0.0.1:9001,n2=[::1]:2", "history-keep": 12, "insecure": true}`,
		"http-advertise: https://n1.example\nallowed-origins: &a http://a:1,b\ncache-ttl: *a\n",
		`{"http": "a", "http": "b", "registryId": []}`,
		"&a\n<<: *a\n", "a: &a [*a]\n", "\xff\xfe{\x00}\x00", "---\n---\n", "", strings.Repeat("[", 20000),
		aliasBomb(),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		all := new(options).settings()
		read := func(text []byte) (map[string]string, error) {
			return readConfigFile(&cli.App{Stdin: bytes.NewReader(text)}, "-", all)
		}
		values, err := read(text)
		if values == nil && err == nil {
			t.Fatal("neither values nor an error")
		}
		for name, value := range values {
			_ = all.named(name).set(value) // must not panic
		}
		if err != nil {
			return
		}
		saved, _ := json.Marshal(values)
		if again, err := read(saved); err != nil || !maps.Equal(values, again) {
			t.Errorf("%s is read as %q, %v", saved, again, err)
		}
	})
}

// aliasBomb returns a short YAML document that expands to 10^12 values.
func aliasBomb() string {
	text := "a0: &a0 x\n"
	for i := range 12 {
		text += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 10))
	}
	return text
}

// TestStateLimit checks that state-limit accepts sizes and refuses likely mistakes, and that its default follows the
// memory.
func TestStateLimit(t *testing.T) {
	// -1 stands for an error. 512 and 1024 are too small for even an empty state, so they probably lack a unit.
	for text, want := range map[string]int64{
		"0": 0, "2GiB": 2 << 30, "500 MB": 500e6, "1.5Gi": 3 << 29, "1KiB": 1024, "500000": 500e3,
		"1,5GiB": -1, "0.5": -1, "-1": -1, "2 pages": -1, "16EiB": -1, "512": -1, "1024": -1,
	} {
		if got, err := new(options).stateLimit(text); (err != nil) != (want < 0) || err == nil && got != want {
			t.Errorf("%q gives %d and %v", text, got, err)
		}
	}

	// The default sets aside 200 MB, or half of the memory if that is less, and divides the rest by 2.5.
	for memory, want := range map[uint64]int64{0: 0, 100e6: 20e6, 400e6: 80e6, 4200e6: 1600e6} {
		if got := limitFor(memory); got != want {
			t.Errorf("with %d bytes of memory, the limit is %d, want %d", memory, got, want)
		}
	}
}

// TestMemorySetting checks that memory determines the budget for requests and the default of state-limit.
//
// The budget is 85% of the memory. The state limit is what remains after 200 MB, divided by 2.5.
func TestMemorySetting(t *testing.T) {
	var o options
	all := o.settings()
	all.named("memory").fallback = "700MB"
	for _, s := range all {
		if s.fallback == "" {
			continue
		}
		if err := s.set(s.fallback); err != nil {
			t.Fatal(err)
		}
	}
	if budget := newBudget(o.memory).Memory; budget != 595e6 || o.cluster.StateLimit != 200e6 {
		t.Errorf("700 MB give a budget of %d bytes and a state limit of %d, want 595 MB and 200 MB", budget, o.cluster.StateLimit)
	}
	if all.named("memory").remember {
		t.Error("memory is saved in the data directory, where an older release would not know it")
	}

	// The setting must be a size of at least 64 MiB that fits into an int64.
	for _, text := range []string{"0", "512", "63MiB", "1,5GiB", "-1GiB", "9EiB", "half"} {
		if got, err := memorySize(text); err == nil {
			t.Errorf("%q gives %d bytes, want an error", text, got)
		}
	}
}
