package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

type poetry struct{ pythonPackage }

func poetryHome() home {
	return home{
		open: func(t target) manager { return poetry{pythonPackage{t}} },
		isSecret: func(variable string, _ func(string) string) bool {
			return matches(`^POETRY_(PYPI_TOKEN|HTTP_BASIC)_\w+$`, variable)
		},
	}
}

func (p poetry) traits() traits {
	t := p.pythonPackage.traits()
	t.indexSettings = "repositories.NAME.url in poetry.toml or POETRY_REPOSITORIES_NAME_URL"
	t.loginPlace = "under a name of its own"
	return t
}

// poetryDefaultRepository is Poetry's name for the repository that it uses without any setting.
const poetryDefaultRepository = "pypi"

// poetryUnanswered is what Poetry logs about an index that it cannot search, before it reports success without a result.
const poetryUnanswered = `Authorization error accessing|Unable to retrieve package listing`

// poetryAbsent is what Poetry says after a search without a result. Older versions say nothing.
const poetryAbsent = "No matching packages"

func poetryTokenVariable(repository string) string {
	return "POETRY_PYPI_TOKEN_" + inVariable(cmp.Or(repository, poetryDefaultRepository))
}

func (p poetry) check(ctx context.Context, to *index) error {
	name := regexp.QuoteMeta(inVariable(cmp.Or(to.name, poetryDefaultRepository)))
	if p.mayUseKeyring(ctx) || p.mayHaveCredentials(credentialSources{
		variables: `^POETRY_(CONFIG_DIR|(PYPI_TOKEN|HTTP_BASIC|CERTIFICATES)_` + name + `\w*)=.|^POETRY_.*` + urlWithUser,
		settings:  `pypi-token|http-basic|client-cert|` + urlWithUser,
		files:     p.settingsFiles(),
	}) {
		return nil
	}
	return noCredentials("poetry has no credentials to upload %s to %s; set %s, to any text if that index needs none, "+
		"or POETRY_KEYRING_ENABLED=true if a keyring has them", p.Name, to, poetryTokenVariable(to.name))
}

// settingsFiles returns the files in which Poetry may keep credentials.
func (p poetry) settingsFiles() []string {
	files := p.userFiles("pypoetry/auth.toml", "pypoetry/config.toml")
	if dir := p.getenv("POETRY_CONFIG_DIR"); dir != "" {
		files = []string{filepath.Join(dir, "auth.toml"), filepath.Join(dir, "config.toml")}
	}
	return append(files, p.path(path.Join(p.Dir, "poetry.toml")))
}

// mayUseKeyring reports whether the credentials may be in a keyring, into which tesd cannot look. Poetry enables the keyring
// by default, but a CI job rarely has one.
func (p poetry) mayUseKeyring(ctx context.Context) bool {
	if enabled := p.getenv("POETRY_KEYRING_ENABLED"); enabled == "false" || enabled == "" && p.getenv("CI") != "" {
		return false
	}
	settings, _ := p.sharedQuery(ctx, command{dir: p.Dir, args: []string{"poetry", "config", "--list", "--no-ansi"}}) // packing reports an error
	return !strings.Contains(settings, "keyring.enabled = false")
}

// exists reuses the offer of the default index, where both questions are the same search. Only the
// page of a source also shows the yanked versions.
func (p poetry) exists(ctx context.Context, offer func() (workspace.Offer, error)) (bool, error) {
	if _, address, _ := p.source(ctx); address != "" { // if source fails, so does offer
		offer = func() (workspace.Offer, error) { return p.list(ctx, true) }
	}
	offered, err := offer()
	return slices.ContainsFunc(offered.Versions, p.isVersion), err
}

// source returns the source that has the name of the repository, or nothing for the default index.
// Poetry keeps the two addresses apart.
func (p poetry) source(ctx context.Context) (name, address string, err error) {
	x, err := p.index(ctx)
	if err != nil || x.name == "" {
		return "", "", err
	}
	for _, source := range p.Manifest.All("tool", "poetry", "source") {
		if source.Str("name") == x.name {
			p.notePath(source.Str("url"))
			return x.name, source.Str("url"), nil
		}
	}
	return "", "", fmt.Errorf("%w; add a source named %q to pyproject.toml", ErrNoIndex, x.name)
}

