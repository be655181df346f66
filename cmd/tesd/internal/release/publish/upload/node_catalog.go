package upload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// errOtherPrereleases means that a registry has the package, but neither the version of the
// artifact nor one through which the package manager could list the others.
var errOtherPrereleases = errors.New("the index has only pre-releases, which the package manager cannot list")

// A nodeView is what the package managers print about a version:
//
//	{"versions": ["1.1.0", "1.2.0"], "dist-tags": {"latest": "1.2.0"}}
type nodeView struct {
	Version  string                             // only Bun prints it
	Versions textList                           // of the whole package
	Tags     map[string]string                  `json:"dist-tags"`
	Dist     struct{ Integrity, Shasum string } // the digests of the archive

	Repository any // an address, or an object that has it as "url"
}

// A textList is a list in JSON. Up to version 10.7, npm prints a single item without brackets.
type textList []string

func (l *textList) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		data = []byte("[" + string(data) + "]")
	}
	return json.Unmarshal(data, (*[]string)(l))
}

// offerFields returns the fields of a view from which [nodeView.offer] is made.
func offerFields() []string { return []string{"versions", "dist-tags", "repository"} }

// offer lists the versions of the package. The package managers describe a package only through
// one of its versions, so one without the dist-tag "latest" takes a second question.
func (p nodePackage) offer(ctx context.Context) (workspace.Offer, error) {
	found, err := p.readView(p.client.view(ctx, LatestTag, offerFields()...))
	latest := found.latest()
	if errors.Is(err, errOtherPrereleases) {
		found, err = p.readView(p.client.view(ctx, p.anyVersion(), offerFields()...))
	}
	if errors.Is(err, errOtherPrereleases) {
		return workspace.Offer{IsPartial: true}, nil
	}
	return found.offer(latest), err
}

// anyVersion returns the widest range. A range accepts only the pre-releases of the final versions
// that it mentions.
func (p nodePackage) anyVersion() string {
	final, _, _ := strings.Cut(p.listedVersion(), "-")
	return ">=0.0.0-0 || >=" + final + "-0"
}

// latest returns the version in a view of the dist-tag "latest". Bun 1.3 prints no dist-tags.
func (v nodeView) latest() string { return cmp.Or(v.Tags[LatestTag], v.Version) }

func (v nodeView) offer(latest string) workspace.Offer {
	if object, ok := v.Repository.(map[string]any); ok {
		v.Repository = object["url"]
	}
	repository, _ := v.Repository.(string)
	latest = cmp.Or(latest, highestFinal(version.SemVer{}, v.Versions))
	return workspace.Offer{Versions: v.Versions, Latest: latest, Repository: repository}
}

// readView decodes the result of [nodeManager.view]. It is empty if the registry lacks the package.
func (p nodePackage) readView(output string, err error) (nodeView, error) {
	switch {
	case failedWith(err, nodeOtherVersions), err == nil && output == "": // npm can print nothing
		return nodeView{}, errOtherPrereleases
	case failedWith(err, nodeAbsent):
		return nodeView{}, nil
	case err != nil:
		return nodeView{}, err
	}
	// npm prints a list if several versions match, and a bare value if it finds only one field.
	// Yarn can print a warning first.
	lastLine := output[strings.LastIndexByte(output, '\n')+1:]
	for _, list := range []string{output, "[" + output + "]", `[{"versions":` + output + "}]", "[" + lastLine + "]"} {
		var views []nodeView
		if json.Unmarshal([]byte(list), &views) == nil && len(views) > 0 && views[0].Versions != nil {
			return views[0], nil
		}
	}
	return nodeView{}, fmt.Errorf("%s has printed %.200q, which is not a list of versions", p.tool(), p.printable(output))
}

// stored returns the archive of the version. The package manager names its digest, which is enough
// for most reruns. Only npm can download it.
func (p nodePackage) stored(ctx context.Context) ([]storedArchive, error) {
	found, err := p.readView(p.client.view(ctx, p.listedVersion(), "versions", "dist"))
	download := func(ctx context.Context, dir string) (string, error) {
		return p.download(ctx, dir, "pack", p.spec(), "--ignore-scripts", "--prefer-online")
	}
	return []storedArchive{{digest: cmp.Or(found.Dist.Integrity, found.Dist.Shasum), download: download}}, err
}

// download runs a command of npm that writes an archive from the index of the upload into the empty
// folder dir. The command line lacks a login in the address, which every user could see there.
func (p nodePackage) download(ctx context.Context, dir string, args ...string) (string, error) {
	x, err := p.client.index(ctx)
	if err != nil {
		return "", err
	}
	args = slices.Concat([]string{"npm"}, args, p.registryFlags(index{address: withoutLogin(x.address)}))
	args = append(args, "--force", "--prefix="+p.path(p.client.settingsDir()))
	env := []string{"npm_config_min_release_age=0", "npm_config_pack_destination=" + dir}
	if _, err := p.query(ctx, withShortRetries(command{dir: dir, args: args, env: env})); err != nil {
		return "", err
	}
	files, err := os.ReadDir(dir)
	if len(files) != 1 {
		return "", cmp.Or(err, errors.New("npm has written no archive"))
	}
	return filepath.Join(dir, files[0].Name()), nil
}

// exists allows for the padding with which Yarn uploads a version.
func (p nodePackage) exists(_ context.Context, offer func() (workspace.Offer, error)) (bool, error) {
	isOurs := func(v string) bool { return version.WithoutPadding(version.WithoutBuild(v)) == p.listedVersion() }
	offered, err := offer()
	return slices.ContainsFunc(offered.Versions, isOurs), err
}
