package fsm_test

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/fsm"
)

// stage is the state of a running script.
type stage struct {
	t       *testing.T
	machine *fsm.Machine
	index   uint64
	now     int64
	out     strings.Builder
	words   []string          // of the directive that have not been read
	tokens  map[string]uint64 // the grants of those that were allowed last, by name
	log     []fsm.Entry       // all that were applied
	leases  []fsm.HeldLease   // at the last expire
}

const scriptStart = 1_700_000_000_000

func newStage(t *testing.T) *stage {
	return &stage{t: t, machine: fsm.New(), now: scriptStart, tokens: make(map[string]uint64)}
}

// run carries out one directive with its indented lines:
//
//	found [keeping N]                        the cluster's first entry
//	put ENTITY                               ENTITY is: ID [VERSION] [linked-to-parent PARENT | linked-to-nothing | independent below PARENT]
//	                                         [after ID STEP]… [type TYPE] [named NAME] [file PATH [pattern RE]] [create-only]
//	                                         [scheme SCHEME] [group GROUP] [formerly ID] [label KEY=VALUE | unlabeled]
//	bump SCOPE ID|everything [alone] [expecting VERSION] [because REASON] [preid PREID] [ref REF]
//	bump to VERSION ID                       an exact version
//	bump ID=SCOPE|ID=VERSION…                several targets; any bump may have [from VERSION] [once] [containing PIN,…]
//	contents ID VERSION containing PIN,… [reservation N] [replacing REASON]
//	record ID VERSION… [and ID VERSION…]… [ref REF]
//	reserve …                                like bump
//	reserve … on BRANCH [job URL]            a release, whose first run is "first"
//	join N RUN [job URL], renew N RUN, upload N ID VERSION, tree N
//	                                         what a run of a release sends
//	commit N [ref REF], abandon N [reuse] [exclusive] [run RUN [failing STEP [for ID] [exit STATUS] [job URL]]]
//	                                         end a reservation
//	revert N [rest] [reuse]                  takes revision N back
//	batch, migrate SOURCE                    with an indented line for each bump or entity, without its verb
//	apply [pruning] [deleting ID]            likewise
//	delete ID
//	freeze [generally] REASON, unfreeze [generally], delete-registry, audit
//	plan bump …, plan batch, plan apply      a dry run
//	lead NODE TERM, malformed                the first entry of a leader; a command that cannot be read
//	rollback N                               a backup shows a lost state whose first revision was N
//	upgrade LEVEL                            raises the level of the state
//	allow NAME RULE… [within GLOB] [for DURATION], revoke NAME
//	                                         a token, which "by NAME" uses from then on
//	rotate NEW [from OLD], signing-keys      another key signs from then on; shows which signed what
//	advance DURATION, jump DURATION          time passes, in entries ten minutes apart or at once; jump may go back
//	expire                                   ends the leases that were not renewed since the last expire
//	restore-backup [at LEVEL]                continues from a backup, whose level may be lower
//	snapshot-and-restore, show, history [ID] [after N], receipt N, registries, keys,
//	reservations [all], versions [ID] [ref PREFIX], at REVISION
//
// Any of them may end with: in REGISTRY, by ACTOR, with-key KEY, if-match REVISION.
func (s *stage) run(lines []string) {
	s.words = splitWords(lines[0])
	verb := s.next()
	switch verb {
	case "advance":
		for left := s.duration(); left > 0; left -= 10 * 60 * 1000 {
			s.now += min(left, 10*60*1000)
			s.apply()
		}
	case "jump":
		s.now += s.duration()
		s.apply()
	case "expire":
		s.expire()
	case "snapshot-and-restore":
		before := s.machine.View().StateHash()
		s.machine = restore(s.t, snapshot(s.t, s.machine.View()))
		if s.machine.View().StateHash() != before {
			s.print("the state hash is another one")
		}
	case "restore-backup":
		var backup bytes.Buffer
		if _, err := s.machine.View().WriteTo(&backup); err != nil {
			s.t.Fatal(err)
		}
		s.machine = restore(s.t, backup.Bytes())
		if level, ok := s.named("at"); ok {
			fsm.SetLevel(s.machine, s.number(level))
		}
	case "malformed":
		entry, err := fsm.DecodeEntry(frameEntry(uint64(s.now), []byte{byte(fsm.KindBump)}))
		if err != nil {
			s.t.Fatal(err)
		}
		s.applyEntry(entry)
	case "show", "history", "receipt", "registries", "keys", "reservations", "audit", "versions", "at", "signing-keys":
		s.tell(verb)
	case "plan":
		s.plan(s.command(s.next(), lines[1:]))
	default:
		s.apply(s.command(verb, lines[1:]))
	}
	if len(s.words) > 0 {
		s.t.Fatalf("%q: what is %q?", lines[0], s.words)
	}
}

