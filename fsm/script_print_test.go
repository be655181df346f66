package fsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
)

func (s *stage) print(format string, args ...any) {
	fmt.Fprintf(&s.out, format+"\n", args...)
}

// answer prints the result of a command.
func (s *stage) answer(result fsm.Result) {
	replayed := ""
	if result.Replayed {
		replayed = "replayed: "
	}
	switch {
	case result.Refusal != nil:
		s.refusal(replayed, result.Refusal)
	case result.Transaction != nil:
		s.print("%srevision %d: %s%s", replayed, result.Revision, result.Transaction.Kind, elsewhere(result.Registry))
		s.changes(result.Transaction.Changes, result.Transaction.Items)
		s.reserved(result.Transaction.Reserved)
		for _, c := range result.Transaction.Allocated {
			s.print("  allocated %s %s → %s", c.EntityID, c.OldVersion, c.NewVersion)
		}
		s.checkEntities(result.Transaction.Changes, result.Entities)
	case result.Allocated != nil:
		s.print("%s%s from revision %d", replayed, result.Allocated[0].NewVersion, result.Revision)
	case result.Registry == "":
		s.print("done")
	default:
		s.print("%snothing to do, revision %d", replayed, result.Revision)
	}
}

func elsewhere(registry string) string {
	if registry == defaultRegistry {
		return ""
	}
	return " in " + registry
}

func (s *stage) refusal(replayed string, r *fsm.Refusal) {
	item := ""
	if r.Item >= 0 {
		item = fmt.Sprintf(", request %d of the batch", r.Item)
	}
	s.print("%srefused %s%s: %v", replayed, r.Code, item, r)
	for i := 1; i < len(r.Problems); i++ {
		s.print("  and %s: %s", r.Problems[i].Path, r.Problems[i].Message)
	}
	for _, f := range r.Findings {
		if f.Message != r.Error() {
			s.print("  %s %s: %s", f.Code, f.EntityID, f.Message)
		}
	}
}

// changes prints the changes of a transaction, grouped by the requests of a batch.
func (s *stage) changes(changes []fsm.Change, items []int) {
	for i := 0; len(changes) > 0; i++ {
		count := len(changes)
		if items != nil {
			count = items[i]
			s.print("  request %d", i)
		}
		for _, c := range changes[:count] {
			s.print("  %s %s → %s", c.EntityID, orNone(c.OldVersion), orNone(c.NewVersion))
		}
		changes = changes[count:]
	}
}

func (s *stage) reserved(changes []fsm.Change) {
	for _, c := range changes {
		s.print("  reserved %s %s → %s", c.EntityID, c.OldVersion, c.NewVersion)
	}
}

func orNone(version string) string {
	if version == "" {
		return "none"
	}
	return version
}

// checkEntities compares the entities of a result with the changes.
func (s *stage) checkEntities(changes []fsm.Change, entities []fsm.Entity) {
	if entities == nil {
		return
	}
	for i, c := range changes {
		if entities[i].ID != c.EntityID || entities[i].CurrentVersion != c.NewVersion {
			s.print("  but the answer has %s at %s", entities[i].ID, entities[i].CurrentVersion)
		}
	}
}

func (s *stage) plan(c fsm.Command) {
	before := s.machine.View().StateHash()
	if _, ok := c.Op.(fsm.Apply); ok {
		plan, refusal := s.machine.View().Plan(c)
		if refusal != nil {
			s.refusal("", refusal)
			return
		}
		s.print("at revision %d this would be", plan.Revision)
		s.changes(plan.Changes, nil)
	} else if plan, refusal := s.machine.View().Plan(c); refusal != nil {
		s.refusal("", refusal)
	} else {
		s.print("at revision %d this would be", plan.Revision)
		s.changes(plan.Changes, plan.Items)
		s.checkEntities(plan.Changes, plan.Entities)
	}
	if s.machine.View().StateHash() != before {
		s.print("the plan has changed the state")
	}
}