// emptyProject creates a folder for a look-up, with more lines for the table [tool.poetry]. In the
// real project, Poetry would ask all sources and its default index, which must not learn the name
// of a private package. The caller removes the folder.
func (p poetry) emptyProject(ctx context.Context, lines string) (string, error) {
	name, address, err := p.source(ctx)
	if err != nil {
		return "", err
	}
	project := "[tool.poetry]\npackage-mode = false\n" + lines
	if name != "" {
		project += fmt.Sprintf("source = [{name = %q, url = %q, priority = 'primary'}]\n", name, address)
	}
	localSettings, _ := os.ReadFile(p.path(path.Join(p.Dir, "poetry.toml"))) // most projects have none
	return temporaryFolder(map[string]string{"pyproject.toml": project, "poetry.toml": string(localSettings)})
}

func (p poetry) offer(ctx context.Context) (workspace.Offer, error) { return p.list(ctx, false) }

// list prefers the page of the project, because Poetry's search misses some names in some indexes.
func (p poetry) list(ctx context.Context, withYanked bool) (workspace.Offer, error) {
	archives, pageErr := p.listSource(ctx)
	if pageErr != nil {
		offer, err := p.search(ctx)
		if offer.IsAbsent() { // an empty search does not outweigh an outage or a page for signing in
			err = cmp.Or(p.explainPage(pageErr), err)
		}
		return offer, err
	}
	var versions []string
	for _, a := range archives {
		if withYanked || !a.isYanked {
			versions = append(versions, versionOfArchive(p.Name, a.name))
		}
	}
	return workspace.Offer{Versions: distinct(versions), Latest: highestFinal(version.PEP440{}, versions)}, nil
}

// explainPage returns an error if the failure to read a page leaves open whether the project exists.
func (p poetry) explainPage(err error) error {
	switch {
	case errors.Is(err, errOutage):
		return err
	case !errors.Is(err, errOtherPage):
		return nil
	case p.mayHaveCredentials(credentialSources{variables: `^$`, settings: `http-basic|client-cert`, files: p.settingsFiles()}):
		return fmt.Errorf("%w; Poetry does not find %s, but may lack the right login", ErrNoIndex, p.Name)
	}
	return fmt.Errorf("%w\nTo log in for reading, set POETRY_HTTP_BASIC_NAME_USERNAME and POETRY_HTTP_BASIC_NAME_PASSWORD, "+
		"where NAME is the name of the source, in capitals", err)
}

// listSource reads the page of the project in its source. That fails for the default index, and
// with a login that only Poetry can read.
func (p poetry) listSource(ctx context.Context) ([]storedArchive, error) {
	name, address, err := p.source(ctx)
	if err != nil || address == "" {
		return nil, cmp.Or(err, ErrNoIndex)
	}
	return pythonReader{address, p.loginIn("POETRY_HTTP_BASIC_", name)}.list(ctx, p.Name)
}

// search asks Poetry, which may only name the latest version and that of the artifact.
func (p poetry) search(ctx context.Context) (workspace.Offer, error) {
	dir, err := p.emptyProject(ctx, "")
	if err != nil {
		return workspace.Offer{}, err
	}
	defer os.RemoveAll(dir)
	// A source of the project is searched by name. The default index shows a pre-release only for an exact requirement.
	args := []string{"poetry", "search", "--directory", dir, "--no-cache", "--no-ansi", p.Name, pypi.CanonPackageName(p.Name), p.Name + "==" + p.Version}
	anyAge := []string{"POETRY_SOLVER_MIN_RELEASE_AGE=0"} // that setting hides young versions
	table, err := p.query(ctx, command{dir: p.Dir, args: args, env: anyAge, withStderr: true})
	var versions []string
	for line := range strings.Lines(table) {
		row := strings.Fields(line) // name, version, source and description
		if len(row) >= 2 && pypi.CanonPackageName(row[0]) == pypi.CanonPackageName(p.Name) {
			versions = append(versions, row[1])
		}
	}
	if versions != nil {
		return workspace.Offer{Versions: distinct(versions), Latest: highestFinal(version.PEP440{}, versions), IsPartial: true}, nil
	}
	if err == nil && regexp.MustCompile(poetryUnanswered).MatchString(table) {
		return workspace.Offer{}, fmt.Errorf("%w; the source of %s wants other credentials for reading, or has no list of its projects", ErrNoIndex, p.Name)
	}
	if err == nil && table != "" && !strings.Contains(table, poetryAbsent) {
		err = fmt.Errorf("poetry has printed %.200q, which is not a list of versions", p.printable(table))
	}
	return workspace.Offer{}, err
}

