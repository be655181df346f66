package upload

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/progress"
	"github.com/tesd/tesd/internal/text/phrase"
	"golang.org/x/sync/errgroup"
)

// step returns a step of the progress with a task for each package that has an upload.
func (b *Batch) step(verb string) *progress.Step {
	lacksUpload := func(p *Package) bool { return !p.HasUpload() }
	return b.Progress.Step(verb, len(slices.DeleteFunc(slices.Clone(b.Packages), lacksUpload)))
}

// eachArtifact visits the packages in parallel, until the first error. The index is that of the package.
func (b *Batch) eachArtifact(ctx context.Context, visit func(ctx context.Context, index int, a *artifact) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(b.jobs)
	step := b.step("checking")
	for i, p := range b.Packages {
		if !p.HasUpload() {
			continue
		}
		g.Go(func() error {
			defer step.Start(p.ID)()
			for _, a := range p.artifacts {
				if err := visit(ctx, i, a); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// Each calls do for each package that has an upload, once do has succeeded for all its dependencies. A failure
// stops only the dependents of a package, whereas the end of ctx stops all that have not started. The
// verb, such as "packing", is for the progress.
func (b *Batch) Each(ctx context.Context, verb string, do func(*Package) error) error {
	type outcome struct {
		done chan struct{}
		ok   bool
		err  error
	}
	var all []*outcome
	step := b.step(verb)
	earlier, slots := make(map[string]*outcome), make(chan struct{}, b.jobs)
	for _, p := range b.Packages {
		var needs []*outcome
		for _, dependency := range p.awaits {
			needs = append(needs, earlier[dependency.ID])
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
			if p.HasUpload() {
				defer step.Start(p.ID)()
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
