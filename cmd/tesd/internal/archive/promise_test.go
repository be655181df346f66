package archive_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var seeds = flag.Int("seeds", testenv.Scale(2, 4, 100), "number of seeds in TestPromise")

// TestPromise checks that a restore from a continuous backup loses no write that was acknowledged before the time that it
// reports, and that an undo to an earlier time never lets a version be handed out twice. No restore may
// issue a revision again.
//
// Each seed sends random commands to three nodes while nodes and the follower crash. It then destroys and restores the cluster,
// and does all that a second time. A restored state must equal a replay of the nodes' own Raft log. An undo must agree with an
// [oracle], which knows what the clients were told, also while the clients go on working in a [game].
//
// Odd seeds have history-keep. Half of the seeds send the undos of their clusters through [restore.Run].
func TestPromise(t *testing.T) {
	counts := make(map[string]int)
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if findings := playSeed(t, seed, noBug, counts); findings != nil {
				t.Errorf("the first of %d findings: %v", len(findings), findings[0])
			}
		})
	}

	// The seeds prove little unless they have reached each of these situations.
	t.Log(counts)
	for _, name := range []string{
		"restores", "restores with a loss", "refused with VERSION_TAKEN", "renames and merges", "repeated responses", "versions that a token may not free",
		"versions that their job has lost", "releases that came back", "undos of only one registry", "undos by restore.Run",
	} {
		if counts[name] == 0 {
			t.Errorf("too little has happened: no %s", name)
		}
	}
	if rare := "pins that got another id"; testenv.Full() && counts[rare] == 0 {
		t.Errorf("too little has happened: no %s", rare)
	}
}

// A disaster is the run of one seed.
type disaster struct {
	*site
	*verdict
	teams
	bug         bug
	runsRestore bool

	// These belong to the current cluster.
	logs    *clustertest.Archive // of all its nodes
	initial fsm.View
	oracle  *oracle // of the initial state
	acks    []ack
}

// An ack says how far the log was applied when a client got a response.
type ack struct {
	at    time.Time
	index uint64
}

// A truth is the result of an entry of the true log.
type truth struct {
	entry     fsm.Entry
	view      fsm.View
	responses []response
}

func playSeed(t *testing.T, seed int, b bug, counts map[string]int) []finding {
	v := &verdict{counts: counts}
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMilli(gameStart)))
		d := &disaster{site: newSite(t), verdict: v, teams: newTeams(random), bug: b, oracle: newOracle(v)}
		d.historyKeep = uint64(seed % 2 * 5)
		d.runsRestore = (seed%4 == 1 || seed%4 == 2) && b.unseen == nil // that bug is planted in the steps by hand
		d.baseEvery = pick(d.random, 2*time.Second, 10*time.Second, time.Hour)
		d.keep = pick(d.random, 20*time.Second, time.Hour)
		d.setProxy(d.changePages(b.page))
		state := fsm.New().View()
		for round := 0; round < 2 && d.findings == nil; round++ {
			d.found(state)
			for range 120 {
				d.step()
			}
			state = d.recover(d.destroy())
		}
		check(d.stopFollower())
		counts["gaps"] += strings.Count(d.followerLog, "no node has the entries")
		counts["bases"] += strings.Count(d.followerLog, "Started generation")
	})
	playGames(v, seed, b)
	return v.findings
}

// playGames plays from empty clusters. Unlike a disaster, it does exactly the same whenever it gets the same seed.
func playGames(v *verdict, seed int, b bug) {
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	for _, historyKeep := range []uint64{0, 3, 20} {
		g := &game{verdict: v, teams: newTeams(random), bug: b}
		g.found(historyKeep)
		g.play(3)
	}
}

// found starts a cluster with a state, which may be empty, and waits for its first base.
func (d *disaster) found(state fsm.View) {
	d.prepareCluster(3)
	d.logs, d.initial, d.acks = clustertest.NewArchive(), state, nil
	for _, n := range d.Nodes {
		d.logs.Keep(n)
	}
	if state.Founded() {
		d.initial = d.restore(state)
		filler := new(clustertest.Node) // the record of the logs must begin at index 1
		filler.Wipe()
		d.logs.Keep(filler)
		for i := range state.Index() {
			check(filler.Log.StoreLog(&raft.Log{Index: i + 1, Term: 1, Type: raft.LogNoop}))
		}
	}
	d.startAll()
	d.restartFollower()
	advanceTime(8 * time.Second)
}