// expire acts as a leader whose timers have run out.
func (s *stage) expire() {
	for _, held := range s.leases {
		s.apply(held.Expiry())
	}
	s.leases = slices.Collect(s.machine.View().Leases())
	s.print("%d leases", len(s.leases))
}

func (s *stage) apply(commands ...fsm.Command) {
	s.applyEntry(throughCodec(s.t, fsm.Entry{Stamp: s.now, Commands: commands}))
}

func (s *stage) applyEntry(entry fsm.Entry) {
	s.index++
	s.log = append(s.log, entry)
	for _, result := range s.machine.Apply(s.index, entry) {
		s.answer(result)
	}
	for _, g := range s.machine.View().Grants() {
		s.tokens[g.Name] = g.Number // a token that was revoked keeps its old number
	}
}

// command reads a command.
func (s *stage) command(verb string, lines []string) fsm.Command {
	var c fsm.Command
	c.Registry, c.Actor = s.registry(), "anonymous"
	if who, ok := s.named("by"); ok {
		c.Actor, c.Grant = who, s.tokens[who]
	}
	c.Key, _ = s.named("with-key")
	if revision, ok := s.named("if-match"); ok {
		n := s.number(revision)
		c.IfMatch = &n
	}
	switch verb {
	case "found":
		g := fsm.Genesis{ClusterID: clusterID, RegistryID: defaultRegistry, KeyID: "0123456789abcdef"}
		if keep, ok := s.named("keeping"); ok {
			g.HistoryKeep = s.number(keep)
		}
		return fsm.Command{Op: g}
	case "lead":
		return fsm.Command{Op: fsm.Lead{Node: s.next(), Term: s.number(s.next())}}
	case "rollback":
		return fsm.Command{Actor: c.Actor, Grant: c.Grant, Op: fsm.Rollback{FirstRevision: s.number(s.next()), Reason: "rolled back"}}
	case "upgrade":
		return fsm.Command{Op: fsm.Upgrade{Level: s.number(s.next())}}
	case "bump":
		c.Op = s.bump()
	case "reserve":
		claim := s.claim(c.Registry)
		c.Op = fsm.Reserve{Bump: s.bump(), Claim: claim}
	case "join":
		url, _ := s.named("job")
		c.Op = fsm.Join{Reservation: s.number(s.next()), Lease: fsm.Lease{Run: s.next(), Millis: fsm.MinLease}, URL: url}
	case "renew":
		c.Op = fsm.Renew{Reservation: s.number(s.next()), Run: s.next()}
	case "tree", "upload":
		op := fsm.Progress{Reservation: s.number(s.next()), Commit: "release", Tree: "tree"}
		if verb == "upload" {
			op.Uploads = []fsm.Upload{{EntityID: s.next(), Version: s.next(), Command: "digest"}}
		}
		c.Op = op
	case "commit":
		ref, _ := s.named("ref")
		c.Op = fsm.Commit{Reservation: s.number(s.next()), Ref: ref}
	case "abandon":
		op := fsm.Abandon{Reuse: s.has("reuse"), Exclusive: s.has("exclusive"), Failure: s.failure()}
		op.Run, _ = s.named("run")
		op.URL, _ = s.named("job")
		op.Reservation = s.number(s.next())
		c.Op = op
	case "record":
		ref, _ := s.named("ref")
		var op fsm.Record
		for id := s.next(); len(s.words) > 0; {
			if s.words[0] == "and" {
				s.next()
				id = s.next()
			}
			op.Versions = append(op.Versions, fsm.Recorded{EntityID: id, Version: s.next(), Ref: ref})
		}
		c.Op = op
	case "contents":
		op := fsm.SetContents{Ref: "commit", Contents: *s.contents()}
		op.Reason, op.Replace = s.named("replacing")
		if number, ok := s.named("reservation"); ok {
			op.Reservation = s.number(number)
		}
		op.EntityID, op.Version = s.next(), s.next()
		c.Op = op
	case "revert":
		rest, reuse := s.has("rest"), s.has("reuse")
		c.Op = fsm.Revert{Revision: s.number(s.next()), Rest: rest, Reuse: reuse}
	case "batch":
		requests := []fsm.Bump{}
		s.each(lines, func() { requests = append(requests, s.bump()) })
		c.Op = fsm.Batch{Requests: requests}
	case "put":
		only := s.has("create-only")
		c.Op = fsm.Put{Entity: s.entity(), CreateOnly: only}
	case "allow":
		return fsm.Command{Actor: c.Actor, Grant: c.Grant, Op: fsm.AllowAccess{Grant: s.grant()}}
	case "revoke":
		return fsm.Command{Actor: c.Actor, Grant: c.Grant, Op: fsm.RevokeAccess{Name: s.next()}}
	case "rotate":
		old, ok := s.named("from")
		if !ok {
			old = s.machine.View().Cluster().KeyID
		}
		return fsm.Command{Actor: c.Actor, Grant: c.Grant, Op: fsm.RotateKey{OldID: old, NewID: s.next(), Old: []byte("encrypted " + old)}}
	case "apply":
		a := fsm.Apply{Prune: s.has("pruning")}
		if id, ok := s.named("deleting"); ok {
			a.Delete = []string{id}
		}
		s.each(lines, func() { a.Entities = append(a.Entities, s.entity()) })
		c.Op = a
	case "freeze":
		c.Op = fsm.Freeze{Frozen: true, General: s.has("generally"), Reason: s.next()}
	case "unfreeze":
		c.Op = fsm.Freeze{General: s.has("generally")}
	case "delete-registry":
		c.Op = fsm.DeleteRegistry{}
	case "delete":
		c.Op = fsm.Delete{EntityID: s.next()}
	case "migrate":
		m := fsm.Migrate{Source: s.next()}
		s.each(lines, func() { m.Entities = append(m.Entities, s.entity()) })
		c.Op = m
	default:
		s.t.Fatalf("there is no directive %q", verb)
	}
	return c
}

