package fsm_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A catalog makes random products, and keeps its own books of them. Entity n has the ids "n-0", "n-1" and so on.
type catalog struct {
	*grow.Grower
	dice
	ids      [6][]string       // the latest last
	releases []*catalogRelease // in the order of their release
}

type catalogRelease struct {
	fsm.EntityVersion
	entity  int
	follows *catalogRelease // the highest lower version at the time of its release
	pins    []catalogPin
}

type catalogPin struct {
	id string // as the contents have it
	*catalogRelease
}

func (p catalogPin) named() fsm.EntityVersion {
	if p.catalogRelease == nil {
		return fsm.EntityVersion{}
	}
	return fsm.EntityVersion{EntityID: p.id, Version: p.Version}
}

func (v *catalogRelease) isBelow(w *catalogRelease) bool {
	return slices.Compare(numbers(v.Version), numbers(w.Version)) < 0
}

func (v *catalogRelease) line() []string {
	if v == nil {
		return nil
	}
	return append([]string{v.Version}, v.follows.line()...)
}

func newCatalog(t *testing.T, seed uint64) *catalog {
	d := seededDice(seed)
	c := &catalog{Grower: grow.NewAt(t, fsm.New(), pick[uint64](d, 0, 5), fsm.ProductLevel), dice: d}
	for n := range c.ids {
		c.ids[n] = []string{fmt.Sprint(n, "-0")}
		c.add(n, fsm.Put{Entity: plainEntity(c.ids[n][0], "1.0.0")})
	}
	for i := range 110 {
		if i == 80 { // the circles that exist by now must stay readable and correctable
			c.Try(fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}})
		}
		c.step(t)
	}
	return c
}

func (c *catalog) of(entity int) []*catalogRelease {
	return slices.DeleteFunc(slices.Clone(c.releases), func(v *catalogRelease) bool { return v.entity != entity })
}

func (c *catalog) add(entity int, op fsm.Op) *catalogRelease {
	change := c.Do(grow.Registry, noKey, op).Transaction.Versions()[0]
	v := &catalogRelease{EntityID: change.EntityID, Version: change.NewVersion, entity: entity}
	for _, earlier := range c.of(entity) {
		if earlier.isBelow(v) && (v.follows == nil || v.follows.isBelow(earlier)) {
			v.follows = earlier
		}
	}
	c.releases = append(c.releases, v)
	return v
}

// step releases, corrects or renames an entity. The first four are products, which can contain each other.
func (c *catalog) step(t *testing.T) {
	d := c.dice
	n := d(len(c.ids))
	id, earlier := c.ids[n][len(c.ids[n])-1], pick(d, c.of(n)...)
	var pins []catalogPin
	var contents fsm.Contents
	for other := range c.ids {
		if n < 4 && other != n && d.rarely(2) {
			pin := catalogPin{pick(d, c.ids[other]...), pick(d, c.of(other)...)}
			pins, contents = append(pins, pin), append(contents, pin.named())
		}
	}
	switch {
	case d.rarely(12):
		e := plainEntity(fmt.Sprint(n, "-", len(c.ids[n])), "")
		e.Formerly = &id
		c.Do(grow.Registry, noKey, fsm.Apply{Entities: []fsm.Entity{e}, Delete: []string{id}})
		c.ids[n] = append(c.ids[n], e.ID)
	case pins != nil && d.rarely(2):
		op := fsm.SetContents{EntityID: id, Version: earlier.Version, Ref: "c", Contents: contents, Replace: true, Reason: "wrong"}
		result := c.Try(fsm.Command{Registry: grow.Registry, Actor: "anonymous", Op: op})
		isNew := !slices.EqualFunc(pins, earlier.pins, func(a, b catalogPin) bool { return a.catalogRelease == b.catalogRelease })
		isCircle := (&catalogRelease{pins: pins}).inside(map[*catalogRelease]bool{})[earlier]
		if want := isNew && isCircle && c.Machine.View().Level() >= fsm.GuardLevel; want != (result.Refusal != nil) {
			t.Fatalf("%+v has the refusal %v, but whether it needs one is %t", op, result.Refusal, want)
		}
		if result.Transaction != nil {
			earlier.pins = pins
		}
	default:
		b := pick(d, fsm.Bump{Scope: fsm.Minor}, fsm.Bump{Scope: fsm.Patch, From: earlier.Version})
		b.EntityID, b.Ref = id, "c"
		if pins != nil {
			b.Contents = &contents
		}
		c.add(n, b).pins = pins
	}
}