func (d *disaster) step() {
	switch n := d.random.IntN(100); {
	case n < 90:
		leader := d.Leader()
		d.propose(leader, d.next(leader.View()))
	case n < 92:
		d.killFollower()
		if !d.chance(3) {
			d.restartFollower()
		}
	case n < 95:
		d.restartFollower()
	case n < 97:
		d.startAll()
		d.crash(pick(d.random, d.Nodes...))
	case n < 98:
		d.crash(d.Nodes...)
		d.startAll()
	case n < 99:
		d.deposeLeader()
	default:
		if op, err := d.Leader().Current().KeyRotation(d.t.Context(), true); err == nil {
			d.propose(d.Leader(), system("", op))
		}
	}
}

// propose sends a command, and lets some time pass.
func (d *disaster) propose(n *clustertest.Node, c fsm.Command) {
	d.send(n, c)
	advanceTime(time.Duration(2+d.random.IntN(100)) * time.Millisecond)
}

func (d *disaster) send(n *clustertest.Node, c fsm.Command) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 100*time.Millisecond)
	defer cancel()
	result, err := n.Propose(ctx, c)
	if err == nil {
		d.acks = append(d.acks, ack{time.Now(), n.View().Index()})
	}
	if err == nil && result.Refusal == nil {
		d.counts[c.Kind().String()]++
	}
	d.checkRevision(d.verdict, result)
	d.remember(result)
}

// deposeLeader leaves an uncommitted entry in the leader's log, and keeps that node away until it may need a snapshot. The follower
// can still reach it.
func (d *disaster) deposeLeader() {
	d.startAll()
	old := d.Leader()
	d.send(old, d.next(old.View())) // so that the node still has a page for the follower once it is cut off
	d.Net.Isolate(old.ID)
	d.propose(old, d.next(old.View()))
	for range d.random.IntN(50) {
		leader := d.Leader(old) // a leader other than old
		d.propose(leader, d.next(leader.View()))
	}
	d.Net.Rejoin(old.ID)
}

// killFollower continues with a copy of the directory, which the follower had no chance to clean up. The last line is torn as by a
// kill or by a loss of power. TestFollowerLosesPower in package e2e checks that earlier lines are durable.
func (d *disaster) killFollower() {
	synctest.Wait()
	left := filepath.Join(d.t.TempDir(), "backup")
	check(os.CopyFS(left, os.DirFS(d.dir)))
	check(d.stopFollower())
	d.dir = left
	last := slices.Max(must(filepath.Glob(filepath.Join(left, "0*", "*.log"))))
	if text := must(os.ReadFile(last)); !bytes.Contains(text, []byte("0badc0de")) {
		torn := pick(d.random, `0badc0de {"after`, "0badc0de \x00\x00\x00}\n")
		check(os.WriteFile(last, append(text, torn...), 0o600))
	}
}

// destroy ends the cluster without a warning, and returns the results of its true log.
func (d *disaster) destroy() (truths []truth) {
	if d.chance(2) {
		d.restartFollower()
		advanceTime(12 * time.Second)
		if behind := time.Since(time.UnixMilli(d.Leader().Status().BackupComplete)); behind > 10*time.Second {
			d.find("the follower stays %v behind", behind)
		}
	}
	synctest.Wait()
	var applied uint64
	for _, n := range d.Nodes {
		d.setRoutes(n, nil)
		applied = max(applied, n.View().Index())
	}
	d.Wait("no running node has the whole log", time.Minute, func() bool { return d.Leader().View().Index() >= applied })
	m := machineOf(d.initial)
	single := machineOf(d.initial) // gets an entry for each command, so that there is a view after each
	for _, e := range must(d.logs.Entries(d.Leader().View().Index())) {
		m.Apply(e.Index, e.Entry)
		t := truth{entry: e.Entry, view: m.View()}
		for _, c := range e.Entry.Commands {
			results := single.Apply(single.View().Index()+1, fsm.Entry{Stamp: e.Entry.Stamp, Commands: []fsm.Command{c}})
			t.responses = append(t.responses, response{c, results[0], single.View()})
		}
		truths = append(truths, t)
	}
	_, received := d.logs.Snapshots()
	d.counts["received snapshots"] += received
	d.crash(d.Nodes...)
	d.killFollower()
	return truths
}

// machineOf returns a machine that continues from exactly this state.
func machineOf(view fsm.View) *fsm.Machine {
	var snapshot bytes.Buffer
	must(view.WriteSnapshot(&snapshot))
	return must(fsm.Restore(&snapshot))
}

// hasGap reports whether the follower warned of a gap that touches a range of indexes.
func (d *disaster) hasGap(from, to uint64) bool {
	gaps := regexp.MustCompile(`ends at index (\d+), because no node.*\nStarted generation .* at index (\d+)`)
	return slices.ContainsFunc(gaps.FindAllStringSubmatch(d.followerLog, -1), func(gap []string) bool {
		return must(strconv.ParseUint(gap[1], 10, 64)) <= to && from <= must(strconv.ParseUint(gap[2], 10, 64))
	})
}

