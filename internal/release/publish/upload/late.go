package upload

import (
	"context"
	"os"
	"os/exec"
)

// packLate packs a package for a caller that has not called [Batch.Pack].
func (b *Batch) packLate(ctx context.Context, p *Package, o Options) (cleanUp func(), err error) {
	dir, err := os.MkdirTemp("", "tesd-archives-")
	if err != nil {
		return func() {}, err
	}
	p.awaits = nil
	single := &Batch{Packages: []*Package{p}, checkout: b.checkout, jobs: 1, logf: b.logf}
	run := func(ctx context.Context, _ *Package, cmd *exec.Cmd) error { return o.Run(ctx, cmd) }
	_, err = single.Pack(ctx, PackOptions{Dir: dir, Uncommitted: o.Uncommitted, HasBuild: true, Run: run})
	return func() { os.RemoveAll(dir) }, err
}
