package upload_test

import (
	"strings"
	"testing"
)

// TestOneVariableForTwoHosts checks that no package manager gives the token in one variable to two
// hosts in a run. Package a goes to house, and b to mirror, unless a case says otherwise.
func TestOneVariableForTwoHosts(t *testing.T) {
	refusal := func(variable string) string {
		return "the uploads of a and b would send the token in " + variable + " to both house.example and mirror.example"
	}
	node := func(ofB, file, text string) files {
		return files{
			"package.json":   `{"private": true, "workspaces": ["a", "b"]}`,
			"a/package.json": `{"name": "a", "version": "1.0.0", "publishConfig": {"registry": "` + house + `"}}`,
			"b/package.json": `{"name": "b", "version": "1.0.0", "publishConfig": {"registry": "` + ofB + `"}}`,
			file:             text,
		}
	}
	const (
		projectB = "[project]\nname = 'b'\nversion = '1.0.0'\n"
		shared   = "//house.example/:_authToken=${T}\n//mirror.example/:_authToken=${T}\n"
		separate = "//house.example/:_authToken=${T}\n//mirror.example/:_authToken=${U}\n"
	)
	uv := func(settingsOfB string) files {
		return files{"a/pyproject.toml": pyproject, "a/uv.toml": "publish-url = '" + house + "'", "b/pyproject.toml": projectB, "b/uv.toml": settingsOfB}
	}
	poetry := func(nameOfB string) files {
		return files{
			"a/pyproject.toml": withPoetry, "a/poetry.toml": "repositories.own.url = '" + house + "'",
			"b/pyproject.toml": projectB + "[tool.poetry]", "b/poetry.toml": "repositories." + nameOfB + ".url = '" + mirror + "'",
		}
	}
	cargo := func(nameOfB string) files {
		return files{
			"a/Cargo.toml": cargoTOML + "publish = ['own']", "a/.cargo/config.toml": "registries.own.index = 'sparse+" + house + "'",
			"b/Cargo.toml":         "[package]\nname = 'b'\nversion = '1.0.0'\npublish = ['" + nameOfB + "']",
			"b/.cargo/config.toml": "registries." + nameOfB + ".index = 'sparse+" + mirror + "'",
		}
	}
	twoHosts := uv("publish-url = '" + mirror + "'")
	cases := map[string]checkoutCase{
		"npm":                     {files: node(mirror, ".npmrc", shared), wantRefusal: refusal("T")},
		"npm, in the user's file": {files: node(mirror, "~/.npmrc", shared), wantRefusal: refusal("T")},
		"npm with a password":     {files: node(mirror, ".npmrc", strings.ReplaceAll(shared, "_authToken", "_auth")), wantRefusal: refusal("T")},
		"npm with two variables":  {files: node(mirror, ".npmrc", separate)},
		"npm with one host":       {files: node(house+"other/", ".npmrc", shared)},
		"pnpm":                    {files: node(mirror, ".npmrc", shared), untracked: files{"pnpm-lock.yaml": ""}, wantRefusal: refusal("T")},

		"Bun":                    {files: node(mirror, "bun.lockb", ""), environ: []string{"NPM_CONFIG_TOKEN=t"}, wantRefusal: refusal("NPM_CONFIG_TOKEN")},
		"Bun, in .npmrc":         {files: node(mirror, "bun.lockb", ""), untracked: files{".npmrc": shared}, wantRefusal: refusal("T")},
		"Bun with two variables": {files: node(mirror, "bun.lockb", ""), untracked: files{".npmrc": separate}},

		"Yarn": {
			files: node(mirror, ".yarnrc.yml", ""), environ: []string{"YARN_NPM_AUTH_TOKEN=t"}, wantRefusal: refusal("YARN_NPM_AUTH_TOKEN"),
		},
		"Yarn, in its file": {files: node(mirror, ".yarnrc.yml", "npmAuthToken: ${T}"), wantRefusal: refusal("T")},
		"Yarn, spelled out": {
			files: node(mirror, ".yarnrc.yml", ""), environ: []string{`YARN_GENERAL="********"`}, wantRefusal: refusal("npmAuthToken"),
		},
		"Yarn with one variable for each host": {
			files:       node(mirror, ".yarnrc.yml", `npmRegistries: {//house.example: {npmAuthToken: "${T}"}, //mirror.example/: {npmAuthToken: "${T}"}}`),
			environ:     []string{`YARN_REGISTRIES={"//house.example": {}, "//mirror.example": {}}`},
			wantRefusal: refusal("T"),
		},
		"Yarn with unreadable logins": {
			files: node(mirror, ".yarnrc.yml", ""), environ: []string{"YARN_REGISTRIES=hello"}, wantRefusal: "cannot tell which token would be sent",
		},
		"Yarn with a login for one host": {
			files:   node(mirror, ".yarnrc.yml", ""),
			environ: []string{"YARN_NPM_AUTH_TOKEN=t", `YARN_REGISTRIES={"//mirror.example": {"npmAuthToken": "********"}}`},
		},

		"uv":                    {files: twoHosts, environ: []string{"UV_PUBLISH_TOKEN=t"}, wantRefusal: refusal("UV_PUBLISH_TOKEN")},
		"uv with a password":    {files: twoHosts, environ: []string{"UV_PUBLISH_PASSWORD=p"}, wantRefusal: refusal("UV_PUBLISH_PASSWORD")},
		"uv without a variable": {files: twoHosts},
		"uv with the public index": {
			files: uv(""), environ: []string{"UV_PUBLISH_TOKEN=t"}, wantRefusal: "to both PyPI and house.example",
		},

		"Poetry": {files: poetry("own"), environ: []string{"POETRY_PYPI_TOKEN_OWN=t"}, wantRefusal: refusal("POETRY_PYPI_TOKEN_OWN")},
		"Poetry with a password": {
			files: poetry("own"), environ: []string{"POETRY_HTTP_BASIC_OWN_PASSWORD=p"}, wantRefusal: refusal("POETRY_HTTP_BASIC_OWN_PASSWORD"),
		},
		"Poetry with two names": {files: poetry("lab"), environ: []string{"POETRY_PYPI_TOKEN_OWN=t", "POETRY_PYPI_TOKEN_LAB=t"}},

		"Cargo":                {files: cargo("own"), environ: []string{"CARGO_REGISTRIES_OWN_TOKEN=t"}, wantRefusal: refusal("CARGO_REGISTRIES_OWN_TOKEN")},
		"Cargo with two names": {files: cargo("lab"), environ: []string{"CARGO_REGISTRIES_OWN_TOKEN=t", "CARGO_REGISTRIES_LAB_TOKEN=t"}},
	}
	for name, c := range cases {
		c.flags = []string{"public", "house.example", "mirror.example"}
		c.environ = append(c.environ, "T=t", "U=u", "ANSWER=") // the manifests decide for pnpm and Bun
		cases[name] = c
	}
	runCases(t, nil, cases)
}

// TestFailedQuestionAboutLoginsIsNoSkip checks that the look-up of a needed member fails if Yarn
// cannot say which token it would send.
func TestFailedQuestionAboutLoginsIsNoSkip(t *testing.T) {
	useFakeManagers(t)
	b := checkoutCase{
		files: files{
			"package.json": `{"private": true, "workspaces": ["a", "b"]}`, ".yarnrc.yml": "",
			"a/package.json": publishing("registry", house),
			"b/package.json": `{"name": "b", "version": "1.0.0", "publishConfig": {"registry": "` + mirror + `"}}`,
		},
		environ: []string{"YARN_REGISTRIES=hello"},
	}.open(t, nil)
	b.open(packagesOf(b.checkout.Artifacts[:1]))

	_, err := b.offer(b.checkout.Artifacts[1])

	wantError(t, err, "cannot tell which token would be sent")
}
