package workspace_test

import (
	"strings"
	"testing"
)

// TestSources checks which requirements of oak have a source that never reaches its users.
func TestSources(t *testing.T) {
	const (
		project   = "[project]\nname = 'oak'\nversion = '1.0.0'\n"
		needsTwig = project + "dependencies = ['Twig_Lib>=1']\n"
		fromGit   = "[tool.uv.sources]\ntwig-lib = {git = 'https://forge.example/twig'}\n"
		poetry    = "[tool.poetry.dependencies]\ntwig-lib = {git = 'https://forge.example/twig'}\n"
		uvRoot    = "[tool.uv.workspace]\nmembers = ['oak', 'twig']\n"
		pyTwig    = "[project]\nname = 'twig-lib'\nversion = '1.0.0'\n"
		crate     = "[package]\nname = 'oak'\nversion = '1.0.0'\n"
		gitCrate  = "twig = {git = 'https://forge.example/twig', version = '1'}\n"
		pathCrate = "[dependencies]\ntwig = {path = '../twig', version = '1'}\n"
	)
	type files = map[string]string
	python := func(text string) files { return files{"pyproject.toml": text} }
	uvSource := func(source string) files { return python(needsTwig + "[tool.uv.sources]\ntwig-lib = " + source) }
	cargo := func(text string) files { return files{"Cargo.toml": crate + text} }
	npm := func(fields string) files {
		return files{"package.json": `{"name": "oak", "version": "1.0.0", ` + fields + "}"}
	}
	for name, c := range map[string]struct {
		files files
		want  string // the name and the key of each source
	}{
		"uv with git":                 {python(needsTwig + fromGit), "twig-lib git"},
		"uv with a URL":               {uvSource("{url = 'https://forge.example/twig.whl'}"), "twig-lib url"},
		"uv with a wheel":             {uvSource("{path = 'vendor/twig.whl'}"), "twig-lib path"},
		"uv with markers":             {uvSource("[{index = 'a', marker = 'x'}, {git = 'b', marker = 'y'}]"), "twig-lib git"},
		"uv with an index":            {uvSource("{index = 'house'}"), ""},
		"uv only for a group":         {uvSource("{git = 'b', group = 'dev'}"), ""},
		"uv for an extra":             {python(project + "optional-dependencies.all = ['twig-lib']\n" + fromGit), "twig-lib git"},
		"uv for development":          {python(project + "[dependency-groups]\ndev = ['twig-lib']\n" + fromGit), ""},
		"uv for the build":            {python(project + "[build-system]\nrequires = ['twig-lib']\n" + fromGit), ""},
		"uv in the root":              {files{"pyproject.toml": uvRoot + fromGit, "oak/pyproject.toml": needsTwig}, "twig-lib git"},
		"a URL that is packed":        {python(project + "dependencies = ['twig-lib @ git+https://forge.example/twig']\n"), ""},
		"uv with a workspace outside": {uvSource("{workspace = '../lib'}"), "twig-lib workspace"},
		"uv with a workspace inside": {files{
			"pyproject.toml":     uvRoot + "[tool.uv.sources]\ntwig-lib = {workspace = '.'}",
			"oak/pyproject.toml": needsTwig, "twig/pyproject.toml": pyTwig,
		}, ""},
		"uv with a member's path": {files{
			"pyproject.toml":     uvRoot + "[tool.uv.sources]\ntwig-lib = {path = 'twig'}",
			"oak/pyproject.toml": needsTwig, "twig/pyproject.toml": pyTwig,
		}, ""},

		"Poetry beside [project]": {python(needsTwig + poetry), "twig-lib git"},
		"Poetry alone":            {python(project + poetry), ""},
		"Poetry for development":  {python(needsTwig + strings.Replace(poetry, "poetry.", "poetry.group.dev.", 1)), ""},

		"a crate from git":        {cargo("[dependencies]\n" + gitCrate), "twig git"},
		"a crate for one target":  {cargo("[target.'cfg(unix)'.build-dependencies]\n" + gitCrate), "twig git"},
		"an inherited crate":      {cargo("[dependencies]\ntwig.workspace = true\n[workspace.dependencies]\n" + gitCrate), "twig git"},
		"a renamed crate":         {cargo("[dependencies]\nold = {package = 'twig', git = 'a', version = '1'}"), "twig git"},
		"a crate outside":         {cargo(pathCrate), "twig path"},
		"a crate with a registry": {cargo("[dependencies]\ntwig = {git = 'a', version = '1', registry = 'house'}"), ""},
		"a crate for tests":       {cargo("[dev-dependencies]\n" + gitCrate), ""},
		"a crate that is a member": {files{
			"Cargo.toml": "workspace.members = ['oak', 'twig']", "oak/Cargo.toml": crate + pathCrate,
			"twig/Cargo.toml": "package = {name = 'twig', version = '1.0.0'}",
		}, "twig path member"},

		"npm with a catalog":  {npm(`"peerDependencies": {"twig": "catalog:"}`), "twig twig"},
		"npm with a path":     {npm(`"dependencies": {"twig": "file:../twig"}`), "twig twig"},
		"npm with git":        {npm(`"dependencies": {"twig": "git+https://forge.example/twig"}`), ""},
		"npm with a bundle":   {npm(`"dependencies": {"twig": "workspace:*"}, "bundleDependencies": ["twig"]`), ""},
		"npm for development": {npm(`"devDependencies": {"twig": "workspace:*"}`), ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := load(t, c.files)
			oak := w.Package("oak")

			var got []string
			for _, s := range w.Sources(oak, oak.Artifacts("1.0.0")[0]) {
				got = append(got, s.Name, s.At.Key.Text)
				if s.Member != nil {
					got = append(got, "member")
				}
			}

			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
