package upload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/text/phrase"
)

// index returns the repository that a variable names, such as in-house for
// POETRY_REPOSITORIES_IN_HOUSE_URL. Poetry has no other setting that selects one, so without such a
// variable, tesd infers the only repository that could receive uploads.
func (p poetry) index(ctx context.Context) (index, error) {
	chosen := make(map[string]string)
	for _, pair := range p.environ {
		if match := regexp.MustCompile(`^POETRY_REPOSITORIES_(\w+)_URL=(.+)`).FindStringSubmatch(pair); match != nil {
			chosen[strings.ReplaceAll(strings.ToLower(match[1]), "_", "-")] = match[2]
		}
	}
	if len(chosen) > 0 {
		return p.onlyRepository(chosen)
	}
	inferred, settingsErr := p.inferredRepositories(ctx)
	x, err := p.onlyRepository(inferred)
	mayBePublic := x.public || strings.EqualFold(x.name, pythonPublicIndex) // tesd knows no address of the public index
	if err = cmp.Or(settingsErr, err); err != nil || !mayBePublic {
		return p.doubtInferred(x, "POETRY_REPOSITORIES_NAME_URL"), err
	}
	if err := p.checkReadable("POETRY_REPOSITORIES_NAME_URL", p.settingsFiles()...); err != nil {
		return index{}, err
	}
	if source, ok := p.onlyUsableSource(ctx); ok && x.public {
		return source, nil
	}
	return p.skipSources(ctx, x)
}

// onlyRepository returns the only one of some addresses by name, or the public index if there are none.
func (p poetry) onlyRepository(addresses map[string]string) (index, error) {
	if len(addresses) > 1 {
		return index{}, fmt.Errorf("the settings of Poetry have the repositories %s. %s. Otherwise give %s an upload command in tesd.yaml",
			phrase.List(slices.Sorted(maps.Keys(addresses))), adviseVariable("POETRY_REPOSITORIES_NAME_URL for only that one"), p.Name)
	}
	for name, address := range addresses {
		return pythonIndex(name, address), nil
	}
	return pythonIndex("", ""), nil
}

// inferredRepositories returns the addresses of the repositories of the user and of the project, by
// name. Poetry can also upload to a source of the project. But most sources are only for downloads,
// so one counts only if it has a token for uploads. "poetry config --list" prints a repository as:
//
//	repositories.in-house.url = "https://example.com/upload"
func (p poetry) inferredRepositories(ctx context.Context) (map[string]string, error) {
	addresses := make(map[string]string)
	for _, source := range p.Manifest.All("tool", "poetry", "source") {
		if source.Str("url") != "" && p.hasToken(source.Str("name")) {
			addresses[source.Str("name")] = source.Str("url")
		}
	}
	// Within the project, Poetry would list every source as a repository.
	settings, err := p.sharedQuery(ctx, command{dir: p.Dir, args: []string{"poetry", "config", "--list", "--no-ansi", "--directory", os.TempDir()}})
	for _, match := range regexp.MustCompile(`(?m)^repositories\.(.+)\.url = "(.*)"`).FindAllStringSubmatch(settings, -1) {
		addresses[match[1]] = match[2]
	}
	for _, repository := range p.settings(p.Dir, "poetry.toml").All("repositories") {
		addresses[repository.Key.Text] = repository.Str("url")
	}
	return addresses, err
}

// hasToken reports whether a variable or a file has a token for uploads under the name of a repository.
func (p poetry) hasToken(name string) bool {
	isInFile := func(file string) bool { return readSettings(file, "auth.toml").Str("pypi-token", name) != "" }
	return p.getenv(poetryTokenVariable(name)) != "" || slices.ContainsFunc(p.settingsFiles(), isInFile)
}

// hasLogin reports whether a variable or a file has a user name or a password under the name of a repository.
func (p poetry) hasLogin(name string) bool {
	variable := "POETRY_HTTP_BASIC_" + inVariable(name)
	isInFile := func(file string) bool { return readSettings(file, "auth.toml").Get("http-basic", name) != nil }
	return p.getenv(variable+"_USERNAME")+p.getenv(variable+"_PASSWORD") != "" || slices.ContainsFunc(p.settingsFiles(), isInFile)
}

// onlyUsableSource returns the only source of a project if Poetry has a login for it, and no credentials for the public index.
// An upload can then succeed nowhere else.
func (p poetry) onlyUsableSource(ctx context.Context) (index, bool) {
	sources := slices.DeleteFunc(slices.Clone(p.Manifest.All("tool", "poetry", "source")), func(v *manifest.Value) bool { return v.Str("url") == "" })
	if len(sources) != 1 || !p.hasLogin(sources[0].Str("name")) {
		return index{}, false
	}
	if p.hasToken(poetryDefaultRepository) || p.hasLogin(poetryDefaultRepository) || p.mayUseKeyring(ctx) {
		return index{}, false
	}
	x := pythonIndex(sources[0].Str("name"), sources[0].Str("url"))
	x.doubt = fmt.Sprintf("%s goes to its source %s, because Poetry has credentials for no other index. "+
		"If that is right, set repositories.%s.url in its poetry.toml", p.Name, x, x.name)
	return x, true
}

// skipSources returns the public index, with a description that names the sources which tesd has passed over.
//
// A source with a password may be the home of a private package, so tesd refuses to choose. A token for the public index
// proves nothing, because it may be meant for another package. The advice names a file instead of POETRY_REPOSITORIES_NAME_URL,
// which would redirect every package of the job.
func (p poetry) skipSources(ctx context.Context, public index) (index, error) {
	var skipped []string
	for _, source := range p.Manifest.All("tool", "poetry", "source") {
		name, address := source.Str("name"), source.Str("url")
		if address == "" || name == public.name {
			continue
		}
		if p.mayHavePassword(ctx, name, address) {
			return public, noCredentials("%s may be private, because Poetry may have credentials for its source %s. "+
				"To upload it there, set repositories.%[2]s.url in its poetry.toml to the address for uploads. "+
				`To make it public on %s, give it the upload command "poetry publish --build" in tesd.yaml`, p.Name, name, pythonPublicIndex)
		}
		skipped = append(skipped, name)
	}
	if skipped != nil {
		public.description = fmt.Sprintf("%s (sources without a token for uploads: %s)", public, phrase.List(skipped))
	}
	return public, nil
}

// mayHavePassword returns false only if tesd can see that Poetry has no credentials for a source.
func (p poetry) mayHavePassword(ctx context.Context, name, address string) bool {
	return regexp.MustCompile(urlWithUser).MatchString(address) || p.mayUseKeyring(ctx) || p.mayHaveCredentials(credentialSources{
		variables: `^POETRY_(HTTP_BASIC|CERTIFICATES)_` + regexp.QuoteMeta(inVariable(name)) + `_\w+=.`,
		settings:  `http-basic|client-cert`,
		files:     p.settingsFiles(),
	})
}
