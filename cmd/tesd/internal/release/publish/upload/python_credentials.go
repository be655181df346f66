package upload

import (
	"cmp"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/tesd/tesd/internal/text/textfile"
)

// credentialSources are the places in which uv or Poetry looks for credentials. Unlike the other
// package managers, neither has a command that says whether it has any.
type credentialSources struct {
	variables string   // matches NAME=VALUE for the variables that have credentials or lead to them
	settings  string   // matches the same in the files
	files     []string // of the checkout and of the user
}

// mayHaveCredentials returns false only if none of the sources mentions credentials, and the user
// has no netrc file.
func (c *Checkout) mayHaveCredentials(s credentialSources) bool {
	if slices.ContainsFunc(c.environ, regexp.MustCompile(`^NETRC=.|`+s.variables).MatchString) {
		return true
	}
	files := append([]string{filepath.Join(c.home(), ".netrc"), filepath.Join(c.home(), "_netrc")}, s.files...)
	mention := regexp.MustCompile(`\bpassword\b|` + s.settings)
	return slices.ContainsFunc(files, func(name string) bool {
		text, _ := textfile.Read(name) // most are missing
		return mention.Match(text)
	})
}

// userFiles returns the places of files in the folders in which programs keep their settings and
// data, the user's own first.
func (c *Checkout) userFiles(names ...string) (files []string) {
	for _, name := range names {
		files = append(files,
			filepath.Join(cmp.Or(c.getenv("XDG_CONFIG_HOME"), c.getenv("APPDATA"), filepath.Join(c.home(), ".config")), name),
			filepath.Join(cmp.Or(c.getenv("XDG_DATA_HOME"), filepath.Join(c.home(), ".local", "share")), name),
			filepath.Join(c.home(), "Library", "Application Support", name))
		for _, dir := range append(filepath.SplitList(cmp.Or(c.getenv("XDG_CONFIG_DIRS"), "/etc/xdg")), "/etc") {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}

// loginIn returns the login in variables such as UV_INDEX_HOUSE_USERNAME and its password, or nil.
func (c *Checkout) loginIn(prefix, index string) *url.Userinfo {
	variables := loginVariables(prefix, index)
	if c.firstSet(variables...) == "" {
		return nil
	}
	return url.UserPassword(c.getenv(variables[0]), c.getenv(variables[1]))
}

// loginVariables returns the variables for the user name and the password of an index.
func loginVariables(prefix, name string) []string {
	prefix += inVariable(regexp.MustCompile(`\W`).ReplaceAllString(name, "_"))
	return []string{prefix + "_USERNAME", prefix + "_PASSWORD"}
}