func (c *catalog) isProduct(entity int) bool {
	return slices.ContainsFunc(c.of(entity), func(v *catalogRelease) bool { return v.pins != nil })
}

// inside adds everything that a release contains to a set.
func (v *catalogRelease) inside(set map[*catalogRelease]bool) map[*catalogRelease]bool {
	for _, pin := range v.pins {
		if !set[pin.catalogRelease] {
			set[pin.catalogRelease] = true
			pin.inside(set)
		}
	}
	return set
}

// checkSearch compares a search for one release, in small pages, with a look at every product.
func (c *catalog) checkSearch(t *testing.T, r fsm.Registry, wanted *catalogRelease) {
	d := c.dice
	only := pick(d, -1, d(4))
	want := make(map[fsm.EntityVersion]fsm.Doubt)
	lacksContents := func(v *catalogRelease) bool { return v.pins == nil && c.isProduct(v.entity) }
	for _, v := range c.releases {
		switch inside := v.inside(map[*catalogRelease]bool{}); {
		case v.entity != only && (only >= 0 || !c.isProduct(v.entity)):
		case inside[wanted]:
			want[v.EntityVersion] = ""
		case v.pins == nil || slices.ContainsFunc(slices.Collect(maps.Keys(inside)), lacksContents):
			want[v.EntityVersion] = fsm.DoubtNoContents
		}
	}
	f := fsm.ContainingFilter{Limit: 1 + d(9)}
	f.Components = []fsm.Wanted{{EntityID: pick(d, c.ids[wanted.entity]...), Matches: func(v string) bool { return v == wanted.Version }}}
	if only >= 0 {
		f.EntityID = pick(d, c.ids[only]...)
	}
	for more := true; more; more = f.After != "" {
		hits, next, err := r.Containing(f)
		if err != nil {
			t.Fatal(err)
		}
		f.After = next
		for _, hit := range hits {
			name := fsm.EntityVersion{EntityID: hit.EntityID, Version: hit.Version}
			doubt, expected := want[name]
			end := c.follow(name, hit.Path)
			if !expected || doubt != hit.Doubt || end == nil || doubt == "" && end != wanted || doubt != "" && end.pins != nil {
				t.Fatalf("the search for %v found %v with the path %v and the doubt %q; still expected: %v", wanted.EntityVersion, name, hit.Path, hit.Doubt, want)
			}
			if doubt == "" {
				c.checkPaths(t, hit, wanted)
			}
			delete(want, name)
		}
	}
	if len(want) > 0 {
		t.Fatalf("the search for %v missed %v", wanted.EntityVersion, want)
	}
}

// checkPaths compares the paths of a match with all those that have no pin twice.
func (c *catalog) checkPaths(t *testing.T, hit fsm.Hit, wanted *catalogRelease) {
	product := fsm.EntityVersion{EntityID: hit.EntityID, Version: hit.Version}
	all := map[string]bool{fmt.Sprint(hit.Path): true}
	var walk func(v *catalogRelease, path []fsm.EntityVersion)
	walk = func(v *catalogRelease, path []fsm.EntityVersion) {
		for _, pin := range v.pins {
			if pin.named() == product || slices.Contains(path, pin.named()) {
				continue
			}
			longer := append(slices.Clone(path), pin.named())
			if pin.catalogRelease == wanted {
				all[fmt.Sprint(longer)] = true
			}
			walk(pin.catalogRelease, longer)
		}
	}
	walk(c.follow(product, nil), nil)
	if len(hit.Paths) != min(len(all), 16) || hit.MorePaths != (len(all) > 16) || !slices.Equal(hit.Paths[0], hit.Path) {
		t.Fatalf("%v has the paths %v (more: %t), want %v", product, hit.Paths, hit.MorePaths, all)
	}
	for _, path := range hit.Paths {
		if !all[fmt.Sprint(path)] {
			t.Fatalf("%v has the wrong or repeated path %v", product, path)
		}
		delete(all, fmt.Sprint(path))
	}
}

// follow returns the release at the end of a path, or nil if there is no such path.
func (c *catalog) follow(start fsm.EntityVersion, path []fsm.EntityVersion) *catalogRelease {
	v := c.releases[slices.IndexFunc(c.releases, func(v *catalogRelease) bool { return v.EntityVersion == start })]
	for _, step := range path {
		i := slices.IndexFunc(v.pins, func(p catalogPin) bool { return p.named() == step })
		if i < 0 {
			return nil
		}
		v = v.pins[i].catalogRelease
	}
	return v
}

