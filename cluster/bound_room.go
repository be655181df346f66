package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// This file decides whether the state is full, what takes up the space, and what would help. The leader's refusal, the
// status, dry runs and the log all get their answer here.

const (
	nearlyFullPercent = 80 // of the limit, from which the status warns; the alert TesdMemoryNearlyFull uses the same
	notablePercent    = 20 // of the state, from which a part counts as a cause
	decisivePercent   = 2  // the same for keys and history, if freeing them would end a full state
	maxNamed          = 3  // registries or tokens in one explanation
)

// Room compares the state with the limit of the voter that is closest to its limit. Sizes are in bytes.
type Room struct {
	Size  int64 // Size is the size of the state at the voter that is closest to its limit.
	Limit int64 // Limit is the limit on Size, or 0 if no voter has a limit.

	node    string // the id of that voter
	history int64  // the part of Size that is old history which belongs on that voter's disk

	// tight has the room of every voter that is nearly full, including this one. Helping only one of them may not be enough.
	tight []Room
}

// Full reports whether the cluster refuses the commands that would make the state grow.
func (r Room) Full() bool { return r.Limit > 0 && r.Size >= r.Limit }

// NearlyFull reports whether the state is full, or so close to its limit that an operator should act.
func (r Room) NearlyFull() bool {
	return r.Limit > 0 && float64(r.Size)*100 >= float64(r.Limit)*nearlyFullPercent
}

// isTighterThan orders voters by the bytes that they have left, and then by id. A voter without a limit comes last.
func (r Room) isTighterThan(other Room) bool {
	if r.Limit == 0 || other.Limit == 0 {
		return r.Limit > 0
	}
	return cmp.Or(cmp.Compare(r.Limit-r.Size, other.Limit-other.Size), cmp.Compare(r.node, other.node)) < 0
}

// tightNodes returns the sorted ids of the nearly full voters that meet a condition.
func (r Room) tightNodes(meets func(Room) bool) []string {
	var ids []string
	for _, voter := range r.tight {
		if meets(voter) {
			ids = append(ids, voter.node)
		}
	}
	slices.Sort(ids)
	return ids
}

// isTooSmall reports whether the voter would be nearly full even with all its history on disk.
func (r Room) isTooSmall() bool { return r.without(r.history).NearlyFull() }

// without returns the room that there would be if some bytes were freed.
func (r Room) without(bytes int64) Room {
	r.Size -= bytes
	return r
}

func (r Room) isNotable(bytes int64) bool { return bytes*100 >= r.Size*notablePercent }

// isWorthFreeing reports whether to advise freeing a part of the state that can go without a loss of data.
// If the state is full, even a small part qualifies, but only if freeing it would let writes resume.
func (r Room) isWorthFreeing(bytes int64) bool {
	if !r.Full() {
		return r.isNotable(bytes)
	}
	return bytes*100 >= r.Size*decisivePercent && !r.without(bytes).Full()
}

// An Audience says which names the reader of an explanation may learn. The zero value may learn none.
type Audience struct {
	Registry func(id string) bool
	Token    func(name string) bool
}

// Err returns [ErrStateFull] with an explanation if the state is full, and otherwise nil.
func (r Room) Err(view fsm.View, to Audience) error {
	if !r.Full() {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrStateFull, r.explain(view, to))
}

// Warning explains a state that is full or nearly full. It returns "" for any other state.
func (r Room) Warning(view fsm.View, to Audience) string {
	switch {
	case r.Full():
		return "The state is full, so new versions are refused: " + r.explain(view, to) + "."
	case r.NearlyFull():
		return "The state is nearly full: " + r.explain(view, to) + "."
	}
	return ""
}

// explain returns the size of the state, the parts of it that matter, and the remedies.
func (r Room) explain(view fsm.View, to Audience) string {
	keys, expiry := keyShares(view, to)
	registries, deletable := registryShares(view, to)
	causes := phrase.AllOf(r.causes(keys, registries))
	remedies := strings.Join(r.remedies(keys, expiry, deletable), "; or ")
	return fmt.Sprintf("it uses %s, and the state-limit of node %s is %s; %s. To make room, %s",
		byteSize(r.Size), r.node, byteSize(r.Limit), causes, remedies)
}

// causes describes the parts of the state that are large, or that the remedies refer to.
func (r Room) causes(keys, registries shares) []string {
	var causes []string
	fitsWithoutHistory := !r.isTooSmall()
	if fitsWithoutHistory || r.isNotable(r.history) || r.isWorthFreeing(r.history) {
		causes = append(causes, fmt.Sprintf("old history that %s could not write to disk takes up %s", r.node, byteSize(r.history)))
	}
	if r.isNotable(keys.total()) || r.isWorthFreeing(keys.total()) {
		causes = append(causes, "idempotency keys take up "+keys.String())
	}
	if r.isNotable(registries.total()) {
		causes = append(causes, "registries take up "+registries.String())
	}
	if rest := r.Size - r.history - keys.total() - registries.total(); r.isNotable(rest) {
		causes = append(causes, "tokens and the audit log take up "+byteSize(rest))
	}
	return causes
}

