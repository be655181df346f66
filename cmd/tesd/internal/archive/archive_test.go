package archive_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// Sizes of a cluster.
const (
	oneNode    = 1
	threeNodes = 3
)

// toTheEnd is the time that makes a replay return the last state.
var toTheEnd time.Time

// withRunningBackup runs a test in virtual time, with a cluster whose follower has stored generation 000001. Its base has app
// 1.0.0 in the registry shop, and its file 000002.log has the bumps to 1.1.0 and 1.2.0.
func withRunningBackup(t *testing.T, size int, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMilli(gameStart))) // a restore needs a plausible clock
		s := newSite(t)
		s.prepareCluster(size)
		s.startAll()
		s.run("shop", fsm.Put{Entity: entity("app", "", "1.0.0")})
		s.restartFollower()
		advanceTime(3 * time.Second)
		s.bumpEverySecond(2)
		test(t, s)
	})
}

func (s *site) run(registry string, op fsm.Op) {
	s.t.Helper()
	if r := must(s.Leader().Propose(s.t.Context(), system(registry, op))); r.Refusal != nil {
		s.t.Fatalf("%+v: %v", op, r.Refusal)
	}
	advanceTime(time.Second)
}

func (s *site) bumpEverySecond(times int) {
	for range times {
		s.run("shop", fsm.Bump{EntityID: "app", Scope: fsm.Minor})
	}
}

// followForSeveralGenerations restarts the follower with a new base every three seconds, and returns after 40 seconds.
func (s *site) followForSeveralGenerations() {
	s.baseEvery = 3 * time.Second
	s.restartFollower()
	advanceTime(40 * time.Second)
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }
func (s *site) generations() []string   { return must(filepath.Glob(s.path("0*"))) }

func (s *site) replay(until time.Time) (*archive.Replayed, error) {
	return archive.Replay(s.t.Context(), s.dir, until)
}

func (s *site) edit(name string, change func([]byte) []byte) {
	check(os.WriteFile(s.path(name), change(must(os.ReadFile(s.path(name)))), 0o600))
}

func (s *site) wantReplayEqualsCluster() *archive.Replayed {
	s.t.Helper()
	r, err := s.replay(toTheEnd)
	if err != nil || !r.Proven || r.Problems != nil || r.View.StateHash() != s.Leader().View().StateHash() {
		s.t.Fatalf("the replay gives %+v and %v, want the state of the cluster; the follower said:\n%s", r, err, s.followerLog)
	}
	return r
}

func wantText(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(filepath.ToSlash(fmt.Sprint(got)), filepath.ToSlash(want)) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func seal(body []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)), body)
}

// flipBit damages a file near its end.
func flipBit(text []byte) []byte {
	text[len(text)-5] ^= 1
	return text
}

// TestDamage checks that a damaged or missing file of a generation is reported, and that the follower makes the backup
// usable again.
//
// The generation has three log files. If 000002.log loses entries, the replay notices that at line 1 of 000003.log.
func TestDamage(t *testing.T) {
	cutInHalf := func(text []byte) []byte { return text[:len(text)/2] }
	for _, c := range []struct {
		file   string
		change func([]byte) []byte // nil removes the file
		usable bool
		want   string
	}{
		{file: "base", change: cutInHalf, usable: false, want: "base is damaged or truncated"},
		{file: "base", change: flipBit, usable: false, want: "base is damaged or truncated"},
		{file: "base", change: nil, usable: false, want: "base is missing"},
		{file: "manifest", change: flipBit, usable: true, want: "manifest is damaged"},
		{file: "manifest", change: nil, usable: true, want: "manifest is missing"},
		{file: "000002.log", change: nil, usable: true, want: "entries are missing before line 1"},
		{file: "000002.log", change: cutInHalf, usable: true, want: "entries are missing before line 1"},
		{file: "000003.log", change: flipBit, usable: true, want: "000003.log is damaged"},
	} {
		withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
			// Restart the follower so that it begins 000003.log, and then damage one file.
			s.restartFollower()
			s.bumpEverySecond(1)
			check(s.stopFollower())
			if c.change == nil {
				check(os.Remove(s.path("000001/" + c.file)))
			} else {
				s.edit("000001/"+c.file, c.change)
			}

			// Only a bad base makes the replay fail. Other damage is listed as a problem.
			if r, err := s.replay(toTheEnd); c.usable {
				wantText(t, must(r, err).Problems, c.want)
			} else {
				wantError(t, err, client.ErrVerification, c.want)
			}

			// The follower reports the damage too, and starts new generations.
			s.followForSeveralGenerations()
			wantText(t, s.followerLog, c.want)

			// The check advises moving the damaged generation away, which leaves an exact backup.
			wantText(t, must(archive.Check(t.Context(), s.dir)).Problems, "000001 away")
			check(os.RemoveAll(s.path("000001")))
			s.wantReplayEqualsCluster()
		})
	}
}

