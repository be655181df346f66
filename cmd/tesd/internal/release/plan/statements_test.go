package plan_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/version"
)

// TestNoCompatibleVersionAgainstASign checks that no history with an uncovered sign of a break gets
// a compatible version, whatever the order of signs, footers, reverts, squashes and releases.
//
// The judge reads no message and pairs no commits. Each sign comes with a line in a file of its
// own, so the trees show which signs users would get, and which the author of a footer had.
func TestNoCompatibleVersionAgainstASign(t *testing.T) {
	seeds := 40
	if testenv.Long() {
		seeds = 500
	}
	outcomes := make(map[string]int)
	for seed := range seeds {
		s := newStory(t, uint64(seed))
		for len(s.repo.commits) < maxCommits-3 {
			s.step()
			outcome, wrong := s.judge()
			if wrong != "" {
				t.Fatalf("seed %d: %s after the steps %q", seed, wrong, s.history)
			}
			outcomes[outcome]++
		}
	}
	for _, outcome := range []string{"refused", "incompatible", "covered"} {
		if outcomes[outcome] < seeds/10 {
			t.Errorf("only %d plans with a sign were %s, so the histories test too little", outcomes[outcome], outcome)
		}
	}
}

// A story is a random history of the packages a and b.
type story struct {
	t        *testing.T
	random   *rand.Rand
	repo     *repository
	history  []string
	versions map[string]string // the last release of each package

	signs   []line               // each stands for a change that a sign calls breaking
	footers map[*commit][]string // the packages whose version a commit states
	undone  map[*commit]bool
}

func newStory(t *testing.T, seed uint64) *story {
	s := &story{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), repo: newRepository(t, nil), versions: map[string]string{"a": "1.0.0", "b": "1.0.0"},
		footers: make(map[*commit][]string), undone: make(map[*commit]bool),
	}
	s.do("tag a@1.0.0 b@1.0.0")
	return s
}

func (s *story) do(step string) {
	s.history = append(s.history, step)
	s.repo.do(step)
}

func (s *story) pick(choices ...string) string { return choices[s.random.IntN(len(choices))] }

// step adds at most three commits, or a release.
func (s *story) step() {
	switch s.pick("commit", "commit", "commit", "revert", "revert", "squash", "merge", "release", "release") {
	case "commit":
		s.commit()
	case "revert":
		number := s.random.IntN(len(s.repo.commits))
		if c := s.repo.commits[number]; number > 0 && s.repo.head().contains(c) && s.isInEffect(c) {
			s.undone[c] = true
			s.do(fmt.Sprint("revert ", number))
		}
	case "squash":
		s.squash()
	case "merge":
		s.merge()
	case "release":
		s.release()
	}
}

// isInEffect reports whether HEAD still has all changes of a commit, so that git can revert it.
func (s *story) isInEffect(c *commit) bool {
	changed := s.repo.changedLines(plan.Diff{From: c.parents[0].id, To: c.id})
	for l, isAdded := range changed {
		if s.repo.head().tree[l] != isAdded {
			return false
		}
	}
	return len(changed) > 0 && !s.undone[c]
}

// commit adds a harmless change, a footer, or a sign in one of its forms.
func (s *story) commit() {
	pkg, number := s.pick("a", "b"), len(s.repo.commits)
	file := fmt.Sprintf("%s/%d", pkg, number)
	form := s.pick("fix: N", "fix: N", "footer", "footer", "fragment", "feat!: N", "fix: [BREAKING] N", "fix: N\n\nBreaking: it is gone")
	switch form {
	case "fix: N":
	case "footer":
		major, _, _ := strings.Cut(s.versions[pkg], ".")
		s.do(fmt.Sprintf("%s|chore: %d\n\nRelease-As: %s.%d.0", file, number, major, 20+number))
		s.footers[s.repo.head()] = []string{pkg}
		return
	case "fragment":
		file, form = fmt.Sprintf("%s/news/%d.breaking.md", pkg, number), "fix: N"
		fallthrough
	default:
		s.signs = append(s.signs, line{file, number + 1})
	}
	s.do(file + "|" + strings.Replace(form, " N", fmt.Sprint(" change ", number), 1))
}

