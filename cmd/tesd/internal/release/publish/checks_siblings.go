package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"golang.org/x/mod/modfile"
)

// checkSiblings returns an error if a new release of a Go module does not compile with the versions
// of its siblings that its users get, and these may differ from the ones in go.work.
func checkSiblings(ctx context.Context, repo *git.Repo, d *decision) error {
	if d.state != history.StateNew || d.project.Config.GoRequirements == config.Keep {
		return nil
	}
	var tooOld, broken strings.Builder
	var siblings []*plan.Base
	for _, r := range d.Releases {
		required := d.EarlierSiblings(r)
		if !mayLackCode(ctx, repo, required) {
			continue
		}
		output, err := compileModule(ctx, repo, d.project, r.Base.Package, required)
		if err == nil {
			continue
		}
		if _, hasRun := errors.AsType[*exec.ExitError](err); !hasRun || ctx.Err() != nil {
			return fmt.Errorf("cannot check that %s compiles for its users: %w\n"+
				`Install Go in this job, or skip the check with "go-requirements: keep" in %s`, r, err, config.FileName)
		}
		if _, err := compileModule(ctx, repo, d.project, r.Base.Package, nil); err != nil {
			fmt.Fprintf(&broken, "%s compiles neither in go.work nor with the siblings that it requires:\n%s", r, output)
			continue
		}
		fmt.Fprintf(&tooOld, "%s compiles in go.work, but not with the siblings that it requires:\n%s", r, output)
		for sibling, v := range required {
			fmt.Fprintf(&tooOld, "  it requires %s %s\n", sibling.ModulePath(), v)
			siblings = append(siblings, d.Bases.Of(sibling))
		}
	}
	var errs []error
	if tooOld.Len() > 0 {
		argument := cmp.Or(strings.Join(d.AdviseArguments(siblings), " or "), "SIBLING=VERSION")
		errs = append(errs, plan.Conflictf(`%sRelease the sibling first, with an argument such as %s. `+
			`Then run "go get" for its new version in the module that needs it, and commit the result.`+"\n"+
			`If the module requires the sibling's last release, "go-requirements: move" in %s lets one run release both.`, &tooOld, argument, config.FileName))
	}
	if broken.Len() > 0 {
		errs = append(errs, plan.Conflictf("%sRepair the code, or give this job what it lacks, such as a C library.\n"+
			`If no job can compile it, skip the check with "go-requirements: keep" in %s.`, &broken, config.FileName))
	}
	return errors.Join(errs...)
}

// mayLackCode reports whether any of the required versions may differ from HEAD.
func mayLackCode(ctx context.Context, repo *git.Repo, required map[*plan.Package]string) bool {
	for sibling, v := range required {
		if commit := taggedCommit(sibling, v); commit == "" || !repo.IsUnchangedSince(ctx, commit, sibling.Dir) {
			return true
		}
	}
	return false
}

// taggedCommit returns the commit of a version such as v1.2.0, or "".
func taggedCommit(p *plan.Package, v string) string {
	tag, _ := p.Tags.Find(p.Parse(strings.TrimPrefix(v, "v")))
	return tag.Commit
}

// compileModule compiles a module without go.work, and returns Go's output. It uses the required
// versions of some siblings, and takes the others from the checkout, in which it changes no file.
func compileModule(ctx context.Context, repo *git.Repo, pr *plan.Project, p *plan.Package, required map[*plan.Package]string) ([]byte, error) {
	scratch, err := os.MkdirTemp("", "tesd-go-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	goMod, err := goModWith(ctx, repo, pr, p, required, scratch)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(repo.Root, p.Dir)
	goSum, _ := os.ReadFile(filepath.Join(dir, "go.sum")) // -mod=mod adds whatever is missing
	name := filepath.Join(scratch, "go")
	if err := errors.Join(os.WriteFile(name+".mod", goMod, 0o600), os.WriteFile(name+".sum", goSum, 0o600)); err != nil {
		return nil, err
	}
	build := exec.CommandContext(ctx, "go", "build", "-mod=mod", "-modfile="+name+".mod", "-buildvcs=false", "-o", os.DevNull, "./...")
	build.Dir = dir
	build.Env = append(repo.Environ(), "GOWORK=off", "PWD="+dir)
	return build.CombinedOutput()
}

// goModWith returns the go.mod of p, with replace directives for its siblings. It copies the
// required versions from their tags into scratch, because the job may be unable to download them.
// Go downloads only those without a tag.
func goModWith(ctx context.Context, repo *git.Repo, pr *plan.Project, p *plan.Package, required map[*plan.Package]string, scratch string) ([]byte, error) {
	name := filepath.Join(repo.Root, p.Dir, "go.mod")
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	f, err := modfile.Parse(name, content, nil)
	if err != nil {
		return nil, err
	}
	for i, sibling := range pr.Packages {
		path, v := sibling.ModulePath(), required[sibling]
		if path == "" || sibling == p {
			continue
		}
		dir := filepath.Join(repo.Root, sibling.Dir)
		if v != "" {
			root := filepath.Join(scratch, fmt.Sprint(i))
			dir = filepath.Join(root, sibling.Dir)
			err = errors.Join(err, f.AddRequire(path, v), repo.Export(ctx, taggedCommit(sibling, v), sibling.Dir, root))
		}
		err = errors.Join(err, f.AddReplace(path, "", dir, "")) // this also removes the directives for single versions
		if _, missing := os.Stat(filepath.Join(dir, "go.mod")); missing != nil {
			err = errors.Join(err, f.DropReplace(path, ""))
		}
	}
	f.Cleanup()
	return modfile.Format(f.Syntax), err
}