// TestLogEndsBeforeItsManifest checks that a replay reports a log without gaps if the manifest says
// that it once reached further.
func TestLogEndsBeforeItsManifest(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		check(s.stopFollower())
		end := s.wantReplayEqualsCluster().View.Index()

		s.edit("000001/manifest", func(text []byte) []byte {
			_, body, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
			return seal(regexp.MustCompile(`"index":\d+`).ReplaceAll(body, fmt.Appendf(nil, `"index":%d`, end+1)))
		})

		wantText(t, must(s.replay(toTheEnd)).Problems, fmt.Sprint("lacks the log after index ", end))
	})
}

// TestOlderBaseReplacesDamagedOne checks that a replay gets past damaged bases by starting from an older one, as long as
// the log in between is complete.
func TestOlderBaseReplacesDamagedOne(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		s.followForSeveralGenerations()
		s.bumpEverySecond(5)
		check(s.stopFollower())

		// Damage every base but the first.
		for _, generation := range s.generations()[1:] {
			s.edit(filepath.Base(generation)+"/base", flipBit)
		}
		r := must(s.replay(toTheEnd))
		if !r.Proven || r.View.StateHash() != s.Leader().View().StateHash() {
			t.Errorf("the replay gives %+v, want the state of the cluster", r)
		}
		wantText(t, r.Problems, "000002/base is damaged")

		// With a hole in the log, the replay fails and suggests the older generation.
		check(os.Remove(s.path("000001/000002.log")))
		_, err := s.replay(toTheEnd)
		wantError(t, err, client.ErrVerification, "you can restore the older "+s.path("000001"))

		// The advice is the same if the newest generation also lacks its manifest.
		check(os.Remove(filepath.Join(slices.Max(s.generations()), "manifest")))
		_, err = s.replay(toTheEnd)
		wantError(t, err, client.ErrVerification, "you can restore the older "+s.path("000001"))
	})
}

// TestIntactLogsLoseNothing checks that damage to the base or the manifest of the newest generation loses no write, as long as
// the logs and an older generation are intact. The replay names the bad file, but still reaches the state of the cluster.
func TestIntactLogsLoseNothing(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		before := time.Now().Add(-time.Millisecond)
		s.followForSeveralGenerations()
		s.baseEvery = time.Hour // so that only the newest log has the next two bumps
		s.restartFollower()
		s.bumpEverySecond(2)
		check(s.stopFollower())
		newest := filepath.Base(slices.Max(s.generations()))
		for name, c := range map[string]struct {
			file   string
			change func([]byte) []byte // nil removes the file
		}{
			"a missing base":       {"base", nil},
			"an empty base":        {"base", func([]byte) []byte { return nil }},
			"a damaged first line": {"base", func(text []byte) []byte { return text[3:] }},
			"a wrong index":        {"base", func(text []byte) []byte { return bytes.Replace(text, []byte(`"index":`), []byte(`"index":1`), 1) }},
			"a missing manifest":   {"manifest", nil},
		} {
			file := newest + "/" + c.file
			intact := must(os.ReadFile(s.path(file)))
			if c.change == nil {
				check(os.Remove(s.path(file)))
			} else {
				s.edit(file, c.change)
			}
			r, err := s.replay(toTheEnd)
			if err != nil || r.Damaged || r.View.StateHash() != s.Leader().View().StateHash() {
				t.Fatalf("with %s, the replay gives %+v and %v, want the state of the cluster", name, r, err)
			}
			wantText(t, r.Problems, file)

			// An undo must read to the end too, so that the later versions stay taken.
			if r := must(s.replay(before)); r.Damaged || r.Undo.Later().StateHash() != s.Leader().View().StateHash() {
				t.Errorf("with %s, an undo gives %+v, and has not seen the last state", name, r)
			}
			check(os.WriteFile(s.path(file), intact, 0o600))
		}
	})
}