// branch makes two commits on a new branch, and returns to main.
func (s *story) branch() (name string, commits []*commit) {
	name = fmt.Sprint("topic", len(s.repo.commits))
	s.do("on " + name)
	s.commit()
	s.commit()
	s.do("on main")
	return name, s.repo.commits[len(s.repo.commits)-2:]
}

// squash lists the messages of a branch as a forge does. Its footers speak for all that it changes.
func (s *story) squash() {
	name, commits := s.branch()
	s.do("squash " + name + "|" + s.pick("fix: ", "") + name + "\n\n* " + commits[0].message + "\n\n* " + commits[1].message)
	if s.footers[commits[0]] != nil || s.footers[commits[1]] != nil {
		for l := range s.repo.changedLines(plan.Diff{From: s.repo.head().parents[0].id, To: s.repo.head().id}) {
			s.footers[s.repo.head()] = append(s.footers[s.repo.head()], l.file[:1])
		}
	}
}

func (s *story) merge() {
	name, _ := s.branch()
	s.do("merge " + name)
}

// release tags what tesd would release, or only the patch that an argument gives b.
func (s *story) release() {
	p := s.plan(strings.Fields(s.pick("", "b=patch")))
	for _, r := range p.Releases {
		if p.Refusals() == nil {
			s.versions[r.EntityID] = r.NewVersion
			s.do("tag " + r.Tag())
		}
	}
}

func (s *story) plan(args []string) *plan.Plan {
	packages := []string{"a " + s.versions["a"], "b " + s.versions["b"]}
	p, err := scenario{packages: packages, history: s.history, args: args, adjustChanges: s.addFragments}.plan(s.t)
	if err != nil {
		s.t.Fatalf("%v after the steps %q", err, s.history)
	}
	return p
}

// addFragments adds the fragments of HEAD. They count as misnamed, so no release deletes them.
func (s *story) addFragments(bases *plan.Bases, changes *plan.Changes) {
	const text = "It is gone."
	settings, _ := intent.FindTowncrier(".", func(name string) *manifest.File {
		f, _ := manifest.Decode(name, []byte("[tool.towncrier]\ndirectory = 'news'"))
		return f
	})
	changes.News = make(map[*plan.Package]plan.News)
	for _, sign := range s.signs {
		if pkg := bases.Package(sign.file[:1]); s.repo.head().tree[sign] && strings.Contains(sign.file, "/news/") {
			files := append(changes.News[pkg].Misnamed, intent.Fragment{Path: sign.file, Content: []byte(text)})
			changes.News[pkg] = plan.News{Settings: settings, Misnamed: files}
		}
	}
	changes.ReadOld = func(names []string) (plan.OldFiles, error) {
		files := make(plan.OldFiles)
		for _, name := range names {
			if s.repo.content(name) != "" {
				files[name] = []byte(text)
			}
		}
		return files, nil
	}
}

// judge plans a release. It says how the plan has dealt with a new sign, or what is wrong with it.
func (s *story) judge() (outcome, wrong string) {
	p := s.plan(nil)
	if p.Refusals() != nil && len(s.signs) == 0 {
		return "", fmt.Sprintf("a history without signs is refused: %v", p.Refusals())
	}
	for _, r := range p.Releases {
		last := version.ParseAny(s.versions[r.EntityID])
		released := s.repo.get(s.repo.tags[r.EntityID+"@"+last.String()].Commit)
		for _, sign := range s.signs {
			switch {
			case sign.file[:1] != r.EntityID, !s.repo.head().tree[sign], released.tree[sign]:
			case p.Refusals() != nil:
				outcome = "refused"
			case r.New.Part(0) > last.Part(0):
				outcome = "incompatible"
			case s.isCovered(sign, released):
				outcome = "covered"
			default:
				return "", fmt.Sprintf("%s is compatible against the sign for %s", r, sign.file)
			}
		}
	}
	return outcome, ""
}

// isCovered reports whether the author of a footer since the last release has had a sign.
func (s *story) isCovered(sign line, released *commit) bool {
	for footer, packages := range s.footers {
		isUnreleased := s.repo.head().contains(footer) && !released.contains(footer)
		hasHad := slices.ContainsFunc(s.repo.commits, func(c *commit) bool { return footer.contains(c) && c.tree[sign] })
		if isUnreleased && hasHad && slices.Contains(packages, sign.file[:1]) {
			return true
		}
	}
	return false
}
