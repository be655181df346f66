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

// This file decides whether the state is full, what takes the room, and what would help. The leader's refusal, the status,
// dry runs and the log all get their answer here.

const (
	nearlyFullPercent = 80 // of the limit, from which the status warns; the alert TesdMemoryNearlyFull uses the same
	notablePercent    = 20 // of the state, from which a part counts as a cause
	decisivePercent   = 2  // the same for keys and history, if freeing them would end a full state
	maxNamed          = 3  // registries or tokens in one explanation
)

// Room compares the state with its limit, at the voter that has the least room. Sizes are in bytes.
type Room struct {
	Node    string // the id of that voter
	Size    int64  // of the state at that voter
	History int64  // the part of Size that is old history which belongs on that voter's disk
	Limit   int64  // 0 if no voter has one

	// Tight names all voters that are nearly full, as in "n1 and n2". A higher limit at only one of them would not help.
	Tight string
}

// Full reports whether the cluster refuses the commands that would make the state grow.
func (r Room) Full() bool { return r.Limit > 0 && r.Size >= r.Limit }

// NearlyFull reports whether the state is full, or so close to its limit that an operator should act.
func (r Room) NearlyFull() bool {
	return r.Limit > 0 && float64(r.Size)*100 >= float64(r.Limit)*nearlyFullPercent
}

// without returns the room that there would be if some bytes were freed.
func (r Room) without(bytes int64) Room {
	r.Size -= bytes
	return r
}

func (r Room) isNotable(bytes int64) bool { return bytes*100 >= r.Size*notablePercent }

// isWorthFreeing reports whether to advise freeing a part of the state that can go without a loss of data.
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

// explain names the parts of the state that matter, and then the remedies. It offers a remedy only if that alone would let
// writes resume. Deleting a registry destroys data, so it comes last, and only if such registries are most of the state.
func (r Room) explain(view fsm.View, to Audience) string {
	keys, expiry := keyShares(view, to)
	registries, deletable := registryShares(view, to)
	oneDeletionHelps := slices.ContainsFunc(deletable, func(s share) bool { return !r.without(s.bytes).Full() })
	onlyHistory := !r.without(r.History).NearlyFull() // a higher limit would hide the fault, and risk a kill

	var causes, remedies []string
	if onlyHistory || r.isNotable(r.History) || r.isWorthFreeing(r.History) {
		causes = append(causes, fmt.Sprintf("old history that %s could not write to its disk takes %s", r.Node, byteSize(r.History)))
	}
	if r.isNotable(keys.total()) || r.isWorthFreeing(keys.total()) {
		causes = append(causes, "idempotency keys take "+keys.String())
	}
	if r.isNotable(registries.total()) {
		causes = append(causes, "registries take "+registries.String())
	}
	if rest := r.Size - r.History - keys.total() - registries.total(); r.isNotable(rest) {
		causes = append(causes, "tokens and the audit log take "+byteSize(rest))
	}

	if onlyHistory || r.isWorthFreeing(r.History) {
		remedies = append(remedies, fmt.Sprintf("free some disk space on %s, and then restart that node", r.Node))
	}
	if !onlyHistory {
		if r.isWorthFreeing(keys.total()) {
			remedies = append(remedies, "stop any job that floods the cluster, and wait for the keys to expire by "+expiry.UTC().Format(time.RFC3339))
		}
		remedies = append(remedies, raiseLimitOf(r.Tight))
		if oneDeletionHelps && deletable.total() >= r.Size/2 {
			remedies = append(remedies, r.deletionAdvice())
		}
	}
	return fmt.Sprintf("it has %s, and the state-limit of node %s is %s; %s. To make room, %s",
		byteSize(r.Size), r.Node, byteSize(r.Limit), phrase.AllOf(causes), strings.Join(remedies, "; or "))
}

// deletionAdvice returns the advice to delete a registry, with the size that it must have for writes to resume.
func (r Room) deletionAdvice() string {
	const advice = "delete a registry that you no longer need"
	if r.Size <= r.Limit {
		return advice
	}
	return advice + " and that takes more than " + byteSize(r.Size-r.Limit)
}

// raiseLimitOf returns the advice to give some nodes a higher limit. The default limit follows from a node's memory.
func raiseLimitOf(nodes string) string {
	return "restart " + nodes + " with more memory, and raise the state-limit if you have set one"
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

// String returns the total and the largest shares, as in `9.0 MiB (6.0 MiB in "shop", 2.0 MiB in "web")`.
func (all shares) String() string {
	largest := slices.SortedStableFunc(slices.Values(all), func(a, b share) int { return cmp.Compare(b.bytes, a.bytes) })
	var named []string
	for _, s := range largest[:min(len(largest), maxNamed)] {
		if s.bytes >= largest[0].bytes/10 { // a much smaller one is not to blame
			named = append(named, byteSize(s.bytes)+" "+s.owner)
		}
	}
	return fmt.Sprintf("%s (%s)", byteSize(all.total()), strings.Join(named, ", "))
}

// keyShares returns the idempotency keys by token, and when those of the largest share will all have expired.
func keyShares(view fsm.View, to Audience) (all shares, expiry time.Time) {
	var largest fsm.KeyUsage
	for _, keys := range view.KeyUsage() {
		owner := "from a token whose name an administrator can see"
		switch {
		case keys.Token == fsm.Anonymous:
			owner = "from callers without a token"
		case keys.Token == "":
			owner = "from a revoked token"
		case to.Token != nil && to.Token(keys.Token):
			owner = fmt.Sprintf("from the token %q", keys.Token)
		}
		all = append(all, share{keys.Size, owner})
		if keys.Size > largest.Size {
			largest = keys
		}
	}
	return all, time.UnixMilli(largest.Expires)
}

// registryShares returns all registries, and those that can be deleted.
func registryShares(view fsm.View, to Audience) (all, deletable shares) {
	for r := range view.Registries() {
		owner := "in one whose name an administrator can see"
		if to.Registry != nil && to.Registry(r.ID()) {
			owner = fmt.Sprintf("in %q", r.ID())
		}
		all = append(all, share{r.Size(), owner})
		if r.ID() != view.Cluster().RegistryID {
			deletable = append(deletable, share{r.Size(), owner})
		}
	}
	return all, deletable
}

func byteSize(n int64) string { return humanize.IBytes(uint64(n)) }