// remedies returns alternatives, each of which is enough to let writes resume. Deleting a registry destroys data, so it is
// offered only if there is nothing harmless to free, and if the deletable registries make up most of the state.
func (r Room) remedies(keys shares, expiry time.Time, deletable shares) []string {
	withHistory := r.tightNodes(func(voter Room) bool { return voter.history > 0 })
	freeDisk := "free some disk space on " + phrase.AllOf(withHistory) + ", and then " + restartAdvice(withHistory)
	if !r.isTooSmall() { // a higher limit for this voter would hide the fault, and could get the node killed
		if small := r.tightNodes(Room.isTooSmall); len(small) > 0 {
			return []string{freeDisk + "; also " + limitAdvice(small...)}
		}
		return []string{freeDisk}
	}

	var remedies []string
	staysFull := func(voter Room) bool { return voter.without(voter.history).Full() }
	if r.isWorthFreeing(r.history) && !slices.ContainsFunc(r.tight, staysFull) {
		remedies = append(remedies, freeDisk)
	}
	if r.isWorthFreeing(keys.total()) {
		remedies = append(remedies, "stop any job that is flooding the cluster, and wait "+
			"(each key expires 24 hours after its request, the last one at "+expiry.UTC().Format(time.RFC3339)+")")
	}
	canFreeHarmlessly := remedies != nil
	remedies = append(remedies, limitAdvice(r.tightNodes(Room.NearlyFull)...))
	oneDeletionHelps := slices.ContainsFunc(deletable, func(s share) bool { return !r.without(s.bytes).Full() })
	if !canFreeHarmlessly && oneDeletionHelps && deletable.total() >= r.Size/2 {
		remedies = append(remedies, r.deletionAdvice())
	}
	return remedies
}

// deletionAdvice returns the advice to delete a registry, with the size that it must have for writes to resume.
func (r Room) deletionAdvice() string {
	const advice = "delete a registry that you no longer need"
	if r.Size <= r.Limit {
		return advice
	}
	return advice + " and that is larger than " + byteSize(r.Size-r.Limit)
}

// limitAdvice returns the advice to give some nodes a higher limit.
func limitAdvice(ids ...string) string {
	return "raise the state-limit of " + phrase.AllOf(ids) + " (by adding memory, if you use the default), and " + restartAdvice(ids)
}

// restartAdvice returns the advice to restart the nodes that the sentence has just named.
func restartAdvice(ids []string) string {
	if len(ids) == 1 {
		return "restart that node"
	}
	return "restart those nodes one at a time"
}

// A share is the part of the state that one registry or token is responsible for.
type share struct {
	bytes int64
	owner string // such as `in "shop"`
}

type shares []share

func (all shares) total() (bytes int64) {
	for _, s := range all {
		bytes += s.bytes
	}
	return bytes
}

// String returns the total and the largest shares, as in `9.0 MiB (6.0 MiB in "shop", 2.0 MiB in "web")`. There must be
// at least one share.
func (all shares) String() string {
	largest := slices.SortedStableFunc(slices.Values(all), func(a, b share) int { return cmp.Compare(b.bytes, a.bytes) })
	total := byteSize(all.total())
	if byteSize(largest[0].bytes) == total { // the other shares vanish in the rounding
		return total + " (" + largest[0].owner + ")"
	}
	var named []string
	for _, s := range largest[:min(len(largest), maxNamed)] {
		if s.bytes >= largest[0].bytes/10 { // a much smaller one is not to blame
			named = append(named, byteSize(s.bytes)+" "+s.owner)
		}
	}
	return fmt.Sprintf("%s (%s)", total, strings.Join(named, ", "))
}

// keyShares returns the idempotency keys by token, and when the last of them expires.
func keyShares(view fsm.View, to Audience) (all shares, expiry time.Time) {
	var last int64
	for _, keys := range view.KeyUsage() {
		owner := "from an undisclosed token"
		switch {
		case keys.Token == fsm.Anonymous:
			owner = "from callers without a token"
		case keys.Token == "":
			owner = "from a revoked token"
		case to.Token != nil && to.Token(keys.Token):
			owner = fmt.Sprintf("from the token %q", keys.Token)
		}
		all = append(all, share{bytes: keys.Size, owner: owner})
		last = max(last, keys.Expires)
	}
	return all, time.UnixMilli(last)
}

// registryShares returns all registries, and those that can be deleted, which are all but the default one.
func registryShares(view fsm.View, to Audience) (all, deletable shares) {
	for r := range view.Registries() {
		owner := "in an undisclosed registry"
		if to.Registry != nil && to.Registry(r.ID()) {
			owner = fmt.Sprintf("in %q", r.ID())
		}
		all = append(all, share{bytes: r.Size(), owner: owner})
		if r.ID() != view.Cluster().RegistryID {
			deletable = append(deletable, share{bytes: r.Size(), owner: owner})
		}
	}
	return all, deletable
}

func byteSize(n int64) string { return humanize.IBytes(uint64(n)) }
