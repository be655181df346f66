package chaos_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/chaos"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestPlantedBugs checks the chaos harness itself. Each case plants a bug in the nodes, stores or servers, and the harness must
// report it within eight seeds. A text such as "kept: " is the name of the guarantee that the report must call broken.
//
// The constants of historycheck.Property define the guarantees. Most bugs show only when something fails, so each case also names the
// faults to inject. The fault "planted" is one that the case brings itself. Each further seed has more bursts of faults.
func TestPlantedBugs(t *testing.T) {
	testenv.SkipUnlessFull(t)
	quorum := []string{"leader deposed while paused", "paused", "isolated from everyone", "split in two"}
	crashes := []string{"leader crashed", "follower crashed", "all crashed"}
	watched := []string{"cut off from the other nodes alone", "leader crashed"}
	tests := []struct {
		name   string
		finds  string // a finding must contain one of these texts, which | separates
		faults []string
		plant  func(*chaos.Options)
	}{
		{"acknowledged before it is committed", "kept: ", quorum, acknowledgeAtOnce},
		{"acknowledged before it is on disk", "kept: |another state", []string{"all crashed"}, writeLater},
		{"unknown reported as not applied", "unapplied: |once: ", crashes, claimNotApplied},
		{"unknown reported as not applied over HTTP", "unapplied: |once: ", []string{"connections reset"}, denyUnknown},
		{"read index without the quorum", "ordered: ", quorum, trustLeadership},
		{"an earlier read served as a new one", "ordered: ", quorum, rememberReads},
		{"read of what is not committed", "served: |ordered: ", quorum, readTail},
		{"read one revision too early", "served: ", crashes, readTooEarly},
		{"cascade in parts", "sequential: |kept: ", crashes, splitCascade},
		{"key forgotten on a repeat", "once: ", crashes, forgetKeys},
		{"keys missing from snapshots", "once: ", crashes, loseKeys},
		{"record missing from snapshots", "another state|different states|state of this node differs|served: ", crashes, loseRecord},
		{"If-Match ignored", "conditional: ", crashes, ignoreIfMatch},
		{"expected version ignored", "conditional: ", crashes, ignoreExpected},
		{"one response for two requests", "kept: ", crashes, shareResults},
		{"signed with another key", "signed: ", crashes, signWrongly},
		{"late write not fenced", "log entry|another state|kept: ", []string{"writes to the log hang", "leader deposed while paused", "restarted"}, abandonWrites},
		{"lost disk under the old name", "kept: |another state", []string{"planted"}, forgetVotes},

		{"abandoned version freed", "exclusive: ", crashes, freeAbandoned},
		{"reverted version freed", "exclusive: ", crashes, freeReverted},
		{"version of a shared reservation freed", "exclusive: ", crashes, freeShared},
		{"version of a running job freed", "held: ", crashes, loseLeases},
		{"once ignored", "once: runs of", crashes, ignoreOnce},
		{"once matches a prefix of the ref", "exclusive: ", crashes, shortenRefs},
		{"releases of a branch overlap", "serial: ", crashes, splitBranch},
		{"tree of a release ignored", "serial: ", crashes, ignoreTree},
		{"hotfix not replicated", "did not allocate", crashes, skipHotfixes},

		{"watch resumed one too late", "resumable: ", watched, func(o *chaos.Options) { shiftSince(o, +1) }},
		{"watch resumed one too early", "resumable: ", watched, func(o *chaos.Options) { shiftSince(o, -1) }},
		{"event repeated after a snapshot", "unique: ", []string{"given a snapshot"}, repeatAfterSnapshot},
		{"event lost at a snapshot", "reliable: ", []string{"given a snapshot"}, loseAtSnapshot},
		{"watchers not woken", "is not told at once: ", watched, loseWakeups},
		{"bookmark ahead of events", "bookmarkable: ", watched, bookmarkOfNode},
		{"watch begins before the read index", "fresh: ", watched[:1], readWhatIsThere},
		{"gap reported where none is", "true gap: ", watched, gapTooEarly},
		{"filter forgotten", "filtered: ", watched, forgetFilter},
		{"event told after the next one", "ordered: watcher", watched, swapEvents},
		{"watchers greeted twice", "protocol: ", watched, repeatHello},
		{"two transactions in one event", "atomic: ", watched, mergeChanges},
	}
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(8) {
				o := chaos.Options{Seed: uint64(100*i) + seed, Storms: 2 + 2*int(seed), Faults: test.faults, Direct: 32, Think: 40 * time.Millisecond}
				test.plant(&o)
				if o.Watchers > 0 {
					o.Storms, o.Direct, o.DefaultTiming = 1+int(seed), 12, true
				}
				r := runOnce(t, o)
				found := slices.IndexFunc(r.Findings, func(err error) bool {
					return slices.ContainsFunc(strings.Split(test.finds, "|"), func(says string) bool { return strings.Contains(err.Error(), says) })
				})
				if found >= 0 {
					t.Logf("found with seed %d, in %d operations: %v", seed, r.Operations, r.Findings[found])
					return
				}
				t.Logf("not found with seed %d, in %d operations and %d findings: %v", seed, r.Operations, len(r.Findings), r.Findings[:min(len(r.Findings), 2)])
			}
			t.Error("the bug is not found")
		})
	}
}

// TestNothingPlanted is the control for TestPlantedBugs: without a bug, the harness must find nothing.
func TestNothingPlanted(t *testing.T) {
	testenv.SkipUnlessWide(t)
	findings := runOnce(t, chaos.Options{Storms: 6, Direct: 32, Releasers: 16, Think: 40 * time.Millisecond}).Findings
	for _, err := range findings[:min(len(findings), 10)] {
		t.Error(err)
	}
}
