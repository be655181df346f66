package chaos

import (
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// catalog returns the entities that jobs release. Some schemes and groups vary from call to call.
func (u *releaser) catalog() []fsm.Entity {
	entity := func(id, scheme, version, parent string) fsm.Entity {
		e := fsm.Entity{ID: id, DisplayName: id, Type: fsm.TypeComponent, Scheme: scheme, CurrentVersion: version, UpdateStrategy: fsm.Independent}
		if parent != "" {
			e.UpdateStrategy, e.ParentVersionID = fsm.LinkedToParent, parent
		}
		return e
	}
	app, core, plugin := entity("app", "", "1.0.0", ""), entity("core", "", "1.0.0", ""), entity("plugin", "", "1.2.0", "")
	sdk := entity("sdk", "", "1.0.0", "app")
	app.DependsOn = []fsm.Dependency{{ID: core.ID, From: "minor"}}
	if !u.upgraded {
		return []fsm.Entity{app, core, plugin, sdk}
	}
	core.Group, plugin.Group = new("framework"), new(oneOf(u.rng, "framework", "framework", ""))
	sdk.Scheme = oneOf(u.rng, "semver", "pep440", "pep440", "numeric")
	return []fsm.Entity{
		app, core, plugin, sdk, entity("build", "counter", "41", "app"), entity("installer", "numeric", "1.4.0.27", ""),
		entity("image", "calver:YYYY.0M.MICRO", "1999.12.0", ""),
	}
}

func (u *releaser) entity() fsm.Entity { return oneOf(u.rng, u.catalog()...) }

// request returns a random bump. Many aim at or just below a version that is already allocated.
func (u *releaser) request() fsm.Bump {
	e := u.entity()
	t := u.target(e)
	b := fsm.Bump{EntityID: e.ID, Scope: t.Scope, Version: t.Version, Preid: t.Preid, Cascade: t.Version == "", Reason: u.name}
	if !u.upgraded {
		return b
	}
	switch base := u.earlier(e); u.rng.IntN(6) {
	case 0, 1:
		b.From = base
	case 2:
		numbers := strings.Split(base, ".")
		b.From = strings.Join(numbers[:min(len(numbers), 1+u.rng.IntN(2))], ".") + ".x"
	case 3:
		return fsm.Bump{Targets: &[]fsm.Target{t, u.target(u.entity())}, Cascade: true, Reason: u.name}
	}
	return b
}

func (u *releaser) target(e fsm.Entity) fsm.Target {
	switch u.rng.IntN(8) {
	case 0:
		return fsm.Target{EntityID: e.ID, Version: oneOf(u.rng, u.earlier(e), successor(u.earlier(e)))}
	case 1:
		return fsm.Target{EntityID: e.ID, Scope: oneOf(u.rng, fsm.Prerelease, fsm.Preminor), Preid: "rc"}
	}
	return fsm.Target{EntityID: e.ID, Scope: oneOf(u.rng, fsm.Patch, fsm.Patch, fsm.Patch, fsm.Patch, fsm.Minor, fsm.Minor, fsm.Major, fsm.Release)}
}

// earlier returns a version that an entity has had, often a recent one.
func (u *releaser) earlier(e fsm.Entity) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	seen := u.seen[e.ID]
	if len(seen) == 0 {
		return e.CurrentVersion
	}
	return oneOf(u.rng, seen[oneOf(u.rng, 0, max(0, len(seen)-4)):]...)
}

// successor increments the number with which every version here ends.
func successor(version string) string {
	prefix := strings.TrimRight(version, "0123456789")
	n, _ := strconv.Atoi(version[len(prefix):])
	return prefix + strconv.Itoa(n+1)
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }
