package server

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// exampleRun holds the leases of the unfinished releases.
const exampleRun = "example"

// exampleProduct is the repository whose versions require their components, instead of packages of npm.
const exampleProduct = "shop"

// An exampleRelease is one run of "tesd publish" in an example repository.
type exampleRelease struct {
	repository string // also the id of its registry, after "example-"
	hoursAgo   int
	versions   []exampleVersion
}

type exampleVersion struct {
	name, version, notes string
	requires             string // pairs of a name and a range
}

// exampleReleases returns the finished releases of each repository, oldest first. One dependent is a major version behind.
func exampleReleases() []exampleRelease {
	const (
		tokens, components = "@seaway/tokens", "@seaway/components"
		api, portal, kiosk = "@seaway/api-client", "@seaway/portal", "@seaway/kiosk"
		types, mocks       = "@seaway/api-types", "@seaway/api-mocks"
	)
	return []exampleRelease{
		{"design", 220, []exampleVersion{
			{tokens, "1.4.0", "### Features\n\n- Add spacing tokens for dense tables", ""},
			{components, "2.7.0", "### Features\n\n- **table:** add the `dense` variant", tokens + " ^1.4.0 react ^19.0.0"},
		}},
		{"sdk", 170, []exampleVersion{
			{types, "1.2.0", "### Features\n\n- Describe the position of a vessel", ""},
			{api, "3.1.0", "### Features\n\n- Subscribe to the position of a vessel", types + " ^1.2.0 zod ^4.1.0"},
			{mocks, "0.4.2", "### Updated Dependencies\n\n- `" + api + "` 3.1.0", api + " ~3.1.0"},
		}},
		{"apps", 146, []exampleVersion{
			{portal, "5.2.0", "### Features\n\n- Show vessels on the map as they move", components + " ^2.7.0 " + api + " ^3.1.0 react ^19.0.0"},
			{kiosk, "1.8.3", "### Bug Fixes\n\n- Keep the screen awake during check-in", components + " ^2.7.0 " + api + " ~3.1.0 react ^19.0.0"},
		}},
		{"design", 50, []exampleVersion{
			{tokens, "2.0.0", "### Breaking Changes\n\n- Name colors after their purpose: `blue-600` is now `accent`\n\n### Features\n\n- Add a dark theme", ""},
			{components, "3.0.0", "### Breaking Changes\n\n- **button:** replace `primary` with `variant`\n\n### Features\n\n- Follow the system's color scheme", tokens + " ^2.0.0 react ^19.0.0"},
		}},
		{"sdk", 27, []exampleVersion{{api, "3.1.1", "### Bug Fixes\n\n- Reconnect after a subscription times out", types + " ^1.2.0 zod ^4.1.0"}}},
		{"apps", 3, []exampleVersion{
			{portal, "5.3.0", "### Features\n\n- Add a dark theme\n- Export bookings as CSV", components + " ^3.0.0 " + api + " ^3.1.1 react ^19.0.0"},
		}},
		{exampleProduct, 300, []exampleVersion{
			{"auth", "1.7.2", "### Bug Fixes\n\n- Accept addresses with a plus sign", ""},
			{"web", "3.0.0", "### Breaking Changes\n\n- Move the basket to `/cart`", ""},
			{"mail", "0.4.0", "### Features\n\n- Send a receipt for each order", ""},
			{"shop", "4.1.0", "### Features\n\n- Sell gift cards", "auth 1.7.2 web 3.0.0"},
		}},
		{exampleProduct, 250, []exampleVersion{
			{"auth", "1.7.3", "### Bug Fixes\n\n- End all sessions when a password changes", ""},
			{"shop", "4.2.0", "### Features\n\n- Confirm orders by mail", "auth 1.7.3 mail 0.4.0 web 3.0.0"},
		}},
	}
}

func (r exampleRelease) source() fsm.Source {
	commit := sha256.Sum256(fmt.Append(nil, r))
	return fsm.Source{Repository: "https://git.example/seaway/" + r.repository, Branch: "main", Commit: fmt.Sprintf("%x", commit[:20])}
}

// An exampleScript has the commands that build each example registry, by the id of the registry after "example-". Each
// command makes exactly one transaction, so the revision of a registry says how many of them it has had.
type exampleScript map[string][]fsm.Op

// add appends a command, and returns the revision of the registry after it.
func (s exampleScript) add(repository string, op fsm.Op) uint64 {
	s[repository] = append(s[repository], op)
	return uint64(len(s[repository]))
}

// newExampleScript returns registries that show what "tesd publish" leaves behind, including a running and a failed
// release, one with a cascade and build numbers, and one with a product.
func newExampleScript() exampleScript {
	s := make(exampleScript)
	for i, r := range exampleReleases() {
		s.finished(r, fmt.Sprintf("https://ci.example/runs/%d", 4200+i))
	}
	running := exampleRelease{repository: "design", versions: []exampleVersion{{name: "@seaway/tokens", version: "2.1.0"}, {name: "@seaway/components", version: "3.1.0"}}}
	s.start(running, 1)
	failed := exampleRelease{repository: "sdk", versions: []exampleVersion{
		{name: "@seaway/api-types", version: "1.3.0"}, {name: "@seaway/api-client", version: "3.2.0"}, {name: "@seaway/api-mocks", version: "0.4.3"},
	}}
	failure := &fsm.Failure{Step: "upload", EntityID: "@seaway/api-client", ExitStatus: 1}
	s.add("sdk", fsm.Abandon{Reservation: s.start(failed, 1), Run: exampleRun, Failure: failure})
	s.addMobile()
	return s
}