// TestRestorablePeriods checks that the periods which Check calls restorable are exact: a replay accepts both ends of each, and
// no time just outside it. A gap in the log splits a period, but a missing base does not, because an older base can replace it.
func TestRestorablePeriods(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		check(s.stopFollower())
		s.bumpEverySecond(60) // so many that the cluster drops entries which the backup lacks
		s.followForSeveralGenerations()
		check(s.stopFollower())
		check(os.Remove(s.path("000003/base")))
		periods := must(archive.Check(t.Context(), s.dir)).Restorable
		if len(periods) != 2 {
			t.Fatalf("got the periods %v, want one on each side of the gap", periods)
		}
		for _, p := range periods {
			for until, want := range map[time.Time]bool{
				p.From.Add(-time.Millisecond): false, p.From: true, p.Until: true, p.Until.Add(time.Millisecond): false,
			} {
				if _, err := s.replay(until); (err == nil) != want {
					t.Errorf("with the period %v, a replay to %v gives the error %v", p, until, err)
				}
			}
		}
	})
}

// TestOnlyDeletion checks that a replay can bring back one deleted registry and leave the others as they are, even if the
// deletion is several generations old. If the log lacks the deletion, the error says why.
func TestOnlyDeletion(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		bringBack := func(id string) (*archive.Replayed, error) {
			return archive.Replay(t.Context(), s.dir, toTheEnd, id)
		}
		s.keep = time.Hour

		// The registry team is deleted in generation 000001, and late during a gap in the backup.
		s.run("team", fsm.Put{Entity: entity("lib", "", "3.0.0")})
		s.run("late", fsm.Put{Entity: entity("lib", "", "4.0.0")})
		s.run("team", fsm.DeleteRegistry{})
		s.followForSeveralGenerations()
		check(s.stopFollower())
		s.run("late", fsm.DeleteRegistry{})
		s.bumpEverySecond(60) // so many that the cluster drops entries which the backup lacks
		s.followForSeveralGenerations()
		check(s.stopFollower())

		// The registry shop keeps all its 62 minor bumps: two from the setup, and 60 from the gap.
		r := must(bringBack("team"))
		team, _ := r.View.Registry("team")
		shop, _ := r.View.Registry("shop")
		lib, _ := team.Entity("lib")
		app, _ := shop.Entity("app")
		if lib.CurrentVersion != "3.0.0" || app.CurrentVersion != "1.62.0" || !r.Proven || r.Problems != nil {
			t.Errorf("got lib %s and app %s in %+v, want 3.0.0, 1.62.0 and no problem", lib.CurrentVersion, app.CurrentVersion, r)
		}
		_, err := bringBack("late")
		wantError(t, err, client.ErrNotFound, "deleted during a gap")

		// Once a log is damaged, the deletion of late could also be in the unreadable part.
		s.edit(filepath.Base(slices.Max(s.generations()))+"/000001.log", flipBit)
		wantText(t, must(bringBack("team")).Problems, "000001.log is damaged")
		_, err = bringBack("late")
		wantError(t, err, client.ErrNotFound, "try another copy of the backup")

		// Without the first generation, the backup begins after the deletion of team.
		check(os.RemoveAll(s.path("000001")))
		_, err = bringBack("team")
		wantError(t, err, client.ErrNotFound, "does not go back to the deletion of registry team")
	})
}

// TestDamagedBaseAfterWipe checks that a replay warns of a possible wipe if the base that would show the wipe is damaged.
func TestDamagedBaseAfterWipe(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour

		// Replace the cluster with an empty one, whose first base is in generation 000002.
		s.crash(s.Nodes...)
		s.prepareCluster(oneNode)
		s.startAll()
		s.followForSeveralGenerations()
		check(s.stopFollower())
		s.edit("000002/base", flipBit)
		wantText(t, must(s.replay(toTheEnd)).Problems, "cannot tell whether the cluster was wiped")
	})
}

