package cli

import (
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/config"
)

// checkMisnamed returns an error if the command would use another registry than a tesd.yml names, and otherwise warns of
// that file. file may be nil. chosen is the registry of the flag or the environment.
func (r *remote) checkMisnamed(file *config.Misnamed, chosen string) error {
	needsRegistry := chosen == "" && !r.ignoresRegistry && !r.allRegistries
	if needsRegistry && file != nil && file.Registry != "" && file.Registry != client.DefaultRegistry {
		return file
	}
	r.warnMisnamed(file)
	return nil
}

// warnMisnamed warns of a tesd.yml, once for each command. file may be nil.
func (a *App) warnMisnamed(file *config.Misnamed) {
	if file != nil {
		a.misnamed.Do(func() { a.tell("tesd: warning: %s\n", printable(file.Error())) })
	}
}