// recover checks a restore and some undos, and returns the state for the next cluster.
func (d *disaster) recover(truths []truth) fsm.View {
	if d.bug.directory != nil {
		d.bug.directory(d.generations())
	}
	isRollback := func(e fsm.AuditEntry) bool { return e.Action == "cluster.rollback" }
	if slices.ContainsFunc(truths[len(truths)-1].view.AuditLog(), isRollback) {
		d.find("the cluster has frozen itself, although it was not rolled back")
	}
	if strings.Contains(d.followerLog, "rolled back") || strings.Contains(d.followerLog, cluster.ForkedNote) {
		d.find("the follower mistook the cluster for one that was rolled back:\n%s", d.followerLog)
	}
	last, err := archive.Check(d.t.Context(), d.dir)
	if err != nil || !last.Proven || last.Problems != nil || last.Forks != nil {
		d.find("the check has failed: %+v, %v", last, err)
		return fsm.View{}
	}
	d.counts["restores"]++
	end := d.checkExact(last, last.CompleteUntil, truths)
	for range 3 {
		chosen := pick(d.random, d.acks...)
		until := chosen.at.Add(time.Millisecond)
		r, err := archive.Replay(d.t.Context(), d.dir, until)
		if err == nil && last.EndsInZeros { // killFollower tore the last line, and all promises must still hold
			r.Problems = slices.DeleteFunc(r.Problems, func(p string) bool { return strings.Contains(p, "ends in zeros") })
		}
		isUncovered := errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrGap)
		switch {
		case d.findings != nil:
		case isUncovered && last.CompleteUntil.Sub(until) > d.keep:
			d.counts["undos to a pruned time"]++
		case isUncovered && until.After(last.CompleteUntil):
			d.counts["undos to a time after the end"]++
		case isUncovered && d.hasGap(chosen.index, chosen.index):
			d.counts["undos to a time in a gap"]++
		case err != nil:
			d.find("the undo has failed: %v", err)
		case len(r.Problems) > 0 || r.View.Stamp() > until.UnixMilli():
			d.find("the undo to %v gives the state of %d, with the problems %q", until, r.View.Stamp(), r.Problems)
		default:
			d.checkUndo(r, truths[:end+1], d.checkExact(r, until, truths))
		}
	}
	d.checkRevival(truths[:end+1])
	d.oracle = d.oracle.after(truths[:end+1])
	d.oracle.checkListings(upgraded(last.View).View())
	return last.View
}

// checkUndo checks an undo to the truth at cut.
func (d *disaster) checkUndo(r *archive.Replayed, truths []truth, cut int) {
	u := d.undoing(r, truths, cut)
	if d.bug.unseen != nil {
		u.Undo = fsm.NewUndo(machineOf(truths[cut].view), "then")
		watch(u.Undo, u.truths, d.bug.unseen)
	}
	d.goOn(u)
	if d.chance(4) {
		d.checkOnly(r.Until, truths, cut)
	}
}

func (d *disaster) undoing(r *archive.Replayed, truths []truth, cut int) undoing {
	u := undoing{Undo: r.Undo, view: r.View, truths: truths[cut:], kept: d.oracle.after(truths[:cut+1])}
	u.hasGap = d.hasGap(truths[cut].view.Index(), u.end().Index())
	if d.runsRestore {
		d.counts["undos by restore.Run"]++
		u.run = must(restore.Run(d.t.Context(), restore.Options{
			Backup: d.dir, Until: r.Until, Only: r.Only,
			DataDir: d.t.TempDir(), NodeID: "n1", Peers: []cluster.Peer{{ID: "n1", Address: "n1:9000"}},
		}))
	}
	return u
}

// goOn finishes an undo, and lets the teams work with its result.
func (d *disaster) goOn(u undoing) {
	g := &game{verdict: d.verdict, teams: d.teams.clone(), bug: d.bug}
	g.finish(u)
	if d.chance(4) { // the games from empty clusters do the same more cheaply
		g.work()
		g.rerunAll()
	}
}

// checkExact checks that a replay has a true state with all that was acknowledged before a time, and returns its place in truths.
func (d *disaster) checkExact(r *archive.Replayed, until time.Time, truths []truth) int {
	for _, a := range d.acks {
		if a.at.Before(until) && a.index > r.Index {
			d.find("the state of %v lacks entry %d, which was acknowledged at %v", until, a.index, a.at)
		}
	}
	i := slices.IndexFunc(truths, func(t truth) bool { return t.view.Index() == r.Index })
	if i < 0 || truths[i].view.StateHash() != must(fsm.Restore(backupOf(r.View))).StateHash() {
		d.find("the state at index %d differs from the true one", r.Index)
	}
	return max(i, 0)
}