// tell prints a part of the state.
func (s *stage) tell(what string) {
	view := s.machine.View()
	id := s.registry()
	r, ok := view.Registry(id)
	switch {
	case what == "keys":
		s.print("%d", view.Keys())
	case what == "signing-keys":
		s.print("%s", view.Cluster().KeyID)
		for _, k := range view.ReplacedKeys() {
			s.print("before: %s, %s", k.ID, k.Key)
		}
		for tx := range r.History(0) {
			s.print("revision %d: %s", tx.Revision, tx.KeyID)
		}
	case what == "audit":
		for _, e := range view.AuditLog() {
			s.print("%d %s %q", e.Number, e.Actor, e.Audit)
		}
	case what == "registries":
		for r := range view.Registries() {
			s.print("%s revision %d, %d entities", r.ID(), r.Revision(), r.Len())
		}
	case !ok:
		s.print("there is no registry %s", id)
	case what == "show":
		s.print("revision %d, %d entities", r.Revision(), r.Len())
		for e := range r.Entities("") {
			s.print("  %s", describe(e))
		}
	case what == "receipt":
		tx, err := r.Transaction(s.number(s.next()))
		if err != nil {
			s.print("%v", err)
			return
		}
		s.print("%s", tx.Payload())
		s.print("hash %x", tx.Hash)
	case what == "history":
		s.history(r)
	case what == "reservations":
		s.reservations(r)
	case what == "versions":
		s.versions(r)
	case what == "at":
		versions, err := r.VersionsAt(s.number(s.next()))
		s.print("%v %v", versions, err)
	}
}

func (s *stage) versions(r fsm.Registry) {
	var f fsm.VersionFilter
	if f.Ref, _ = s.named("ref"); len(s.words) > 0 {
		f.EntityID = s.next()
	}
	s.print("versions")
	for v, err := range r.Versions(f) {
		if err != nil {
			s.t.Fatal(err)
		}
		s.print("  %s %s %v", v.EntityID, v.Version, strings.Fields(fmt.Sprintln(v.State, v.Revision, v.Ref, v.Reason, v.Cause)))
	}
}

func describe(e fsm.Entity) string {
	words := []string{e.ID, e.CurrentVersion}
	if e.UpdateStrategy == fsm.LinkedToParent {
		words = append(words, "linked-to-parent", e.ParentVersionID)
	} else if e.ParentVersionID != "" {
		words = append(words, "independent below", e.ParentVersionID)
	}
	if e.DisplayName != "The "+e.ID {
		words = append(words, "named", strconv.Quote(e.DisplayName))
	}
	return strings.Join(words, " ")
}

func (s *stage) history(r fsm.Registry) {
	var after uint64
	if word, ok := s.named("after"); ok {
		after = s.number(word)
	}
	events := r.History(after)
	if len(s.words) > 0 {
		events = r.EntityHistory(s.next(), after)
	}
	if oldest := r.OldestRevision(); oldest > 1 {
		s.print("kept from revision %d on", oldest)
	}
	for tx, err := range events {
		if err != nil {
			s.t.Fatal(err)
		}
		s.print("revision %d: %s by %s at +%v", tx.Revision, tx.Kind, tx.Actor, time.Duration(tx.Timestamp-scriptStart)*time.Millisecond)
		s.changes(tx.Changes, tx.Items)
		s.reserved(tx.Reserved)
	}
}

func (s *stage) reservations(r fsm.Registry) {
	open, oldest := r.OpenReservations()
	s.print("%d open, the oldest is %d", open, oldest)
	for v, err := range r.Reservations(0, s.has("all")) {
		if err != nil {
			s.t.Fatal(err)
		}
		end := ""
		if v.End != nil {
			end = fmt.Sprintf(" by revision %d", v.End.Revision)
		}
		s.print("  reservation %d: %v%s", v.Made.Revision, v.State, end)
		if v.Release != nil {
			s.print("    %s, %d uploaded", v.Status, len(v.Uploads))
		} else if v.Status != "" {
			s.print("    %s", v.Status)
		}
		if v.Outcome.URL != "" {
			s.print("    job %s", v.Outcome.URL)
		}
		if f := v.Outcome.Failure; f.Step != "" {
			s.print("    step %s, entity %s, exit status %d", f.Step, orNone(f.EntityID), f.ExitStatus)
		}
	}
}