func (s *stage) claim(registry string) *fsm.ReleaseClaim {
	branch, ok := s.named("on")
	if !ok {
		return nil
	}
	url, _ := s.named("job")
	r, _ := s.machine.View().Registry(registry)
	source := fsm.Source{Repository: "origin", Branch: branch, Commit: "source"}
	return &fsm.ReleaseClaim{Source: source, Basis: r.Revision(), Lease: fsm.Lease{Run: "first", Millis: fsm.MinLease}, URL: url}
}

func (s *stage) failure() *fsm.Failure {
	step, ok := s.named("failing")
	if !ok {
		return nil
	}
	f := &fsm.Failure{Step: step}
	f.EntityID, _ = s.named("for")
	if status, ok := s.named("exit"); ok {
		f.ExitStatus = s.number(status)
	}
	return f
}

func (s *stage) grant() fsm.Grant {
	g := fsm.Grant{Name: s.next()}
	g.Registries, _ = s.named("within")
	if lifetime, ok := s.named("for"); ok {
		g.Expires = s.now + milliseconds(s.t, lifetime)
	}
	if g.Name != fsm.Anonymous {
		g.Secret = sha256.Sum256([]byte(g.Name))
	}
	for len(s.words) > 0 {
		rule, err := fsm.ParseRule(s.next())
		if err != nil {
			s.t.Fatal(err)
		}
		g.Rules = append(g.Rules, rule)
	}
	return g
}

func (s *stage) bump() fsm.Bump {
	b := fsm.Bump{Cascade: !s.has("alone"), Contents: s.contents()}
	b.ExpectedVersion, _ = s.named("expecting")
	b.Reason, _ = s.named("because")
	b.Preid, _ = s.named("preid")
	b.Ref, _ = s.named("ref")
	b.From, _ = s.named("from")
	b.Once = s.has("once")
	if len(s.words) > 0 && strings.Contains(s.words[0], "=") {
		for b.Targets = new([]fsm.Target); len(s.words) > 0; {
			id, text, _ := strings.Cut(s.next(), "=")
			target := fsm.Target{EntityID: id}
			if target.Scope, _ = fsm.ParseScope(text); target.Scope == 0 {
				target.Version = text
			}
			*b.Targets = append(*b.Targets, target)
		}
		return b
	}
	var exact bool
	if b.Version, exact = s.named("to"); exact {
		b.Cascade = false
	} else {
		b.Scope, _ = fsm.ParseScope(s.next())
	}
	if b.EntityID = s.next(); b.EntityID == "everything" {
		b.EntityID = ""
	}
	return b
}

