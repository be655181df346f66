package upload

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// yarn is Yarn 2 or later.
type yarn struct{ nodePackage }

func (yarn) tool() string { return "yarn" }

func (y yarn) check(ctx context.Context) error {
	if err := y.refuseOwnDirectory(); err != nil {
		return err
	}
	if version, err := y.sharedQuery(ctx, command{dir: y.Root, args: []string{"yarn", "--version"}}); err != nil {
		return err
	} else if strings.HasPrefix(version, "1.") {
		return fmt.Errorf(`the workspace of %s needs Yarn 2 or later, but yarn is version %s; run "corepack enable"`, y.Name, version)
	}
	if y.ownRegistry() != "" || y.hasIDToken() {
		return nil // "yarn npm whoami" can neither ask that registry nor use trusted publishing
	}
	args := append([]string{"yarn", "npm", "whoami", "--publish"}, flag("scope", strings.TrimPrefix(y.scope(), "@"))...)
	return y.checkLogin(ctx, args...)
}

// exists asks the registry for uploads. By itself, "yarn npm info" would ask the one for downloads.
func (y yarn) exists(ctx context.Context) (bool, error) {
	registry := y.ownRegistry()
	if registry == "" {
		var err error
		if registry, err = y.sharedQuery(ctx, command{dir: y.Root, args: []string{"yarn", "config", "get", "npmPublishRegistry"}}); err != nil {
			return false, err
		}
	}
	c := command{dir: y.Root, args: []string{"yarn", "npm", "info", y.spec(), "--json", "--fields", "versions"}}
	if strings.Contains(registry, "://") {
		c.env = []string{"YARN_NPM_REGISTRY_SERVER=" + registry}
	}
	return y.lookUp(ctx, c)
}

func (y yarn) pack(ctx context.Context, dir string, o packing) error {
	hooks := hookRunner{nodePackage: y.nodePackage, runScript: []string{"yarn", "run"}}
	if err := hooks.beforePacking(ctx, o, "prepublish"); err != nil {
		return err
	}
	return y.run(ctx, o.run, command{dir: y.Dir, args: []string{"yarn", "pack", "--out", filepath.Join(dir, archiveName(y.Artifact))}})
}

// upload packs again, with the hooks, because Yarn cannot upload an archive.
func (y yarn) upload(ctx context.Context, _ []string, o Options) error {
	return y.publishAsking(ctx, o, command{name: "yarn npm publish", dir: y.Dir, args: []string{"yarn", "npm", "publish"}})
}

// hasModernYarnLock reports whether the workspace has a lock file of Yarn 2 or later.
func (t target) hasModernYarnLock() bool {
	lock, _ := os.ReadFile(t.path(path.Join(t.Root, "yarn.lock")))
	return bytes.Contains(lock, []byte("\n__metadata:"))
}
