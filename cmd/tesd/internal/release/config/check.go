package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A checker is a value that can tell whether it is valid.
type checker interface{ check() error }

func (f File) check() error { return workspace.File(f).Check() }
func (c Copy) check() error { return workspace.CopyRule(c).Check() }

// checkString applies the test that a "check" tag names. It returns the string in its canonical form.
func checkString(test, text string) (string, error) {
	var err error
	switch test {
	case "changelog":
		return cleanChangelog(text)
	case "commit":
		if !commitID.MatchString(text) {
			err = fmt.Errorf(`%q is not the id of a commit; "git rev-parse" prints it`, text)
		}
	case "entity":
		err = fsm.CheckEntityID(text)
	case "files":
		_, err = cleanPath(strings.TrimLeft(text, "!/"))
		err = cmp.Or(err, checkGlob(text))
	case "glob":
		err = checkGlob(text)
	case "heading":
		err = checkHeading(text)
	case "index":
		err = CheckIndex(text)
	case "line":
		err = checkSingleLine(text)
	case "message":
		err = checkCommitMessage(text)
	case "path":
		return cleanPath(text)
	case "preid":
		err = version.CheckPreid(text)
	case "refs":
		if err = checkGlob(text); strings.HasPrefix(text, "!") {
			err = fmt.Errorf("%q cannot be negated here; list the names that should match", text)
		}
	case "regexp":
		err = checkRegexp(text)
	case "registry":
		err = fsm.CheckRegistryID(text)
	case "scheme":
		_, err = version.ParseScheme(text)
	case "type":
		err = checkCommitType(text)
	case "url":
		return strings.TrimSuffix(strings.TrimSuffix(text, "/"), ".git"), checkURL(text)
	case "version":
		if !version.Plausible(text) {
			err = fmt.Errorf("%q is not a version such as 1.2.3", text)
		}
	}
	return text, err
}

var commitID = lazyregexp.New(`^[0-9a-f]{7,64}$`)

// index matches a name or a host, an address, and anything that starts with a variable.
var index = lazyregexp.New(`^([^/\s,"]+|[\w+]+://[^/\s]\S*|\$\S+)$`)

// CheckIndex returns an error unless a text can name a package index. The error does not repeat the
// text, which may contain a token.
func CheckIndex(text string) error {
	if !index.MatchString(text) {
		return errors.New("an index is public, a name, a host, or an address such as https://npm.example/house/")
	}
	return nil
}

func checkGlob(text string) error {
	if !doublestar.ValidatePattern(text) {
		return fmt.Errorf("%q is not a valid pattern; close each [ and {, or write \\ before it", text)
	}
	return nil
}

// checkRegexp returns an error unless a regular expression is valid both alone and as a part of a larger one.
func checkRegexp(text string) error {
	if _, err := regexp.Compile(text); err != nil {
		return fmt.Errorf("%w; write \\ before a character that stands for itself", err)
	}
	if _, err := regexp.Compile("(" + text + ")"); err != nil {
		return errors.New(`the pattern has no end; close \Q with \E`)
	}
	return nil
}

// commitType matches what can be the type in the title of a conventional commit, and the name for all other types.
var commitType = lazyregexp.New(`^([A-Za-z][\w-]*|\*)$`)

func checkCommitType(name string) error {
	if !commitType.MatchString(name) {
		return fmt.Errorf(`%q is not a commit type; write one word without a scope, such as docs, or "*"`, name)
	}
	return nil
}

// reservedLine matches the lines that tesd itself writes into a release commit and reads back: its trailers, and the items
// of its list of versions.
var reservedLine = lazyregexp.New(`(?m)^ *(Tesd-.*|- \S*[@{]\S*)\s*$`)

func checkCommitMessage(text string) error {
	subject, body, _ := strings.Cut(text, "\n")
	if strings.TrimSpace(subject) == "" {
		return errors.New("the first line is empty, but a commit needs a subject")
	}
	if line := reservedLine.FindString(body); line != "" {
		return fmt.Errorf("the line %q looks like one that tesd adds to the message and reads back; remove or reword it", strings.TrimSpace(line))
	}
	if err := checkPlaceholders(text, placeholdersOf("message")...); err != nil {
		return fmt.Errorf("the text %w", err)
	}
	return nil
}

func cleanPath(text string) (string, error) {
	name := path.Clean(text)
	if !filepath.IsLocal(name) {
		return name, fmt.Errorf("%q is outside the checkout; paths are relative to %s", text, FileName)
	}
	return name, nil
}

func cleanChangelog(text string) (string, error) {
	name, err := cleanPath(text)
	if err != nil {
		return name, err
	}
	if !workspace.IsDocument(name) {
		return name, errors.New("the changelog must be false, or a file in Markdown, reStructuredText or plain text")
	}
	if err := checkPlaceholders(name, placeholdersOf("changelog")...); err != nil {
		return name, fmt.Errorf("the path %w", err)
	}
	return name, nil
}

func checkSingleLine(text string) error {
	if strings.ContainsAny(text, "\r\n") {
		return errors.New("expected a single line")
	}
	return nil
}

func checkHeading(text string) error {
	if err := checkSingleLine(text); err != nil {
		return err
	}
	if err := checkPlaceholders(text, placeholdersOf("heading")...); err != nil {
		return fmt.Errorf("the text %w", err)
	}
	if !strings.Contains(text, "{version}") && !strings.Contains(text, "{tag}") {
		return errors.New("the heading needs {version} or {tag}")
	}
	return nil
}

// placeholdersOf returns the placeholders that the test with a name allows.
func placeholdersOf(test string) []string {
	switch test {
	case "changelog":
		return []string{"{dir}", "{version}"}
	case "heading":
		return []string{"{version}", "{tag}", "{date}"}
	case "message":
		return []string{"{versions}", "{version}"}
	}
	return nil
}

// checkPlaceholders returns an error, phrased as a predicate, if a text has a placeholder that is not among the known ones.
func checkPlaceholders(text string, known ...string) error {
	for _, found := range placeholder.FindAllString(text, -1) {
		if !slices.Contains(known, found) {
			return fmt.Errorf("has the unknown placeholder %s; use %s", found, phrase.AnyOf(known))
		}
	}
	return nil
}

// checkURL does not repeat the text in its errors, because the text may contain a password.
func checkURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case err != nil, u.Scheme != "https" && u.Scheme != "http", u.Host == "":
		return errors.New("expected a web address, such as https://git.example/acme/ui")
	case u.User != nil, u.RawQuery != "":
		return errors.New("this file holds no secrets; remove the credentials or the query from the address")
	}
	return nil
}