// TestMissingGeneration checks that a check notices a missing generation, and names the one before it. A generation that
// only lacks its base does not count as missing.
func TestMissingGeneration(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		s.followForSeveralGenerations()
		check(os.Remove(s.path("000002/base")))
		if after := must(archive.Check(t.Context(), s.dir)).MissingAfter; after != nil {
			t.Errorf("without a base, the check misses the generations after %v, want none", after)
		}
		check(os.RemoveAll(s.path("000002")))
		wantText(t, must(archive.Check(t.Context(), s.dir)).MissingAfter, s.path("000001"))
	})
}

// TestZeroedEnd checks that a log that ends in zeros, as it may after a power loss, is reported until the follower has
// fetched the lost lines again.
func TestZeroedEnd(t *testing.T) {
	for _, ending := range []string{"", "\n"} {
		withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
			before := time.Now().Add(-2 * time.Second)

			// Write two bumps to a new log file, and overwrite that file with zeros.
			s.restartFollower()
			s.bumpEverySecond(2)
			check(s.stopFollower())
			s.edit("000001/000003.log", func(text []byte) []byte { return append(make([]byte, len(text)), ending...) })
			if r := must(archive.Check(t.Context(), s.dir)); !r.EndsInZeros || r.Problems != nil {
				t.Errorf("the check gives %+v, want EndsInZeros and no problem", r)
			}

			// The zeros are a problem for an undo, which has to know all later versions.
			wantText(t, must(s.replay(before)).Problems, "ends in zeros")

			// A restarted follower fetches the bumps again.
			s.restartFollower()
			s.bumpEverySecond(1)
			if s.wantReplayEqualsCluster().EndsInZeros {
				t.Error("the zeros are still reported after the follower has repeated the lost lines")
			}
		})
	}
}

// TestDirectoriesThatAreRefused checks that a follower refuses a directory that is in use, has a newer format, or is not a
// backup.
func TestDirectoriesThatAreRefused(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		// The site's own follower is still running.
		wantError(t, s.follower().Follow(t.Context()), client.ErrConflict, "another process")
		check(s.stopFollower())
		s.edit("000001/manifest", func([]byte) []byte { return seal([]byte(`{"format":2}`)) })
		wantError(t, s.follower().Follow(t.Context()), fsm.ErrNewerFormat, "has format 2")

		// A foreign directory stays untouched, even if its subdirectory has six digits like a generation.
		s.dir = t.TempDir()
		check(os.Mkdir(s.path("202612"), 0o700))
		wantError(t, s.follower().Follow(t.Context()), nil, "it contains 202612")
		if entries := must(os.ReadDir(s.dir)); len(entries) != 1 {
			t.Errorf("the foreign directory now has %v", entries)
		}
	})
}

// TestRemovedDirectory checks that a follower fails if its directory is removed while it runs.
func TestRemovedDirectory(t *testing.T) {
	testenv.SkipOnWindows(t, "to remove a file that is open")
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		check(os.RemoveAll(s.dir))
		s.bumpEverySecond(1)
		wantError(t, s.stopFollower(), os.ErrNotExist, "moved or removed")
	})
}

// TestPruning checks that the follower deletes expired generations, except for the last two and any that contains a
// foreign file.
func TestPruning(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		check(os.WriteFile(s.path("000001/notes.txt"), nil, 0o600))

		// The follower runs for 40 seconds, so the early generations expire. The last 20 seconds must remain restorable.
		s.keep = 20 * time.Second
		s.followForSeveralGenerations()
		if r := must(s.replay(time.Now().Add(-s.keep))); r.Problems != nil || slices.Contains(s.generations(), s.path("000002")) {
			t.Errorf("the generations %q have the problems %q, want none, and no 000002", s.generations(), r.Problems)
		}

		// Now all generations expire at once.
		s.keep = 0
		s.followForSeveralGenerations()
		if all := s.generations(); len(all) != 3 || all[0] != s.path("000001") {
			t.Errorf("got %q, want the last two generations and the one with a foreign file", all)
		}
		s.wantReplayEqualsCluster()
	})
}

