package fsm_test

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// The model relies on package version for parsing, for ordering and for a single PEP 440 step, which have their own
// tests. It has its own arithmetic for the other schemes, and its own search for a free version.

// The calendar formats that the model knows.
const (
	monthly = "calver:YYYY.0M.MICRO"
	weekly  = "calver:YY.WW"
)

// last returns an entity as it is, or as it was when it was deleted.
func (r *modelRegistry) last(id string) fsm.Entity {
	if e, exists := r.entities[id]; exists {
		return e
	}
	return r.graves[id]
}

func (r *modelRegistry) scheme(id string) version.Scheme {
	scheme, _ := version.ParseScheme(r.last(id).Scheme) // modelEntityInShape has checked the name
	return scheme
}

// read returns a version as an entity would store it, if its scheme accepts it.
func (r *modelRegistry) read(id, text string) (string, bool) {
	if v, ok := refParse(text); ok && r.last(id).Scheme == "" {
		return v.String(), true
	}
	_, err := r.scheme(id).Parse(text)
	return text, err == nil
}

func (r *modelRegistry) parse(id, text string) version.Version {
	return version.Adopt(r.scheme(id), text)
}

func (r *modelRegistry) compare(id, a, b string) int { return r.parse(id, a).Compare(r.parse(id, b)) }

func hasPrereleases(scheme string) bool { return scheme == "" || scheme == "pep440" }
func hasLines(scheme string) bool       { return hasPrereleases(scheme) || scheme == "numeric" }

// A modelStep is a scope with its preid.
type modelStep struct {
	scope fsm.Scope
	preid string
}

// depth returns the number that the step increments, counting from 1.
func (s modelStep) depth() int {
	return cmp.Or(map[fsm.Scope]int{fsm.Major: 1, fsm.Premajor: 1, fsm.Minor: 2, fsm.Preminor: 2}[s.scope], 3)
}

func (s modelStep) part() fsm.Scope { return []fsm.Scope{fsm.Major, fsm.Minor, fsm.Patch}[s.depth()-1] }

func isPre(scope fsm.Scope) bool { return scope >= fsm.Premajor && scope <= fsm.Prerelease }

// in returns the step as a scheme reads it in a cascade.
func (s modelStep) in(scheme string) modelStep {
	switch {
	case scheme == "pep440" && !slices.Contains([]string{"", "a", "b", "dev"}, s.preid):
		return modelStep{s.scope, cmp.Or(map[string]string{"alpha": "a", "beta": "b"}[s.preid], "rc")}
	case hasPrereleases(scheme):
		return s
	case s.scope == fsm.Prerelease, s.scope == fsm.Release, s.scope == fsm.Next:
		return modelStep{scope: fsm.Next}
	}
	return modelStep{scope: s.part()}
}

// nextFree counts up from base until it finds a version that is not taken.
func nextFree(scheme, base string, step modelStep, now int64, taken func(string) bool) (next string, code fsm.Code) {
	switch scheme {
	case "":
		return nextSemVer(base, step, taken)
	case "pep440":
		return nextPEP440(base, step, taken)
	}
	for next, code = nextFinal(scheme, base, step, now); code == "" && taken(next); {
		next, code = nextFinal(scheme, next, step, now)
	}
	return next, code
}

// numbers returns the numbers of a version or a line.
func numbers(text string) (all []uint64) {
	for field := range strings.SplitSeq(text, ".") {
		if n, err := strconv.ParseUint(field, 10, 64); err == nil {
			all = append(all, n)
		}
	}
	return all
}

// nextFinal increments a version of a scheme without pre-releases.
func nextFinal(scheme, base string, step modelStep, now int64) (string, fsm.Code) {
	n, date := numbers(base), time.UnixMilli(now).UTC()
	switch scheme {
	case monthly:
		if month := date.Format("2006.01"); month > base {
			return month + ".0", ""
		}
		return fmt.Sprintf("%d.%02d.%d", n[0], n[1], n[2]+1), ""
	case weekly:
		if year, week := date.ISOWeek(); year*100+week > int(2000+n[0])*100+int(n[1]) {
			return fmt.Sprintf("%d.%d", year-2000, week), ""
		}
		return "", fsm.CodeVersionTaken
	}
	depth := len(n)
	if step.scope != fsm.Next {
		depth = min(depth, step.depth())
	}
	if n[depth-1]++; n[depth-1] == 1<<63 || scheme == "counter" && n[0] == 1<<53 {
		return "", fsm.CodeVersionOverflow
	}
	clear(n[depth:])
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(n), "[]"), " ", "."), ""
}

func nextPEP440(base string, step modelStep, taken func(string) bool) (string, fsm.Code) {
	v, err := version.Adopt(version.PEP440{}, base).Increment(version.Step{Scope: step.scope, Preid: step.preid})
	for err == nil {
		switch final := v.Final(); {
		case taken(final.String()):
			label := strings.TrimRight(strings.TrimPrefix(v.String(), final.String()), "0123456789")
			if v, err = final.Increment(version.Step{Scope: step.part()}); label != "" {
				v = version.Adopt(version.PEP440{}, v.String()+label+"0")
			}
		case taken(v.String()):
			v, err = v.Increment(version.Step{Scope: fsm.Prerelease})
		default:
			return v.String(), ""
		}
	}
	return "", fsm.CodeVersionOverflow
}

func (v refVersion) final() refVersion { return refVersion{part: v.part} }

func nextSemVer(base string, step modelStep, taken func(string) bool) (string, fsm.Code) {
	fits := true
	increment := func(v refVersion) refVersion {
		text, ok := refBump(v.String(), step.part())
		fits = fits && ok
		v, _ = refParse(text)
		return v
	}
	v, _ := refParse(base)
	switch {
	case step.scope == fsm.Release:
		v = v.final()
	case !isPre(step.scope):
		v = increment(v)
	case step.scope == fsm.Prerelease && v.pre != "":
		v, _ = refParse(v.nextPre())
		v.pre = refPreid(v.pre, step.preid)
	default:
		v = increment(v.final())
		v.pre = refPreid("0", step.preid)
	}
	for fits {
		switch pre := v.pre; {
		case taken(v.final().String()):
			if v = increment(v.final()); pre != "" {
				v.pre = refRestart(pre)
			}
		case taken(v.String()):
			v, _ = refParse(v.nextPre())
		default:
			return v.String(), ""
		}
	}
	return "", fsm.CodeVersionOverflow
}

// stepDepth returns 1 for a major step, 2 for a minor one and 3 for others.
func stepDepth(old, next version.Version) int {
	depth := 1
	for depth < 4 && old.Part(depth-1) == next.Part(depth-1) {
		depth++
	}
	if old.IsPrerelease() && !next.IsPrerelease() && old.Part(2) == 0 {
		if old.Part(1) == 0 {
			return 1
		} else if depth == 4 {
			return 2
		}
	}
	return min(depth, 3)
}

// refPreid names a pre-release. The preids in these tests are single words, and no version has one of them before a word.
func refPreid(pre, preid string) string {
	first, rest, _ := strings.Cut(pre, ".")
	if preid == "" || first == preid && rest != "" {
		return pre
	}
	return preid + ".0"
}

// refRestart sets the counter of a pre-release to 0.
func refRestart(pre string) string {
	ids := strings.Split(pre, ".")
	for i := len(ids) - 1; i >= 0; i-- {
		if n, ok := new(big.Int).SetString(ids[i], 10); ok && ids[i][0] != '-' && n.Cmp(big.NewInt(1<<53-1)) < 0 {
			ids[i] = "0"
			return strings.Join(ids, ".")
		}
	}
	return pre + ".0"
}
