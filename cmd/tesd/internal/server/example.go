package server

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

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

// exampleReleases returns the finished releases of three repositories, oldest first. One dependent is a major version behind.
func exampleReleases() []exampleRelease {
	const (
		tokens, components = "@seaway/tokens", "@seaway/components"
		api, portal, kiosk = "@seaway/api-client", "@seaway/portal", "@seaway/kiosk"
	)
	return []exampleRelease{
		{"design", 220, []exampleVersion{
			{tokens, "1.4.0", "### Features\n\n- Add spacing tokens for dense tables", ""},
			{components, "2.7.0", "### Features\n\n- **table:** add the `dense` variant", tokens + " ^1.4.0 react ^19.0.0"},
		}},
		{"sdk", 170, []exampleVersion{{api, "3.1.0", "### Features\n\n- Subscribe to the position of a vessel", "zod ^4.1.0"}}},
		{"apps", 146, []exampleVersion{
			{portal, "5.2.0", "### Features\n\n- Show vessels on the map as they move", components + " ^2.7.0 " + api + " ^3.1.0 react ^19.0.0"},
			{kiosk, "1.8.3", "### Bug Fixes\n\n- Keep the screen awake during check-in", components + " ^2.7.0 " + api + " ~3.1.0 react ^19.0.0"},
		}},
		{"design", 50, []exampleVersion{
			{tokens, "2.0.0", "### Breaking Changes\n\n- Name colors after their purpose: `blue-600` is now `accent`\n\n### Features\n\n- Add a dark theme", ""},
			{components, "3.0.0", "### Breaking Changes\n\n- **button:** replace `primary` with `variant`\n\n### Features\n\n- Follow the system's color scheme", tokens + " ^2.0.0 react ^19.0.0"},
		}},
		{"sdk", 27, []exampleVersion{{api, "3.1.1", "### Bug Fixes\n\n- Reconnect after a subscription times out", "zod ^4.1.0"}}},
		{"apps", 3, []exampleVersion{
			{portal, "5.3.0", "### Features\n\n- Add a dark theme\n- Export bookings as CSV", components + " ^3.0.0 " + api + " ^3.1.1 react ^19.0.0"},
		}},
	}
}

func (r exampleRelease) source() fsm.Source {
	commit := sha256.Sum256(fmt.Append(nil, r))
	return fsm.Source{Repository: "https://git.example/seaway/" + r.repository, Branch: "main", Commit: fmt.Sprintf("%x", commit[:20])}
}

// An exampleWriter proposes commands until one fails.
type exampleWriter struct {
	node *cluster.Node
	err  error
}

// propose returns the revision of the registry after the command.
func (w *exampleWriter) propose(ctx context.Context, repository string, op fsm.Op) uint64 {
	if w.err != nil {
		return 0
	}
	var result fsm.Result
	result, w.err = w.node.Propose(ctx, fsm.Command{Registry: "example-" + repository, Actor: "example", Op: op})
	if result.Refusal != nil {
		w.err = result.Refusal
	}
	return result.Revision
}

// addExamples adds registries that show what "tesd publish" leaves behind, including a running and a failed release.
func addExamples(ctx context.Context, node *cluster.Node) error {
	w := &exampleWriter{node: node}
	revisions := make(map[string]uint64)
	for i, r := range exampleReleases() {
		revisions[r.repository] = w.finished(ctx, r, fmt.Sprintf("https://ci.example/runs/%d", 4200+i))
	}
	running := exampleRelease{repository: "design", versions: []exampleVersion{{name: "@seaway/tokens", version: "2.1.0"}, {name: "@seaway/components", version: "3.1.0"}}}
	w.start(ctx, running, revisions["design"], 1)
	failed := exampleRelease{repository: "sdk", versions: []exampleVersion{{name: "@seaway/api-client", version: "3.2.0"}}}
	w.propose(ctx, "sdk", fsm.Abandon{Reservation: w.start(ctx, failed, revisions["sdk"], 0)})
	return w.err
}

// finished records a release with its details, and returns the revision of its registry.
func (w *exampleWriter) finished(ctx context.Context, r exampleRelease, url string) uint64 {
	source := r.source()
	releasedAt := time.Now().Add(-time.Duration(r.hoursAgo) * time.Hour).UnixMilli()
	apply, record, describe := fsm.Apply{}, fsm.Record{Source: &source}, fsm.Describe{}
	for _, v := range r.versions {
		apply.Entities = append(apply.Entities, fsm.Entity{
			ID: v.name, DisplayName: v.name, CurrentVersion: v.version, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, DisplayInUI: true,
		})
		record.Versions = append(record.Versions, fsm.Recorded{EntityID: v.name, Version: v.version, Ref: source.Commit, ReleasedAt: releasedAt})
		details := fsm.Details{
			Commit: source.Commit, Tag: v.name + "@" + v.version, Repository: source.Repository, URL: url, Notes: v.notes,
			Packages: []fsm.Package{{Ecosystem: "npm", Name: v.name}},
		}
		for words := strings.Fields(v.requires); len(words) > 0; words = words[2:] {
			details.Requires = append(details.Requires, fsm.Requirement{Package: fsm.Package{Ecosystem: "npm", Name: words[0]}, Range: words[1]})
		}
		describe.Versions = append(describe.Versions, fsm.Described{EntityID: v.name, Version: v.version, Details: details})
	}
	w.propose(ctx, r.repository, apply)
	w.propose(ctx, r.repository, record)
	return w.propose(ctx, r.repository, describe)
}

// start reserves a release with the longest lease, reports that its first versions are uploaded, and returns its number.
func (w *exampleWriter) start(ctx context.Context, r exampleRelease, basis uint64, uploaded int) uint64 {
	var targets []fsm.Target
	var uploads []fsm.Upload
	for _, v := range r.versions {
		targets = append(targets, fsm.Target{EntityID: v.name, Version: v.version})
		uploads = append(uploads, fsm.Upload{EntityID: v.name, Version: v.version, Command: "example"})
	}
	source := r.source()
	claim := &fsm.ReleaseClaim{Source: source, Basis: basis, Lease: fsm.Lease{Run: "example", Millis: uint64((24 * time.Hour).Milliseconds())}}
	number := w.propose(ctx, r.repository, fsm.Reserve{Bump: fsm.Bump{Targets: &targets, Ref: source.Commit}, Claim: claim})
	w.propose(ctx, r.repository, fsm.Progress{Reservation: number, Commit: source.Commit, Tree: source.Commit, Uploads: uploads[:uploaded]})
	return number
}