// TestPruningAtStart checks that a follower that restarts with a lower Keep removes the expired generations at once, except for
// the last two. It must not wait for the next base, because the disk may be too full for one.
func TestPruningAtStart(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		s.followForSeveralGenerations()
		before := s.generations()
		s.keep, s.baseEvery = 0, time.Hour
		s.restartFollower()
		advanceTime(time.Second)
		if got := s.generations(); len(before) < 3 || !slices.Equal(got, before[len(before)-2:]) {
			t.Errorf("got %q, want the last two of %q", got, before)
		}
		wantText(t, s.followerLog, "Removed "+before[0])
	})
}

// TestPruningWithClockThatIsAhead checks that no generation expires because the cluster's clock
// jumps ahead by more than Keep.
func TestPruningWithClockThatIsAhead(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		s.setProxy(s.changePages(func(_ *clustertest.Node, p *client.LogPage) {
			if p.CompleteUntil != 0 {
				p.CompleteUntil += (2 * time.Hour).Milliseconds()
			}
		}))

		// Each base now seems two hours old, so the follower keeps taking new ones, and prunes.
		s.restartFollower()
		advanceTime(10 * time.Second)
		check(s.stopFollower())

		all := s.generations()
		if slices.Max(all) < s.path("000003") { // the last two are never pruned
			t.Fatalf("the schedule was not reached: got the generations %q, want a third one", all)
		}
		if all[0] != s.path("000001") {
			t.Errorf("got the generations %q, want all from 000001 on", all)
		}
	})
}

// TestPruningAfterRollback checks that the only record of an acknowledged write is not pruned if
// the cluster's disks are rolled back while the follower starts a new generation.
func TestPruningAfterRollback(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		// Only the requests for the current generation report a time as stored.
		isForDownload := func(r *http.Request) bool { return r.URL.Query().Get("stored") == "0" }
		var downloadedPages atomic.Int64
		s.setProxy(func(r *http.Request, w *httptest.ResponseRecorder) {
			if isForDownload(r) && w.Code == http.StatusOK {
				downloadedPages.Add(1)
			}
		})

		// After its first page, the follower downloads a generation that ends with app 1.2.0. It
		// cannot adopt that yet, because its next request is held.
		check(s.stopFollower())
		var polls atomic.Int64
		releasePoll := s.hold(func(r *http.Request) bool {
			return r.URL.Path == "/cluster/log" && !isForDownload(r) && polls.Add(1) > 1
		})
		defer releasePoll()
		s.keep, s.baseEvery = 0, 3*time.Second
		s.restartFollower()
		s.Wait("no generation is downloaded", time.Minute, func() bool { return downloadedPages.Load() == 1 })

		// The bump to 1.3.0 reaches generation 000001, but the download's request for it is held.
		node := s.Leader()
		lastKept := must(node.Log.LastIndex())
		s.bumpEverySecond(1)
		releaseDownload := s.hold(isForDownload)
		defer releaseDownload()
		releasePoll()
		synctest.Wait()

		// The disk loses that bump, and the download gets a bump to 2.0.0 instead.
		s.crash(node)
		check(node.Log.DeleteRange(lastKept+1, must(node.Log.LastIndex())))
		s.startAll()
		s.run("shop", fsm.Bump{EntityID: "app", Scope: fsm.Major})
		releaseDownload()
		synctest.Wait()
		if got := downloadedPages.Load(); got != 2 {
			t.Fatalf("the schedule was not reached: the download got %d pages, want one on each side of the rollback", got)
		}

		// Later generations come and expire.
		advanceTime(25 * time.Second)
		check(s.stopFollower())

		wantText(t, s.followerLog, "Removed "+s.path("000002"))
		r, err := archive.Replay(t.Context(), s.path("000001"), toTheEnd)
		if err != nil {
			t.Fatalf("replaying the generation with the lost bump: %v; the follower said:\n%s", err, s.followerLog)
		}
		shop, _ := r.View.Registry("shop")
		if app, _ := shop.Entity("app"); app.CurrentVersion != "1.3.0" {
			t.Errorf("generation 000001 ends with app %s, want 1.3.0", app.CurrentVersion)
		}
	})
}

