package fsm_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
	"pgregory.net/rapid"
)

// modelPackages are the packages that random details name. Some have the name of an entity.
func modelPackages() []fsm.Package {
	return []fsm.Package{{Ecosystem: "cargo", Name: "a"}, {Ecosystem: "npm", Name: "a"}, {Ecosystem: "npm", Name: "ab"}, {Ecosystem: "npm", Name: "z"}}
}

// describe returns details, mostly for current versions.
func (g releaseDice) describe() (op fsm.Describe) {
	d := g.dice
	for range 1 + d(3) {
		e := g.existing()
		v := fsm.Described{EntityID: g.anyID(e.ID), Version: e.CurrentVersion, Details: fsm.Details{
			Commit: cmp.Or(d.ref(), "fedcba9876"), Tag: pick(d, "", "v1", "0123"),
			Repository: pick(d, "", "https://git.example/a"), URL: pick(d, "", "https://ci.example/1"),
			Notes: pick(d, "", "- one", "- two\n", `"notes":"three" \`+"\x01"),
		}}
		if d.rarely(4) {
			v.Version = g.version(e)
		}
		if d.rarely(20) {
			v.EntityID = d.id()
		}
		for range d(2) {
			v.Packages = append(v.Packages, pick(d, modelPackages()...))
		}
		for range d(4) {
			v.Requires = append(v.Requires, fsm.Requirement{Package: pick(d, modelPackages()...), Range: pick(d, "", "^1.0.0", `"notes":"`)})
		}
		op.Versions = append(op.Versions, v)
	}
	return op
}

func (r *modelRegistry) describe(op fsm.Describe, mayReplace func(provider string) bool) (o outcome) {
	for _, v := range op.Versions {
		if r.last(v.EntityID).ID == "" {
			return outcome{Code: fsm.CodeEntityNotFound, EntityID: v.EntityID}
		}
		_, valid := r.read(v.EntityID, v.Version)
		e := r.find(v.EntityID, v.Version)
		if e == nil || e.lost || e.pending() || !valid && e.Version != v.Version {
			return outcome{Code: fsm.CodeInvalidRequest, EntityID: v.EntityID}
		}
		if e.details != nil {
			continue
		}
		o.Kind, e.details, e.described = "describe", &v.Details, r.revision()+1
		for _, p := range v.Packages {
			previous := cmp.Or(r.entities[r.latest(r.providers[p])].ID, r.entities[p.Name].ID)
			if previous == "" || mayReplace(previous) {
				r.providers[p] = v.EntityID
			}
		}
	}
	return o
}

// visibleDetails returns the details of an entry when the history starts at a revision.
func (e *modelEntry) visibleDetails(oldest uint64) *fsm.Details {
	if e.details == nil {
		return nil
	}
	details := *e.details
	if e.described < oldest {
		details.Notes = ""
	}
	return &details
}

func describeObject(op fsm.Describe) jsonObject {
	var versions []any
	for _, v := range op.Versions {
		o := jsonObject{"entityId": v.EntityID, "version": v.Version, "commit": v.Commit, "tag": v.Tag, "repository": v.Repository, "url": v.URL, "notes": v.Notes}
		add := func(list string, element jsonObject) {
			elements, _ := o[list].([]any)
			o[list] = append(elements, element)
		}
		for _, p := range v.Packages {
			add("packages", jsonObject{"ecosystem": p.Ecosystem, "name": p.Name})
		}
		for _, r := range v.Requires {
			add("requires", jsonObject{"ecosystem": r.Ecosystem, "name": r.Name, "range": r.Range})
		}
		versions = append(versions, without(o, "", "tag", "repository", "url", "notes"))
	}
	return jsonObject{"versions": versions}
}

func hasRef(v fsm.VersionInfo, text string) bool {
	return strings.HasPrefix(v.Ref, text) || v.Details != nil && (strings.HasPrefix(v.Details.Commit, text) || v.Details.Tag == text)
}

// checkDependents compares the indexes of packages with a search of all current versions.
func checkDependents(t rapid.TB, model *modelRegistry, r fsm.Registry) {
	current := func(id string) *fsm.Details {
		if e := model.find(id, model.entities[id].CurrentVersion); e != nil {
			return e.details
		}
		return nil
	}
	for _, p := range modelPackages() {
		var want []fsm.Dependent
		for _, id := range slices.Sorted(maps.Keys(model.entities)) {
			for _, required := range cmp.Or(current(id), &fsm.Details{}).Requires {
				if required.Package == p {
					want = append(want, fsm.Dependent{EntityID: id, Version: model.entities[id].CurrentVersion, Requirement: required})
				}
			}
		}
		got := slices.DeleteFunc(slices.Collect(r.Dependents(p.Name, "")), func(d fsm.Dependent) bool { return d.Package != p })
		if d := diff(want, got); d != "" {
			t.Fatalf("dependents of %v: model (-), machine (+):\n%s", p, d)
		}
		provider, exists := model.entities[model.latest(model.providers[p])]
		if namesake, found := model.entities[p.Name]; !exists && found && current(p.Name) == nil {
			provider = namesake
		}
		if got, _ := r.Provider(p); got != (fsm.EntityVersion{EntityID: provider.ID, Version: provider.CurrentVersion}) {
			t.Fatalf("the provider of %v is %v, and in the model %s %s", p, got, provider.ID, provider.CurrentVersion)
		}
	}
}

// updateTimelines brings a timeline of each registry up to date.
func updateTimelines(t rapid.TB, timelines map[string]fsm.Timeline, view fsm.View) (timed []fsm.TimedRegistry) {
	for r := range view.Registries() {
		timeline, err := timelines[r.ID()].Update(r)
		if err != nil {
			t.Fatal(err)
		}
		timelines[r.ID()], timed = timeline, append(timed, fsm.TimedRegistry{Registry: r, Timeline: timeline})
	}
	return timed
}

// sortLedgers returns what Newest should return for a filter, without using the timelines.
func sortLedgers(t rapid.TB, timed []fsm.TimedRegistry, f fsm.VersionFilter) (all []fsm.RegistryVersion) {
	for _, r := range timed {
		for _, v := range queryLedger(t, r.Registry, f) {
			if v.Timestamp != 0 {
				all = append(all, fsm.RegistryVersion{RegistryID: r.Registry.ID(), VersionInfo: v})
			}
		}
	}
	// The ledger has the highest version of an entity first.
	slices.SortStableFunc(all, func(a, b fsm.RegistryVersion) int {
		return cmp.Or(
			cmp.Compare(b.Timestamp, a.Timestamp), cmp.Compare(a.RegistryID, b.RegistryID),
			cmp.Compare(b.Revision, a.Revision), cmp.Compare(a.EntityID, b.EntityID),
		)
	})
	return all
}

// checkNewest compares random queries with sorting all ledgers.
func checkNewest(t rapid.TB, d dice, timed []fsm.TimedRegistry) {
	all := sortLedgers(t, timed, fsm.VersionFilter{})
	for i := range min(len(all), 6) {
		var f fsm.NewestFilter
		if v := pick(d, all...); i > 0 {
			f.VersionFilter = fsm.VersionFilter{EntityID: pick(d, "", "", v.EntityID), Ref: pick(d, "", "", v.Ref), State: pick(d, 0, v.State), Details: d.rarely(2)}
			f.Since, f.SkipInitial = pick(d, 0, v.Timestamp), d.rarely(3)
			if f.EntityID != "" {
				f.Version = pick(d, "", v.Version)
			}
		}
		want := slices.DeleteFunc(sortLedgers(t, timed, f.VersionFilter), func(v fsm.RegistryVersion) bool { return v.Timestamp < f.Since || f.SkipInitial && v.Initial })
		if i > 0 && d.rarely(2) {
			schemes := []string{pick(d, fsm.SchemeFamilies()...), pick(d, fsm.SchemeFamilies()...)}
			f.Schemes = strings.Join(schemes, ",")
			want = slices.DeleteFunc(want, func(v fsm.RegistryVersion) bool {
				own := slices.IndexFunc(timed, func(r fsm.TimedRegistry) bool { return r.Registry.ID() == v.RegistryID })
				return !slices.Contains(schemes, timed[own].Registry.StepTo(&v.VersionInfo).Scheme)
			})
		}
		if skip := d(len(want) + 1); i > 0 && skip > 0 {
			f.After, want = new(want[skip-1].Position()), want[skip:]
		}
		checkNewestQuery(t, timed, f, want)
	}
}

// checkNewestQuery runs a query with several thresholds. If it has a ref, they make it use the timelines, the ref index, or
// first one and then the other.
func checkNewestQuery(t rapid.TB, timed []fsm.TimedRegistry, f fsm.NewestFilter, want []fsm.RegistryVersion) {
	t.Helper()
	thresholds := []int{512}
	if f.Ref != "" {
		thresholds = append(thresholds, 1, 2, 4, 8, 16)
	}
	for _, fewRefs := range thresholds {
		var got []fsm.RegistryVersion
		for v, err := range fsm.NewestWithFewRefs(timed, f, fewRefs) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, v)
		}
		if d := diff(want, got); d != "" {
			t.Fatalf("Newest(%+v) with threshold %d: want (-), got (+):\n%s", f, fewRefs, d)
		}
	}
}