// finished records a release with its details. The first release of a repository creates all its entities.
func (s exampleScript) finished(r exampleRelease, url string) {
	source := r.source()
	releasedAt := time.Now().Add(-time.Duration(r.hoursAgo) * time.Hour).UnixMilli()
	apply, record, describe := fsm.Apply{}, fsm.Record{Source: &source}, fsm.Describe{}
	for _, v := range r.versions {
		apply.Entities = append(apply.Entities, fsm.Entity{
			ID: v.name, DisplayName: v.name, CurrentVersion: v.version, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, DisplayInUI: true,
		})
		record.Versions = append(record.Versions, fsm.Recorded{EntityID: v.name, Version: v.version, Ref: source.Commit, ReleasedAt: releasedAt})
		details := fsm.Details{Commit: source.Commit, Tag: v.name + "@" + v.version, Repository: source.Repository, URL: url, Notes: v.notes}
		ecosystem := wire.ContentsEcosystem
		if r.repository != exampleProduct {
			ecosystem = "npm"
			details.Packages = []fsm.Package{{Ecosystem: ecosystem, Name: v.name}}
		}
		for words := strings.Fields(v.requires); len(words) > 0; words = words[2:] {
			details.Requires = append(details.Requires, fsm.Requirement{Ecosystem: ecosystem, Name: words[0], Range: words[1]})
		}
		describe.Versions = append(describe.Versions, fsm.Described{EntityID: v.name, Version: v.version, Details: details})
	}
	if s[r.repository] == nil {
		s.add(r.repository, apply)
	}
	s.add(r.repository, record)
	s.add(r.repository, describe)
}

// start reserves a release with the longest lease, reports that its first versions are uploaded, and returns its number.
func (s exampleScript) start(r exampleRelease, uploaded int) uint64 {
	var targets []fsm.Target
	var uploads []fsm.Upload
	for _, v := range r.versions {
		targets = append(targets, fsm.Target{EntityID: v.name, Version: v.version})
		uploads = append(uploads, fsm.Upload{EntityID: v.name, Version: v.version, Command: "example"})
	}
	source := r.source()
	claim := &fsm.ReleaseClaim{
		Source: source, Basis: uint64(len(s[r.repository])), URL: "https://ci.example/runs/" + r.repository + "-latest",
		Lease: fsm.Lease{Run: exampleRun, Millis: uint64((24 * time.Hour).Milliseconds())},
	}
	number := s.add(r.repository, fsm.Reserve{Bump: fsm.Bump{Targets: &targets, Ref: source.Commit}, Claim: claim})
	s.add(r.repository, fsm.Progress{Reservation: number, Commit: source.Commit, Tree: source.Commit, Uploads: uploads[:uploaded]})
	return number
}

// exampleMobile returns entities that move together in all three ways: as children, as a group and as dependents.
func exampleMobile() []fsm.Entity {
	apps := new("apps")
	on := func(ids ...string) (dependencies []fsm.Dependency) {
		for _, id := range ids {
			dependencies = append(dependencies, fsm.Dependency{ID: id, From: "patch"})
		}
		return dependencies
	}
	entities := []fsm.Entity{
		{ID: "sync-protocol", CurrentVersion: "2.3.0"},
		{ID: "sync-server", CurrentVersion: "2.3.4", ParentVersionID: "sync-protocol"},
		{ID: "sync-client", CurrentVersion: "2.3.1", ParentVersionID: "sync-protocol"},
		{ID: "sync-guide", CurrentVersion: "1.6.0", ParentVersionID: "sync-protocol", UpdateStrategy: fsm.Independent},
		{ID: "helm-chart", CurrentVersion: "0.12.0", DependsOn: on("sync-server")},
		{ID: "map-tiles", CurrentVersion: "0.8.2"},
		{ID: "ios-app", CurrentVersion: "7.1.0", Group: apps, DependsOn: on("map-tiles", "sync-client")},
		{ID: "android-app", CurrentVersion: "7.1.0", Group: apps, DependsOn: on("map-tiles", "sync-client")},
		{ID: "watch-app", CurrentVersion: "3.0.2", ParentVersionID: "ios-app"},
		{ID: "build", CurrentVersion: "4000", Scheme: "counter"},
	}
	for i := range entities {
		e := &entities[i]
		e.DisplayName = e.ID
		e.Type = fsm.TypeComponent
		e.DisplayInUI = true
		if e.ParentVersionID == "" {
			e.UpdateStrategy = fsm.Independent
		} else if e.UpdateStrategy == "" {
			e.UpdateStrategy = fsm.LinkedToParent
		}
	}
	return entities
}

// addMobile adds a registry that is versioned with bumps: a day of builds, a cascade and a pre-release.
func (s exampleScript) addMobile() {
	s.add("mobile", fsm.Apply{Entities: exampleMobile()})
	var builds fsm.Record
	start := time.Now().Add(-48 * time.Hour)
	for i := 1; i <= 120; i++ {
		releasedAt := start.Add(time.Duration(i) * 10 * time.Minute).UnixMilli()
		builds.Versions = append(builds.Versions, fsm.Recorded{EntityID: "build", Version: strconv.Itoa(4000 + i), ReleasedAt: releasedAt})
	}
	s.add("mobile", builds)
	s.add("mobile", fsm.Bump{EntityID: "sync-guide", Scope: fsm.Preminor, Preid: "beta", Reason: "Draft the chapter on conflicts"})
	s.add("mobile", fsm.Bump{EntityID: "map-tiles", Scope: fsm.Minor, Cascade: true, Reason: "Add nautical charts"})
}