// TestBaseFromClockThatIsBehind checks that a replay to a time does not start from a later base whose timestamp is too
// early.
func TestBaseFromClockThatIsBehind(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.keep = time.Hour
		before, want := time.Now().Add(-time.Millisecond), s.Leader().View().Index()
		s.bumpEverySecond(1)
		s.followForSeveralGenerations()
		check(s.stopFollower())

		// Date the second base back by 50 seconds, so that it seems to precede the bump that it contains.
		s.edit("000002/base", func(text []byte) []byte {
			head, snapshot, _ := bytes.Cut(text, []byte("\n"))
			var base client.LogBase
			check(json.Unmarshal(head, &base))
			base.Time -= 50_000
			return repairChecksum(slices.Concat(must(json.Marshal(base)), []byte("\n"), snapshot))
		})
		if r := must(s.replay(before)); r.Index != want || r.Problems != nil {
			t.Errorf("got %+v, want index %d and no problem", r, want)
		}
	})
}

// TestEntriesFromTheFuture checks that a replay to a time reports a problem if entries were stamped by a clock that was
// ahead.
func TestEntriesFromTheFuture(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		// The proxy moves each entry an hour ahead, and drops the state hash, which would no longer match.
		s.setProxy(s.changePages(func(_ *clustertest.Node, p *client.LogPage) {
			p.StateHash = ""
			for i, e := range p.Entries {
				entry := must(fsm.DecodeEntry(e.Data))
				var commands [][]byte
				for _, c := range entry.Commands {
					commands = append(commands, fsm.EncodeCommand(nil, c))
				}
				p.Entries[i].Data = must(fsm.JoinEntry(entry.Stamp+time.Hour.Milliseconds(), commands))
			}
		}))
		s.bumpEverySecond(1)
		advanceTime(2 * time.Minute)
		wantText(t, must(s.replay(time.Now().Add(-10*time.Second))).Problems, "clock seems to have been ahead")
	})
}

// TestGap checks that a backup continues after the follower has missed a part of the log, and that a replay refuses the
// times in that gap.
func TestGap(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		// While the follower is stopped, 60 bumps make the cluster drop the entries that the follower needs next.
		check(s.stopFollower())
		inGap := time.Now().Add(time.Second)
		s.bumpEverySecond(60)
		s.followForSeveralGenerations()
		continued := s.wantReplayEqualsCluster().Continued
		if len(continued) != 1 || continued[0].Generation != s.path("000001") || !continued[0].NextBase.After(inGap) {
			t.Errorf("got the continued generations %v, want 000001 with a time after the gap", continued)
		}

		// The error for a time in the gap suggests the nearest times, and those work.
		_, err := s.replay(inGap)
		wantError(t, err, client.ErrGap, "does not cover")
		_, nearest, _ := strings.Cut(err.Error(), "can restore are ")
		for text := range strings.SplitSeq(nearest, " and ") {
			if r, err := s.replay(must(time.Parse(time.RFC3339, text))); err != nil || r.Problems != nil {
				t.Errorf("the advised time %s gives %+v and %v, want no problem", text, r, err)
			}
		}

		// The first generation alone does not know the later versions, so an undo from it reports a problem.
		alone := must(archive.Replay(t.Context(), s.path("000001"), inGap.Add(-3*time.Second)))
		wantText(t, alone.Problems, "restore the whole directory")
	})
}