func (s *stage) contents() *fsm.Contents {
	list, ok := s.named("containing")
	if !ok {
		return nil
	}
	var pins fsm.Contents
	for pin := range strings.SplitSeq(list, ",") {
		id, version, _ := strings.Cut(pin, "@")
		pins = append(pins, fsm.EntityVersion{EntityID: id, Version: version})
	}
	return &pins
}

func (s *stage) entity() fsm.Entity {
	e := fsm.Entity{UpdateStrategy: fsm.Independent, Type: fsm.TypeComponent}
	if parent, ok := s.named("linked-to-parent"); ok {
		e.UpdateStrategy, e.ParentVersionID = fsm.LinkedToParent, parent
	}
	if s.has("linked-to-nothing") {
		e.UpdateStrategy = fsm.LinkedToParent
	}
	if s.has("independent") {
		e.ParentVersionID, _ = s.named("below")
	}
	for {
		id, ok := s.named("after")
		if !ok {
			break
		}
		from := "patch"
		for _, step := range []string{"minor", "major"} {
			if s.has(step) {
				from = step
			}
		}
		e.DependsOn = append(e.DependsOn, fsm.Dependency{ID: id, From: from})
	}
	if kind, ok := s.named("type"); ok {
		e.Type = fsm.EntityType(kind)
	}
	e.Scheme, _ = s.named("scheme")
	if group, ok := s.named("group"); ok {
		e.Group = &group
	}
	if former, ok := s.named("formerly"); ok {
		e.Formerly = &former
	}
	if label, ok := s.named("label"); ok {
		key, value, _ := strings.Cut(label, "=")
		e.Labels = map[string]string{key: value}
	} else if s.has("unlabeled") {
		e.Labels = map[string]string{}
	}
	name, named := s.named("named")
	if path, ok := s.named("file"); ok {
		e.Files = []fsm.File{{Path: path}}
		e.Files[0].Pattern, _ = s.named("pattern")
	}
	if e.ID = s.next(); len(s.words) > 0 {
		e.CurrentVersion = s.next()
	}
	if e.DisplayName = name; !named {
		e.DisplayName = "The " + e.ID
	}
	return e
}

// each reads the indented lines of a directive.
func (s *stage) each(lines []string, read func()) {
	rest := s.words
	for _, line := range lines {
		s.words = splitWords(line)
		read()
		if len(s.words) > 0 {
			s.t.Fatalf("%q: what is %q?", line, s.words)
		}
	}
	s.words = rest
}

func (s *stage) next() string {
	if len(s.words) == 0 {
		s.t.Fatal("a directive ends early")
	}
	word := s.words[0]
	s.words = s.words[1:]
	return word
}

// named removes a word and the one after it, and returns the latter.
func (s *stage) named(name string) (value string, ok bool) {
	for i, word := range s.words {
		if word == name && i+1 < len(s.words) {
			value = s.words[i+1]
			s.words = append(append([]string{}, s.words[:i]...), s.words[i+2:]...)
			return value, true
		}
	}
	return "", false
}

func (s *stage) has(word string) bool {
	for i, w := range s.words {
		if w == word {
			s.words = append(append([]string{}, s.words[:i]...), s.words[i+1:]...)
			return true
		}
	}
	return false
}

func (s *stage) registry() string {
	if id, ok := s.named("in"); ok {
		return id
	}
	return defaultRegistry
}

func (s *stage) number(word string) uint64 {
	n, err := strconv.ParseUint(word, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

func (s *stage) duration() int64 { return milliseconds(s.t, s.next()) }

func milliseconds(t *testing.T, duration string) int64 {
	d, err := time.ParseDuration(duration)
	if err != nil {
		t.Fatal(err)
	}
	return d.Milliseconds()
}

// splitWords splits at spaces. A quoted text is one word and may have the escapes of Go.
func splitWords(line string) (words []string) {
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimSpace(line) {
		word, rest, _ := strings.Cut(line, " ")
		if quoted, err := strconv.QuotedPrefix(line); err == nil {
			word, _ = strconv.Unquote(quoted)
			rest = line[len(quoted):]
		}
		words = append(words, word)
		line = rest
	}
	return words
}
