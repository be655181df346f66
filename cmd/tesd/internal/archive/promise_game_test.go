package archive_test

import (
	"fmt"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A game lets the teams work on a plain state machine, and takes that back again and again. That is much cheaper than
// a simulated cluster, so a game reaches the rare orders of commands in which an undo goes wrong.
type game struct {
	*verdict
	teams
	bug     bug
	machine *fsm.Machine
	oracle  *oracle

	// The log begins with the state after the last restore, and first is the oracle of that state.
	log   []truth
	first *oracle
}

// gameStart is when the simulations begin, in Unix milliseconds. A restore needs a plausible time.
const gameStart = 1_800_000_000_000

// execute applies a command a moment after the last one.
func execute(m *fsm.Machine, c fsm.Command) fsm.Result {
	view := m.View()
	return m.Apply(view.Index()+1, fsm.Entry{Stamp: view.Stamp() + 1, Commands: []fsm.Command{c}})[0]
}

// upgraded returns the state of a backup at the highest feature level.
func upgraded(view fsm.View) *fsm.Machine {
	m := must(fsm.Restore(backupOf(view)))
	for m.View().Level() < fsm.MaxLevel {
		execute(m, system("", fsm.Upgrade{Level: fsm.MaxLevel}))
	}
	return m
}

// found starts with an empty cluster.
func (g *game) found(historyKeep uint64) {
	m := fsm.New()
	genesis := fsm.Genesis{ClusterID: "first", RegistryID: client.DefaultRegistry, KeyID: "key", HistoryKeep: historyKeep}
	m.Apply(1, fsm.Entry{Stamp: gameStart, Commands: []fsm.Command{system("", genesis)}})
	m = upgraded(m.View())
	for len(m.View().Grants()) < 2 {
		execute(m, allowTeam(m.View()))
	}
	g.start(m, newOracle(g.verdict))
	g.run(system("shop", fsm.Migrate{Source: "test", Entities: entities()}))
}

func (g *game) start(m *fsm.Machine, o *oracle) {
	g.machine, g.oracle = m, o
	g.log, g.first = []truth{{view: m.View()}}, o.after(nil)
}

func (g *game) run(c fsm.Command) fsm.Result {
	result := execute(g.machine, c)
	view := g.machine.View()
	r := response{c, result, view}
	g.log = append(g.log, truth{fsm.Entry{Stamp: view.Stamp(), Commands: []fsm.Command{c}}, view, []response{r}})
	g.oracle.note(r)
	g.checkRevision(g.verdict, result)
	g.remember(result)
	return result
}

func (g *game) work() {
	for range 10 + g.random.IntN(60) {
		g.run(g.next(g.machine.View()))
	}
	g.oracle.checkListings(g.machine.View())
}

// play alternates between work and restores. Before it goes on from one, it tries undos on the same log.
func (g *game) play(rounds int) {
	for range rounds {
		g.work()
		for range 2 {
			other := g.fork()
			other.undo()
			other.rerunAll()
		}
		if g.chance(3) {
			g.loseTwice()
		} else {
			g.undo()
		}
	}
	g.work()
}

// loseTwice restores a backup from some place in the log, and loses the work that follows too. The
// teams still hold the numbers of both lost clusters.
func (g *game) loseTwice() {
	cut := g.random.IntN(len(g.log))
	backup, oracle := g.log[cut].view, g.first.after(g.log[:cut+1])
	for range 2 {
		now := g.machine.View().Stamp() + 1
		m := must(fsm.Restore(backupOf(backup)))
		m.ResetClock(now)
		m.SkipRevisions(now)
		check(m.Refound(fmt.Sprint("cluster-", now)))
		g.counts["restores with a loss"]++
		g.start(m, oracle.after(nil))
		g.work()
		g.rerunAll()
	}
}

// rerunAll lets the recent jobs try to get their versions again, and then to free them.
func (g *game) rerunAll() {
	const jobs = 12
	for _, c := range g.jobs[max(0, len(g.jobs)-jobs):] {
		g.run(c)
	}
	for _, t := range g.reservations[max(0, len(g.reservations)-jobs):] {
		g.run(system(t.RegistryID, pick[fsm.Op](g.random, fsm.Commit{Reservation: t.Revision}, fsm.Abandon{Reservation: t.Revision, Reuse: true})))
	}
	for _, t := range slices.Backward(g.releases[max(0, len(g.releases)-jobs):]) {
		g.run(system(t.RegistryID, fsm.Revert{Revision: t.Revision, Reuse: true}))
	}
	g.oracle.checkListings(g.machine.View())
}

// fork returns a game that can be undone without an effect on this one.
func (g *game) fork() *game {
	other := *g
	other.teams = g.teams.clone()
	return &other
}

// chooseCut returns a random place in the log, or one just before a typical mistake.
func (g *game) chooseCut() int {
	var beforeMistakes []int
	for i, t := range g.log[1:] {
		if r := t.responses[0]; r.Transaction != nil && isTypicalMistake(r.command.Op) {
			beforeMistakes = append(beforeMistakes, i)
		}
	}
	if beforeMistakes == nil || g.chance(2) {
		return g.random.IntN(len(g.log))
	}
	return pick(g.random, beforeMistakes...)
}

func isTypicalMistake(op fsm.Op) bool {
	switch op := op.(type) {
	case fsm.Abandon:
		return op.Reuse
	case fsm.Revert:
		return op.Reuse
	case fsm.Put:
		return op.Entity.Scheme == "pep440"
	case fsm.Apply:
		return op.Delete != nil
	}
	return false
}

// undo takes back the whole cluster, or only some registries.
func (g *game) undo() {
	if g.chance(3) {
		g.undoOnly()
		return
	}
	u := g.undoing(g.chooseCut(), "then")
	watch(u.Undo, u.truths, g.bug.unseen)
	g.finish(u)
}

// undoing starts an undo to a place in the log.
func (g *game) undoing(cut int, until string) undoing {
	view := g.log[cut].view
	return undoing{Undo: fsm.NewUndo(machineOf(view), until), view: view, truths: g.log[cut:], kept: g.first.after(g.log[:cut+1])}
}

// watch shows an undo the entries after the first of the truths, except for the commands of one kind if unseen is not nil.
func watch(u *fsm.Undo, truths []truth, unseen fsm.Op) {
	isUnseen := func(c fsm.Command) bool { return fmt.Sprintf("%T", c.Op) == fmt.Sprintf("%T", unseen) }
	for _, later := range truths[1:] {
		entry := later.entry
		entry.Commands = slices.DeleteFunc(slices.Clone(entry.Commands), isUnseen)
		u.Apply(later.view.Index(), entry)
	}
}