// TestForks checks that a replay refuses a directory with two histories, which arise when the cluster is wiped or restored
// to an earlier state. A cluster that is restored from the end of the backup continues the same history.
func TestForks(t *testing.T) {
	for _, from := range []string{"nothing", "an earlier state", "the end"} {
		withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
			states := map[string]fsm.View{"an earlier state": s.Leader().View()}
			s.bumpEverySecond(1)
			states["the end"] = s.Leader().View()

			// Replace the cluster with one that starts from the chosen state.
			s.crash(s.Nodes...)
			s.prepareCluster(oneNode)
			if state, ok := states[from]; ok {
				s.restore(state)
			}
			s.startAll()
			s.followForSeveralGenerations()
			wantText(t, string(must(os.ReadFile(s.path("000001/ended")))), "its id is now")

			// The remedy for a fork is to remove the old generation.
			if from != "the end" {
				_, err := s.replay(toTheEnd)
				wantError(t, err, client.ErrGap, "does not descend from "+s.path("000001"))
				wantText(t, must(archive.Check(t.Context(), s.dir)).Forks, slices.Max(s.generations()))
				check(os.RemoveAll(s.path("000001")))
			}
			s.wantReplayEqualsCluster()
		})
	}
}

// TestWrongHashOfOneNode checks that a replay fails if it does not match the last state hash that a node reported, and
// suggests a time that it can prove.
func TestWrongHashOfOneNode(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		s.setProxy(s.changePages(func(_ *clustertest.Node, p *client.LogPage) { p.StateHash = "diverged" }))
		s.bumpEverySecond(1)
		_, err := s.replay(toTheEnd)
		wantError(t, err, client.ErrVerification, "does not match the state hash")
		_, advice, _ := strings.Cut(err.Error(), "--until ")
		advice, _, _ = strings.Cut(advice, ";")
		if r := must(s.replay(must(time.Parse(time.RFC3339, advice)))); !r.Proven {
			t.Errorf("the advised time gives %+v, want a proven state", r)
		}

		// A later, correct hash makes the whole backup usable again.
		s.setProxy(nil)
		advanceTime(2 * time.Second)
		s.wantReplayEqualsCluster()
	})
}

// TestChoiceOfNodes checks that the backup's follower tries other nodes until it gets an intact base, and reads the log
// from whichever node is the leader.
func TestChoiceOfNodes(t *testing.T) {
	withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
		var asked string
		check(s.stopFollower())
		s.dir = t.TempDir()

		// The proxy notes which node is asked for the log, and truncates every base but that of n3.
		s.setProxy(func(r *http.Request, w *httptest.ResponseRecorder) {
			if r.URL.Path == "/cluster/log" {
				asked = r.URL.Host
			} else if r.URL.Path == "/cluster/backup" && r.URL.Host != "n3" {
				w.Body.Truncate(w.Body.Len() - 1)
			}
		})
		s.restartFollower()
		for range 3 {
			check(s.Leader().Current().TransferLeadership(t.Context(), s.Follower().ID))
			advanceTime(12 * time.Second)
			s.wantReplayEqualsCluster()
			if leader := s.Leader().ID; asked != leader {
				t.Errorf("the follower asks %s, want the leader %s", asked, leader)
			}
		}
	})
}

// TestLoadBalancer checks that the follower continues its generation as long as some node behind a load balancer has the log.
// Two of every three requests are told that the entries were dropped. A follower that believed them would start a second
// generation.
func TestLoadBalancer(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		check(s.stopFollower())
		s.dir = t.TempDir()
		requests := 0
		s.setProxy(func(r *http.Request, w *httptest.ResponseRecorder) {
			if strings.HasPrefix(r.URL.Path, "/cluster/") {
				requests++
			}
			if requests%3 != 0 {
				w.Code = http.StatusGone
				w.Body = bytes.NewBufferString(`{"error":{"code":"REVISION_COMPACTED","message":"why"}}`)
			}
		})
		s.restartFollower()
		s.bumpEverySecond(15)
		advanceTime(5 * time.Second)
		s.wantReplayEqualsCluster()
		if len(s.generations()) != 1 {
			t.Errorf("got the generations %q, want one", s.generations())
		}
	})
}