// compare adds a pair of pins and all pairs inside it to a set, if they differ.
func (c *catalog) compare(old, next catalogPin, found map[[2]catalogPin]bool) {
	pair := [2]catalogPin{old, next}
	if found[pair] || old == next {
		return
	}
	found[pair] = true
	if old.id == "" || next.id == "" || old.pins != nil && next.pins != nil {
		c.compareInside(old, next, found)
	}
}

// hasLost reports whether an earlier release introduced a pin that none of v's versions of that component follows.
func (v *catalogRelease) hasLost(earlier *catalogRelease) bool {
	inherited := cmp.Or(earlier.follows, &catalogRelease{}).inside(map[*catalogRelease]bool{})
	var shipped [len(catalog{}.ids)][]string
	for pin := range v.inside(map[*catalogRelease]bool{}) {
		shipped[pin.entity] = append(shipped[pin.entity], pin.line()...)
	}
	for pin := range earlier.inside(map[*catalogRelease]bool{}) {
		if !inherited[pin] && shipped[pin.entity] != nil && !slices.Contains(shipped[pin.entity], pin.Version) {
			return true
		}
	}
	return false
}

// notes returns the releases, and the missing, later and partial versions of a pair of pins.
func (c *catalog) notes(old, next *catalogRelease) (lists [4][]string) {
	if next == nil {
		return lists
	}
	if old == nil {
		return [4][]string{{next.Version}}
	}
	highestFirst := func(a, b *catalogRelease) int { return slices.Compare(numbers(b.Version), numbers(a.Version)) }
	for _, v := range slices.SortedFunc(slices.Values(c.of(old.entity)), highestFirst) {
		inOld, inNew := slices.Contains(old.line(), v.Version), slices.Contains(next.line(), v.Version)
		isBetween := old.isBelow(v) && v.isBelow(next)
		isGained := inNew && !inOld
		if isGained && next.hasLost(v) {
			lists[3] = append(lists[3], v.Version)
		}
		if i := slices.Index([]bool{isGained, inOld && !inNew, isBetween}, true); i >= 0 {
			lists[i] = append(lists[i], v.Version)
		}
	}
	return lists
}

// allNotes returns the notes of each pair in a comparison. An added pin continues the highest one that was removed elsewhere.
func (c *catalog) allNotes(from, to catalogPin) map[[2]fsm.EntityVersion][4][]string {
	pairs := make(map[[2]catalogPin]bool)
	c.compare(from, to, pairs)
	var removed [len(c.ids)]*catalogRelease
	for pair := range pairs {
		if v := pair[0].catalogRelease; pair[1].id == "" && (removed[v.entity] == nil || removed[v.entity].isBelow(v)) {
			removed[v.entity] = v
		}
	}
	all := make(map[[2]fsm.EntityVersion][4][]string)
	for pair := range pairs {
		old, next := pair[0].catalogRelease, pair[1].catalogRelease
		if old == nil {
			old = removed[next.entity]
		}
		all[[2]fsm.EntityVersion{pair[0].named(), pair[1].named()}] = c.notes(old, next)
	}
	return all
}

func (c *catalog) compareInside(old, next catalogPin, found map[[2]catalogPin]bool) {
	var inner [len(c.ids)][2]catalogPin
	for side, product := range []catalogPin{old, next} {
		for _, pin := range cmp.Or(product.catalogRelease, &catalogRelease{}).pins {
			inner[pin.entity][side] = pin
		}
	}
	for _, pins := range inner {
		c.compare(pins[0], pins[1], found)
	}
}

func (c *catalog) checkCompare(t *testing.T, r fsm.Registry, v *catalogRelease) {
	old := catalogPin{pick(c.dice, c.ids[v.entity]...), v}
	next := catalogPin{pick(c.dice, c.ids[v.entity]...), pick(c.dice, c.of(v.entity)...)}
	want := c.allNotes(old, next)
	got := make(map[[2]fsm.EntityVersion][4][]string)
	all, complete, err := r.Compare(old.named(), next.named(), true)
	versions := func(list []fsm.VersionInfo) (texts []string) {
		for _, v := range list {
			texts = append(texts, v.Version)
		}
		return texts
	}
	for _, d := range all {
		got[[2]fsm.EntityVersion{d.Old, d.New}] = [4][]string{versions(d.Releases), versions(d.Missing), d.Later, d.Partial}
	}
	if fmt.Sprint(want) != fmt.Sprint(got) || !complete || err != nil {
		t.Fatalf("Compare(%v, %v): complete %v, %v; want (-), got (+):\n%s", old.named(), next.named(), complete, err, diff(want, got))
	}
}

