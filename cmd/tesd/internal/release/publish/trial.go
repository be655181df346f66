package publish

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/text/phrase"
)

// test runs the user's test script on copies of the archives, so that it cannot change an upload.
func (c commands) test(ctx context.Context, archives []upload.Archive) error {
	const script = "the test script (--test or publish.test)"
	if c.testScript == "" {
		return nil
	}
	managers, isManaged := c.uploader.(*packageManagers)
	if !isManaged || len(archives) == 0 {
		c.checkout.Logf("skipping %s, because tesd has packed no archive", script)
		return nil
	}
	unpacked := slices.DeleteFunc(slices.Clone(managers.batch.Packages), func(p *upload.Package) bool {
		return !p.HasUpload() || slices.ContainsFunc(archives, func(a upload.Archive) bool { return a.Package == p })
	})
	if len(unpacked) > 0 {
		c.checkout.Logf("%s gets no archive of %s", script, phrase.AllOf(mapSlice(unpacked, (*upload.Package).String)))
	}
	dir, err := filepath.Abs(filepath.Join(managers.archives, "copies"))
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := copyArchives(archives, dir); err != nil {
		return err
	}
	defer c.checkout.Progress.Start("testing")()
	job := Job{Reserved: c.reserved, Env: append(checkout.ScriptEnv(c.plan), "TESD_ARCHIVES="+dir)}
	if err := c.runner.RunScript(ctx, c.checkout.Root, c.testScript, job); err != nil {
		return inStep("test", "", fmt.Errorf("%s failed: %w", script, err))
	}
	return inStep("test", "", managers.batch.CheckUnchanged(ctx))
}

// copyArchives copies archives into a new folder. The packages @a/b and a-b can both have the
// archive a-b-1.0.0.tgz, so the second becomes _a-b-1.0.0.tgz.
func copyArchives(archives []upload.Archive, dir string) error {
	if err := os.Mkdir(dir, 0o777); err != nil {
		return err
	}
	isTaken := make(map[string]bool)
	for _, a := range archives {
		name := a.Name
		for isTaken[name] {
			name = "_" + name
		}
		isTaken[name] = true
		content, err := os.ReadFile(a.Path)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o666); err != nil {
			return err
		}
	}
	return nil
}