// TestRefusedToken checks that a follower stops when it loses its access, and that a replay then warns that the backup may
// lack a revocation.
func TestRefusedToken(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		before := time.Now().Add(-time.Second)

		// The follower has no token, so revoking anonymous access locks it out.
		s.run("", fsm.AllowAccess{Grant: fsm.Grant{Name: "root", Secret: fsm.Hash{1}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}})
		s.run("", fsm.RevokeAccess{Name: fsm.Anonymous})
		wantError(t, s.stopFollower(), client.ErrNotAllowed, "needs a token")
		wantText(t, must(s.replay(before)).Problems, "revoke it again")

		// Zero the last log file. The next follower is refused too and cannot fetch those lines again, so both warnings remain.
		last := filepath.Base(slices.Max(must(filepath.Glob(s.path("000001/*.log")))))
		s.edit("000001/"+last, func(text []byte) []byte { return make([]byte, len(text)) })
		wantError(t, s.follower().Follow(t.Context()), client.ErrNotAllowed, "needs a token")
		if r := must(s.replay(toTheEnd)); !r.TokenRefused || !r.EndsInZeros {
			t.Errorf("the replay gives %+v, want TokenRefused and EndsInZeros", r)
		}
	})
}

// TestStatus checks that the cluster's status never overstates how far the backup has got, and warns when the backup is
// more than five minutes behind.
func TestStatus(t *testing.T) {
	withRunningBackup(t, oneNode, func(t *testing.T, s *site) {
		check(s.stopFollower())
		status := must(s.client().Cluster(t.Context()))
		until := status.BackupCompleteUntil
		if until == 0 || until > s.wantReplayEqualsCluster().CompleteUntil.UnixMilli() || status.Warnings != nil {
			t.Errorf("got the status %+v, want a time that the backup has reached, and no warning", status)
		}
		advanceTime(6 * time.Minute)
		wantText(t, must(s.client().Cluster(t.Context())).Warnings, "The continuous backup is 6m")
	})
}

// TestFormat1 checks that a directory that release 0.7.0 wrote still replays to the state hash that its cluster reported. In
// that state, app is at 1.2.0. Never write its files again.
func TestFormat1(t *testing.T) {
	r := must(archive.Check(t.Context(), "testdata/format1"))
	registry, _ := r.View.Registry(client.DefaultRegistry)
	if app, _ := registry.Entity("app"); !r.Proven || r.Problems != nil || app.CurrentVersion != "1.2.0" {
		t.Errorf("got %+v with app %s, want a proven state with 1.2.0", r, app.CurrentVersion)
	}
}

// FuzzReplay checks that no content of a generation makes a check or an undo panic, and that damage never yields a state that
// the cluster did not have. With repair, the checksums are made to match, so that the content gets read; any state is then
// allowed.
func FuzzReplay(f *testing.F) {
	read := func(name string) []byte { return must(os.ReadFile("testdata/format1/000001/" + name)) }
	for _, repair := range []bool{false, true} {
		f.Add(read("manifest"), read("base"), read("000002.log"), repair)
	}
	original := must(archive.Check(f.Context(), "testdata/format1"))
	reported := string(read("000001.log")) + string(read("000002.log")) // has the hash of every state in the log
	f.Fuzz(func(t *testing.T, manifest, base, log []byte, repair bool) {
		if repair {
			base = repairChecksum(base)
			manifest, log = reseal(manifest), reseal(log)
		}
		dir := t.TempDir()
		for name, content := range map[string][]byte{"manifest": manifest, "base": base, "000001.log": log} {
			check(os.WriteFile(filepath.Join(dir, name), content, 0o600))
		}
		r, err := archive.Check(t.Context(), dir)
		if err == nil && !repair && !strings.Contains(reported, r.StateHash) {
			t.Errorf("damage has changed the state: %+v", r)
		}
		if r, err := archive.Replay(t.Context(), dir, time.UnixMilli(original.View.Stamp()-1)); err == nil {
			m := must(fsm.Restore(backupOf(r.View)))
			must(r.Undo.Finish(m, "undone", 0))
			must(fsm.Restore(backupOf(m.View())))
		}
	})
}

// repairChecksum repairs the checksum of a base.
func repairChecksum(base []byte) []byte {
	content := base[:max(0, len(base)-sha256.Size)]
	return slices.Concat(content, new(sha256.Sum256(content))[:])
}

func reseal(lines []byte) (sealed []byte) {
	for text := range bytes.Lines(lines) {
		_, body, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
		sealed = append(sealed, seal(body)...)
	}
	return sealed
}
