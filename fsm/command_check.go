package fsm

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/internal/version"
)

// These constants limit requests and registries. All nodes must have the same limits, so a change
// needs a new feature level; see [MaxLevel].
const (
	MaxEntities   = 100_000   // MaxEntities limits the entities of a registry.
	MaxIDs        = 1_000_000 // MaxIDs limits a registry's ids, including deleted ones.
	MaxRegistries = 1_000     // MaxRegistries limits the registries of a cluster.
	MaxBatch      = 256       // MaxBatch limits the requests of a batch.
	MaxPlaces     = 10_000    // MaxPlaces limits the files of an entity.
	MaxFiles      = 64        // MaxFiles is the first release's limit, which MaxPlaces replaced.
	MaxText       = 4 << 10   // MaxText limits a text field, in bytes.
	MaxPattern    = 512       // MaxPattern limits a file's pattern, in bytes.
	MaxReason     = 1 << 10   // MaxReason limits a bump's reason, in bytes.
	MaxRef        = 256       // MaxRef limits a ref or a preid, in bytes.
	MaxEntityID   = 256       // MaxEntityID limits an entity's id, in bytes.
	MaxRegistryID = 64        // MaxRegistryID limits a registry's id, in bytes.
	MaxKey        = 255       // MaxKey limits an idempotency key, in bytes.
)

// Problem is a validation error that does not depend on the state.
type Problem struct {
	Path    string // Path locates the invalid field, as in "files[2].pattern".
	Message string
}

// checker collects problems.
type checker struct {
	problems   []Problem
	semverOnly bool // the feature level supports only SemVer
}

func (c *checker) add(path, format string, args ...any) {
	c.problems = append(c.problems, Problem{path, fmt.Sprintf(format, args...)})
}

// element adds the problems of one element of a list.
func (c *checker) element(list string, i int, problems []Problem) {
	for _, p := range problems {
		c.problems = append(c.problems, Problem{fmt.Sprintf("%s[%d].%s", list, i, p.Path), p.Message})
	}
}

func (c *checker) err(path string, err error) {
	if err != nil {
		c.problems = append(c.problems, Problem{path, err.Error()})
	}
}

func (c *checker) text(path, s string, limit int) {
	if len(s) > limit {
		c.add(path, "has %d bytes, the limit is %d", len(s), limit)
	} else if !utf8.ValidString(s) {
		c.add(path, "is not valid UTF-8")
	}
}

// name checks a required identifier, such as a commit.
func (c *checker) name(path, s string) {
	c.require(s != "", path, "is required")
	c.text(path, s, MaxRef)
}

// revision checks a revision that goes into a receipt whether or not the registry has it.
func (c *checker) revision(path string, n uint64) {
	if n > canonical.MaxInteger {
		c.add(path, "is above %d, the largest integer that a receipt can contain", uint64(canonical.MaxInteger))
	}
}

func (c *checker) require(ok bool, path, message string) {
	if !ok {
		c.problems = append(c.problems, Problem{path, message})
	}
}

// version checks a version whose scheme is not known yet. It accepts anything that some scheme might parse, or
// only SemVer if semverOnly is set. Either way, the message for a bad version comes from the SemVer parser.
func (c *checker) version(path, s string) {
	if _, err := ParseVersion(s); c.semverOnly || !version.Plausible(s) {
		c.err(path, err)
	}
	c.text(path, s, MaxText)
}

// from checks the optional [Bump.From].
func (c *checker) from(s string) {
	if s == "" {
		return
	}
	if _, isLine := version.ParseLine(s); !isLine && !version.Plausible(s) {
		c.add("from", "%s is neither a version such as 1.4.2 nor a line such as 1.4.x", quoteShort(s))
	}
	c.text("from", s, MaxText)
}

// preid checks an optional pre-release name, such as "rc". allowed is whether the scope of the bump takes one.
func (c *checker) preid(s string, allowed bool) {
	if s != "" && !allowed {
		c.add("preid", "applies only to premajor, preminor, prepatch and prerelease")
	} else if s != "" {
		c.err("preid", version.CheckPreid(s))
	}
	c.text("preid", s, MaxRef)
}

// checkList checks a list that must have 1 to limit elements.
func checkList[T any](c *checker, name string, list []T, limit int, check func(T, *checker)) {
	c.require(len(list) > 0, name, "is empty")
	if len(list) > limit {
		c.add(name, "has %d %s, the limit is %d", len(list), name, limit)
		return
	}
	for i := range list {
		element := checker{semverOnly: c.semverOnly}
		check(list[i], &element)
		c.element(name, i, element.problems)
	}
}

// CheckEntityID returns an error unless the id has 1 to 256 characters of A-Z a-z 0-9 @ : . _ ~ + - / and no
// part between slashes is empty, "." or "..".
func CheckEntityID(id string) error {
	if id == "" {
		return fmt.Errorf("an entity id is empty")
	}
	if len(id) > MaxEntityID {
		return fmt.Errorf("an entity id of %d characters, the limit is %d", len(id), MaxEntityID)
	}
	for i := 0; i < len(id); i++ {
		if !isAlnum(id[i]) && strings.IndexByte("@:._~+-/", id[i]) < 0 {
			return fmt.Errorf("entity id %s has a character outside A-Z a-z 0-9 @ : . _ ~ + - /", quoteShort(id))
		}
	}
	for part := range strings.SplitSeq(id, "/") {
		if part == "" || part == "." || part == ".." {
			return fmt.Errorf("entity id %s has an empty, \".\" or \"..\" part", quoteShort(id))
		}
	}
	return nil
}

// CheckRegistryID returns an error unless the id has 1 to 64 characters of A-Z a-z 0-9 . _ - and begins with a
// letter or digit.
func CheckRegistryID(id string) error {
	if id == "" {
		return fmt.Errorf("a registry id is empty")
	}
	if len(id) > MaxRegistryID {
		return fmt.Errorf("a registry id of %d characters, the limit is %d", len(id), MaxRegistryID)
	}
	for i := 0; i < len(id); i++ {
		if !isAlnum(id[i]) && (i == 0 || strings.IndexByte("._-", id[i]) < 0) {
			return fmt.Errorf("registry id %s is not letters, digits, and after the first character . _ -", quoteShort(id))
		}
	}
	return nil
}

// CheckKey returns an error unless the idempotency key has 1 to 255 printable ASCII characters.
func CheckKey(key string) error {
	if key == "" || len(key) > MaxKey {
		return fmt.Errorf("an idempotency key of %d characters, it must have 1 to %d", len(key), MaxKey)
	}
	for i := 0; i < len(key); i++ {
		if key[i] < ' ' || key[i] > '~' {
			return fmt.Errorf("idempotency key %s has a character that is not printable ASCII", quoteShort(key))
		}
	}
	return nil
}

func isAlnum(c byte) bool {
	isLetter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
	return isLetter || '0' <= c && c <= '9'
}

func quoteShort(s string) string { return version.Quote(s) }
