package fsm

import "fmt"

// A [SetContents] writes to the entry that readers are shown, and to every entry that
// [ledger.sameRelease] takes for its copy. After a merge, that guess can be wrong. Suppose that shop
// and store were both created at 1.0.0, and only shop 1.0.0 has contents. A correction of store
// 1.0.0 would then overwrite them.
//
// The machine could refuse such a command only at a new feature level. So nodes keep the command
// out of the log, and nothing in this file affects how an entry is applied.

// CheckCorrection refuses a [SetContents] if replacing the contents would overwrite those of a build
// that the caller may not mean. Without Replace, the machine refuses that command too, but advises
// the replacement.
//
// CheckCorrection returns nil for all other commands. That includes a command that the machine would
// refuse for another reason, and one whose idempotency key has its result.
func (v View) CheckCorrection(c Command) *Refusal {
	var refusal *Refusal
	if err := catchReadFailure(func() { refusal = v.s.checkCorrection(&c) }); err != nil {
		refusal = refuse(CodeNotReady).because("%v", err)
	}
	if refusal == nil || v.Repeats(c) {
		return nil
	}
	return refusal.about(&c)
}

func (s *state) checkCorrection(c *Command) *Refusal {
	op, ok := c.Op.(SetContents)
	if !ok || s.check(c) != nil || s.authorize(c) != nil {
		return nil
	}
	r, refusal := s.lookup(c)
	if refusal != nil || !r.ledger.isRenamed(op.EntityID) {
		return nil
	}
	shown, list, refusal := op.resolve(r)
	replaces := op.Replace && list != nil
	needsReplace := refusal != nil && refusal.Code == CodeVersionTaken
	if !replaces && !needsReplace {
		return nil
	}
	asked := correction{r: r, shown: shown, id: op.EntityID, ref: op.Ref}
	rival := asked.rival()
	if rival == "" {
		return nil
	}
	mayRead := s.access == nil || c.Caller() == System || s.authorizeVerb(c, VerbRead) == nil
	return refuseVersion(CodeVersionTaken, op.EntityID, shown.text).because("%s", asked.explain(rival, mayRead))
}

// A correction asks to replace the contents of a version.
type correction struct {
	r       *registry
	shown   ledgerEntry // the entry that readers get for the named version
	id, ref string      // as the caller has named them
}

// hasOwnEntry reports whether the named id has the version itself. After a rename it does not, and
// the caller may mean the release of any former id.
func (c correction) hasOwnEntry() bool {
	own := c.r.ledger.find(c.r.slot(c.id), c.shown.text)
	return own.exists() && !own.isLeftover()
}

// rival returns the id of a build that the correction would confuse with the shown one, or "".
func (c correction) rival() string {
	if c.shown.pending() || c.shown.details.commit == "" { // no release has anything to lose
		return ""
	}
	for _, other := range c.r.findAll(c.shown.id, c.shown.text) {
		if !other.is(&c.shown) && !other.isLeftover() && c.confuses(&other) {
			return other.id
		}
	}
	return ""
}

// confuses reports whether the correction may be meant for one of two builds, the shown one and
// another, but would overwrite the second. A caller confirms that both are one build by naming the
// shown id together with the other's ref.
func (c correction) confuses(other *ledgerEntry) bool {
	mayBeMeant := other.id == c.id || !c.hasOwnEntry() && !other.pending()
	namesShown, namesOther := c.shown.hasRef(c.ref), other.hasRef(c.ref)
	switch {
	case !c.r.ledger.sameRelease(other, &c.shown): // only the shown entry changes
		return mayBeMeant && (namesOther || !namesShown)
	case c.isProvenCopy(other):
		return false
	case mayBeMeant: // the shown ref alone proves nothing, because it is the command line's default
		return !namesShown || !namesOther
	}
	losesDetails := !other.pending() && other.details.commit != ""
	return losesDetails && !namesOther
}

// isProvenCopy reports whether their refs or the history of their ids show that an entry is the same
// build as the shown one. An entry without a ref may have got its commit from the other one when
// contents were stored, so that commit counts only if the caller names it.
func (c correction) isProvenCopy(other *ledgerEntry) bool {
	if c.r.continues(&c.shown, other) || c.r.continues(other, &c.shown) {
		return true
	}
	bothHaveRefs := c.shown.ref != "" && other.ref != ""
	return shareRef(&c.shown, other) && (bothHaveRefs || c.shown.hasRef(c.ref))
}

// explain describes the confusion with a rival, and the way out. Only readers may learn a commit.
func (c correction) explain(rival string, mayRead bool) string {
	at := func(id string) string { return EntityVersion{id, c.shown.text}.name() }
	if !c.hasOwnEntry() {
		return fmt.Sprintf("since a merge, %s can mean %s or %s: name the one that you mean",
			at(c.id), at(c.shown.id), at(rival))
	}
	overwritten := c.shown.id
	if overwritten == c.id {
		overwritten = rival
	}
	text := fmt.Sprintf("since a merge, %s cannot get other contents without overwriting those of %s: "+
		"leave it as it is", at(c.id), at(overwritten))
	ref := c.refForAll()
	switch {
	case ref == "":
		return text
	case !mayRead:
		return text + ", or if both are the same build, try a token that may also read"
	}
	return text + fmt.Sprintf(", or if both are the same build, correct %s with the ref %q", at(c.shown.id), ref)
}

// refForAll returns a ref with which a correction under the shown id passes. There is none if the
// entries behind the shown one have different commits.
func (c correction) refForAll() string {
	shownFirst := append([]ledgerEntry{c.shown}, c.r.findAll(c.shown.id, c.shown.text)...)
	for _, e := range shownFirst {
		advised := correction{r: c.r, shown: c.shown, id: c.shown.id, ref: e.details.commit}
		if advised.ref != "" && advised.rival() == "" {
			return advised.ref
		}
	}
	return ""
}