func (p poetry) pack(ctx context.Context, a *artifact, o packing) error {
	return p.build(ctx, o, "poetry", "build", "--output", a.folder)
}

// upload links the files into a folder of their own, because Poetry uploads a whole folder.
func (p poetry) upload(ctx context.Context, files []string, o Options) error {
	x, err := p.index(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(files[0]), "upload-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for _, file := range files {
		if err := os.Link(file, filepath.Join(dir, filepath.Base(file))); err != nil {
			return err
		}
	}
	args := append([]string{"poetry", "publish", "--no-interaction", "--dist-dir", dir}, flag("repository", x.name)...)
	return asDuplicate(p.runUpload(ctx, o, command{dir: p.Dir, args: args}), pythonDuplicate)
}

// stored reads the page of the project itself. "poetry lock" could name the digests too, but it
// runs the build code of a source archive, which may be a stranger's.
func (p poetry) stored(ctx context.Context) ([]storedArchive, error) {
	name, address, err := p.source(ctx)
	if err == nil && address == "" {
		address, err = p.defaultSource(ctx)
	}
	if err != nil {
		return nil, err
	}
	archives, err := pythonReader{address, p.loginIn("POETRY_HTTP_BASIC_", name)}.list(ctx, p.Name)
	if err != nil && name != "" {
		err = fmt.Errorf("%w; if it needs a login, set %s", err, phrase.AllOf(loginVariables("POETRY_HTTP_BASIC_", name)))
	}
	return archives, err
}

// defaultSource returns the address of Poetry's default index. Poetry names it only in its log:
//
//	[urllib3:urllib3.connectionpool] Starting new HTTPS connection (1): index.example:443
func (p poetry) defaultSource(ctx context.Context) (string, error) {
	dir, err := p.emptyProject(ctx, "")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	args := []string{"poetry", "search", "-vvv", "--directory", dir, "--no-cache", "--no-ansi", p.Name + "==" + p.Version}
	log, err := p.query(ctx, command{dir: p.Dir, args: args, withStderr: true})
	if match := regexp.MustCompile(`Starting new HTTPS connection \(1\): (\S+)`).FindStringSubmatch(log); match != nil {
		return "https://" + match[1] + "/simple/", nil
	}
	return "", cmp.Or(err, errors.New("poetry has not named its default index"))
}

func (p poetry) secretVariable(_ context.Context, to index) (string, error) {
	name := cmp.Or(to.name, poetryDefaultRepository)
	return p.firstSet(poetryTokenVariable(name), "POETRY_HTTP_BASIC_"+inVariable(name)+"_PASSWORD"), nil
}

// login leaves out the sources of a public package, which its look-up does not ask.
func (p poetry) login(_ context.Context, x index) Login {
	l := Login{TokenVariable: poetryTokenVariable(x.name)}
	for _, source := range p.Manifest.All("tool", "poetry", "source") {
		if !x.public && source.Str("url") != "" {
			l.ReadVariables = append(l.ReadVariables, loginVariables("POETRY_HTTP_BASIC_", source.Str("name"))...)
		}
	}
	return l
}

// guardLogin returns nil, because Poetry keeps each login under the name of its repository.
func (poetry) guardLogin(context.Context, index) error { return nil }
