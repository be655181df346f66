package cli

import (
	"bytes"
	"fmt"
	"os"

	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/cmd/tesd/internal/scan"
	"github.com/tesd/tesd/fsm"
)

// updateRegistry brings a registry file up to date with a checkout.
func (a *App) updateRegistry(path string, found []fsm.Entity) error {
	text, err := a.read(path, "registry")
	if err != nil {
		return err
	}
	updated, notes, err := registryfile.Merge(text, found, scan.IsManifest)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, note := range notes {
		a.tell("%s: %s\n", printable(path), note)
	}
	switch {
	case path == "-":
		return a.write(updated)
	case bytes.Equal(updated, text):
		return nil
	}
	info, err := os.Stat(path)
	if err == nil {
		err = replaceFile(path, updated, info.Mode().Perm())
	}
	if err != nil {
		return fmt.Errorf("writing the registry: %w", err)
	}
	return nil
}