// TestProductsAgainstNaiveSearch checks that Containing and Compare agree with a naive walk through the test's own catalog of
// releases. The products are random. They nest, form cycles, and are renamed and corrected.
func TestProductsAgainstNaiveSearch(t *testing.T) {
	cycles := 0
	for seed := range *modelSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newCatalog(t, seed)
			r, _ := throughBackup(t, c.Machine.View()).Registry(grow.Registry)
			for _, v := range c.releases {
				c.checkSearch(t, r, v)
				c.checkCompare(t, r, v)
				if v.inside(map[*catalogRelease]bool{})[v] {
					cycles++
				}
			}
		})
	}
	if cycles == 0 {
		t.Error("no product contained itself")
	}
}

// TestDateOfInitialVersion checks that from ProductLevel on, a record without a ref can backdate an entity's first version once. A
// date after the entity's creation is ignored, and so is every date below that level.
func TestDateOfInitialVersion(t *testing.T) {
	const created, tooLate, first, second = 1e12, 9e12, 5e11, 4e11
	for _, level := range []uint64{fsm.ProductLevel - 1, fsm.ProductLevel} {
		m := fsm.New()
		m.Apply(1, fsm.Entry{Stamp: created, Commands: []fsm.Command{genesis(), {Op: fsm.Upgrade{Level: level}}}})
		mustApply(t, m, defaultRegistry, fsm.Put{Entity: plainEntity("db", "1.0.0")})
		storedDate := func() int64 {
			r, _ := m.View().Registry(defaultRegistry)
			return listVersions(t, r, fsm.VersionFilter{})[0].Timestamp
		}
		want := storedDate()
		for _, date := range []int64{tooLate, first, second} {
			if level == fsm.ProductLevel && date == first {
				want = first
			}
			mustApply(t, m, defaultRegistry, fsm.Record{Versions: []fsm.Recorded{{EntityID: "db", Version: "1.0.0", ReleasedAt: date}}})
			if got := storedDate(); got != want {
				t.Errorf("level %d: after a record with the date %d, got %d, want %d", level, date, got, want)
			}
		}
	}
}

// TestCompareManyPins checks that a comparison lists every release, even if there are too many pins to check whether the new
// version still includes what each release introduced. The releases that it could not check are listed as Partial.
func TestCompareManyPins(t *testing.T) {
	testenv.SkipUnlessWide(t)
	m := machineWithApp(fsm.Put{Entity: entityAtVersion("base", "1.0.0")}, fsm.Put{Entity: entityAtVersion("web", "1.0.0")}, minorOf("web"))
	release := func(id string, pins fsm.Contents) {
		m.Apply(systemEntry(m, fsm.Bump{EntityID: id, Scope: fsm.Minor, Ref: "c", Contents: &pins}))
	}

	// Each of 1,100 releases of app contains base, with its 500 pins. Only the last one changes web.
	var many fsm.Contents
	for i := range 500 {
		id := fmt.Sprint("c", i)
		m.Apply(systemEntry(m, fsm.Put{Entity: entityAtVersion(id, "1.0.0")}))
		many = append(many, fsm.EntityVersion{EntityID: id, Version: "1.0.0"})
	}
	release("base", many)
	for _, web := range append(slices.Repeat([]string{"1.0.0"}, 1099), "1.1.0") {
		release("app", fsm.Contents{{EntityID: "base", Version: "1.1.0"}, {EntityID: "web", Version: web}})
	}
	r, _ := m.View().Registry("shop")
	from, to := fsm.EntityVersion{EntityID: "app", Version: "1.1.0"}, fsm.EntityVersion{EntityID: "app", Version: "1.1100.0"}
	all, complete, err := r.Compare(from, to, withoutDetails)
	if err != nil || !complete || len(all) != 2 {
		t.Fatalf("got %d differences, complete %t, error %v; want those of app and web", len(all), complete, err)
	}
	app, web := all[0], all[1]
	if len(app.Releases) != 1099 || len(web.Releases) != 1 || web.Partial != nil {
		t.Errorf("got %d releases of app, and %+v; want 1099, and one of web without doubts", len(app.Releases), web)
	}

	// The limit of 500,000 steps (maxShipmentSteps) is enough for almost 1,000 releases with 502 pins, the newest first.
	if !slices.Contains(app.Partial, "1.2.0") || slices.Contains(app.Partial, "1.200.0") {
		t.Errorf("got the partial versions %v, want only the oldest ones", app.Partial)
	}
}
