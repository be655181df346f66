package upload

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// tables returns the settings that uv reads for the package. An earlier table wins. UV_CONFIG_FILE
// replaces the files of the project and of the user, and UV_NO_CONFIG turns them off.
func (u uv) tables() []*manifest.Value {
	if file := u.getenv("UV_CONFIG_FILE"); file != "" {
		return []*manifest.Value{readSettings(resolvePath(u.path(u.Dir), file), "uv.toml")}
	}
	if u.ignoresFiles() {
		return nil
	}
	tables := []*manifest.Value{nearestUVSettings(u.projectDir())}
	for _, file := range u.userFiles("uv/uv.toml") {
		tables = append(tables, readSettings(file, "uv.toml"))
	}
	return tables
}

func (u uv) ignoresFiles() bool {
	return slices.Contains([]string{"1", "true", "t", "yes", "y", "on"}, strings.ToLower(u.getenv("UV_NO_CONFIG")))
}

// projectDir returns the folder from which uv starts to look for settings. It ignores those of a
// member only in a workspace of its own, and not in one of Hatch, for example.
func (u uv) projectDir() string {
	isUVs := u.settings(u.Root, "pyproject.toml").Get("tool", "uv", "workspace") != nil
	if isUVs || uvSettingsIn(u.path(u.Dir)) == nil {
		return u.path(u.Root)
	}
	return u.path(u.Dir)
}

// nearestUVSettings returns the settings in a folder, or else those of the nearest folder above it that has some, as uv does.
func nearestUVSettings(dir string) *manifest.Value {
	if settings := uvSettingsIn(dir); settings != nil || dir == filepath.Dir(dir) {
		return settings
	}
	return nearestUVSettings(filepath.Dir(dir))
}

func uvSettingsIn(dir string) *manifest.Value {
	read := func(base string) *manifest.Value { return readSettings(filepath.Join(dir, base), base) }
	return cmp.Or(read("uv.toml"), read("pyproject.toml").Get("tool", "uv"))
}

// setting returns the value of a variable, or else that of a key in the files.
func (u uv) setting(variable, key string) string {
	return cmp.Or(u.getenv(variable), firstValue(u.tables(), key).Str())
}

func firstValue(tables []*manifest.Value, key string) (v *manifest.Value) {
	for _, table := range tables {
		v = cmp.Or(v, table.Get(key))
	}
	return v
}

// namedIndex returns the entry of [[tool.uv.index]] that receives uploads: the one in
// UV_PUBLISH_INDEX, or else one of the project's with a publish-url. It returns nil if the usual
// index receives them, for example because a variable or the workspace sets the address for
// uploads. An address in the user's files is only a default for all projects, so it does not
// compete with an entry.
func (u uv) namedIndex() (*manifest.Value, error) {
	takesUploads := func(entry *manifest.Value) bool { return entry.Str("publish-url") != "" }
	if wanted := u.getenv("UV_PUBLISH_INDEX"); wanted != "" {
		for _, table := range u.tables() {
			for _, entry := range table.All("index") {
				if entry.Str("name") == wanted && takesUploads(entry) {
					return entry, nil
				}
			}
		}
		return nil, fmt.Errorf("UV_PUBLISH_INDEX is %q, but uv has no index of that name with a publish-url for %s. "+
			"Add one to [[tool.uv.index]] or to your own uv.toml, or unset the variable", withoutPaths(wanted), u.Name)
	}
	project := uvSettingsIn(u.projectDir())
	if u.ignoresFiles() || cmp.Or(u.getenv("UV_PUBLISH_URL"), u.getenv("UV_CONFIG_FILE"), project.Str("publish-url")) != "" {
		return nil, nil
	}
	entries := make(map[index]*manifest.Value)
	var indexes []index
	for _, entry := range project.All("index") {
		if x := pythonIndex(entry.Str("name"), entry.Str("publish-url")); takesUploads(entry) {
			entries[x] = entry
			indexes = append(indexes, x)
		}
	}
	x, err := u.chooseIndex(indexes, u.usualIndex(), "UV_PUBLISH_INDEX to its name")
	return entries[x], err
}

// usualIndex returns the index to which uv uploads unless it is given the name of an entry.
func (u uv) usualIndex() index { return pythonIndex("", u.setting("UV_PUBLISH_URL", "publish-url")) }

// checkURL returns the address that lists the files of the usual index, or "". A check-url that
// stands beside another publish-url is for that index, and must not learn the name of this package.
func (u uv) checkURL() string {
	address, to := u.getenv("UV_PUBLISH_CHECK_URL"), u.usualIndex()
	for _, table := range u.tables() {
		beside := table.Str("publish-url")
		if beside == "" || to.isAt(beside) || sameServer(table.Str("check-url"), to.address) {
			address = cmp.Or(address, table.Str("check-url"))
		}
	}
	return address
}

// lookUpSettings returns a uv.toml that has only one index, and the settings that say how to reach
// it.
func (u uv) lookUpSettings(name, address string) string {
	var b strings.Builder
	keep := func(tables []*manifest.Value, keys ...string) {
		for _, key := range keys {
			if v := firstValue(tables, key); v != nil {
				fmt.Fprintf(&b, "%s = %s\n", key, inTOML(v))
			}
		}
	}
	keep(u.tables(), "keyring-provider", "allow-insecure-host", "native-tls", "system-certs")
	fmt.Fprintf(&b, "[[index]]\nname = %q\nurl = %q\ndefault = true\n", name, address)
	entry, _ := u.namedIndex() // [uv.lookUpIndex] has reported an error
	keep([]*manifest.Value{entry}, "authenticate", "ignore-error-codes")
	return b.String()
}

// inTOML returns the text of a string, a number, a boolean, or a list of those.
func inTOML(v *manifest.Value) string {
	if v.Kind == manifest.Array {
		var items []string
		for _, item := range v.All() {
			items = append(items, inTOML(item))
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	if matches(`^(\d+|true|false)$`, v.Text) {
		return v.Text
	}
	return strconv.Quote(v.Text)
}

// ownStatements leaves out the entries of [[tool.uv.index]], which may be for trials.
func (u uv) ownStatements(isCommitted func(file string) bool) []statement {
	return append(u.statementsIn(u.Dir, rankOfManifest, isCommitted), u.statementsIn(u.Root, rankOfWorkspace, isCommitted)...)
}

// statementsIn returns the top-level publish-url of the files in a folder.
func (u uv) statementsIn(dir string, rank int, isCommitted func(file string) bool) []statement {
	all := []statement{
		{index: u.settings(dir, "pyproject.toml").Str("tool", "uv", "publish-url"), file: path.Join(dir, "pyproject.toml"), field: "publish-url", rank: rank},
		{index: u.settings(dir, "uv.toml").Str("publish-url"), file: path.Join(dir, "uv.toml"), field: "publish-url", rank: rank},
	}
	return slices.DeleteFunc(all, func(s statement) bool { return !isCommitted(s.file) })
}
