package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"golang.org/x/sync/errgroup"
)

// DefaultJobs is how many packages are uploaded at a time, unless the user says otherwise.
const DefaultJobs = 4

// A Package is one version to upload.
type Package struct {
	ID, Version, Dir string
	Artifacts        []workspace.Artifact // what its package managers upload
	Script           string               // a shell command that replaces the package managers
	Needs            []string             // the IDs of its dependencies

	uploaders []Uploader // one for each artifact
}

func (p *Package) String() string { return p.ID + "@" + p.Version }

// Method says what uploads the package: its script or its package managers. It returns "" if nothing does.
func (p *Package) Method() string {
	var tools []string
	for _, u := range p.uploaders {
		tools = append(tools, u.Tool())
	}
	return cmp.Or(p.Script, strings.Join(tools, " and "))
}

// A Batch uploads the packages of one release in parallel.
type Batch struct {
	Packages []*Package // dependencies first

	checkout *Checkout
	jobs     int
	logf     func(format string, args ...any)
}

// NewBatch returns the batch for packages, which must be listed with dependencies first. It returns an error if a package
// manager is not installed. The batch reports its progress to logf, from several goroutines.
func (c *Checkout) NewBatch(packages []*Package, jobs int, logf func(format string, args ...any)) (*Batch, error) {
	for _, p := range packages {
		if p.Script != "" {
			continue
		}
		for _, a := range p.Artifacts {
			u, err := c.Uploader(a)
			if err != nil {
				return nil, err
			}
			p.uploaders = append(p.uploaders, u)
		}
	}
	return &Batch{packages, c, cmp.Or(jobs, DefaultJobs), logf}, nil
}

// Check returns an error if an upload is certain to fail.
func (b *Batch) Check(ctx context.Context) error {
	return b.eachUploader(ctx, func(ctx context.Context, _ int, u Uploader) error { return u.Check(ctx) })
}

// Existing returns the packages whose version is already in an index.
func (b *Batch) Existing(ctx context.Context) ([]*Package, error) {
	found := make([]*Package, len(b.Packages))
	err := b.eachUploader(ctx, func(ctx context.Context, i int, u Uploader) error {
		switch exists, err := u.Exists(ctx); {
		case errors.Is(err, ErrNoIndex):
			b.logf("cannot tell whether %s is already published: %v", b.Packages[i], err)
		case err != nil:
			return fmt.Errorf("asking the index for %s: %w", b.Packages[i], err)
		case exists:
			found[i] = b.Packages[i]
		}
		return nil
	})
	return slices.DeleteFunc(found, func(p *Package) bool { return p == nil }), err
}

// eachUploader visits the packages in parallel, until the first error.
func (b *Batch) eachUploader(ctx context.Context, visit func(ctx context.Context, index int, u Uploader) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(b.jobs)
	for i, p := range b.Packages {
		g.Go(func() error {
			for _, u := range p.uploaders {
				if err := visit(ctx, i, u); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// Each calls do for each package that has a [Package.Method], once do has succeeded for all its dependencies. A failure
// stops only the dependents of a package, whereas the end of ctx stops all that have not started.
func (b *Batch) Each(ctx context.Context, do func(*Package) error) error {
	type outcome struct {
		done chan struct{}
		ok   bool
		err  error
	}
	var all []*outcome
	earlier, slots := make(map[string]*outcome), make(chan struct{}, b.jobs)
	for _, p := range b.Packages {
		var needs []*outcome
		for _, id := range p.Needs {
			if earlier[id] != nil { // a later one is part of a cycle
				needs = append(needs, earlier[id])
			}
		}
		own := &outcome{done: make(chan struct{})}
		earlier[p.ID], all = own, append(all, own)
		go func() {
			defer close(own.done)
			for _, need := range needs {
				if <-need.done; !need.ok {
					return
				}
			}
			slots <- struct{}{}
			defer func() { <-slots }()
			if ctx.Err() != nil {
				return
			}
			if p.Method() != "" {
				own.err = do(p)
			}
			own.ok = own.err == nil
		}()
	}
	var errs []error
	var unstarted []string
	for i, o := range all {
		if <-o.done; o.err != nil {
			errs = append(errs, o.err)
		} else if !o.ok {
			unstarted = append(unstarted, b.Packages[i].String())
		}
	}
	if unstarted == nil {
		return errors.Join(errs...)
	}
	b.logf("not started: %s", phrase.List(unstarted))
	return cmp.Or(errors.Join(errs...), context.Cause(ctx))
}

// Upload uploads one package, and reports that in one line.
func (b *Batch) Upload(ctx context.Context, p *Package, o Options) error {
	if p.Script != "" {
		script := shellCommand(p.Dir, p.Script)
		if tag := cmp.Or(o.DistTag, DistTag(p.Version, o.Backport)); tag != "" { // the script may call "npm publish"
			script.env = []string{"npm_config_tag=" + tag}
		}
		if err := b.checkout.run(ctx, o, script); err != nil {
			return fmt.Errorf("uploading %s: %w", p, err)
		}
		b.logf("uploaded %s with its command", p)
		return nil
	}
	uploaded := false
	for i, u := range p.uploaders {
		// An index that lists a Python version may still lack some of its files.
		if o.Rerun && p.Artifacts[i].Ecosystem != workspace.Python {
			if exists, _ := u.Exists(ctx); exists { // after an error, the upload finds out
				continue
			}
		}
		if err := u.Upload(ctx, o); err == nil {
			uploaded = true
		} else if !o.Rerun || !errors.Is(err, ErrExists) {
			return fmt.Errorf("uploading %s: %w", p, err)
		}
	}
	if uploaded {
		b.logf("uploaded %s with %s", p, p.Method())
	} else {
		b.logf("%s is already in the index", p)
	}
	return nil
}

func shellCommand(dir, script string) command {
	if _, err := exec.LookPath("sh"); err != nil && runtime.GOOS == "windows" {
		return command{dir: dir, args: []string{"cmd", "/c", script}}
	}
	return command{dir: dir, args: []string{"sh", "-ec", script}}
}
