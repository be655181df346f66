package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// This file has the warnings about the cluster as a whole. Each node has its own in [cluster.Status].

// tokenNotice is how long before a token expires the status starts to warn. Tokens with a shorter lifetime are meant to
// expire, and cause no warning.
const tokenNotice = 7 * 24 * time.Hour

// clusterWarnings returns what endangers a cluster that works. Only an administrator learns the names of tokens.
func (c *call) clusterWarnings(members []cluster.Member, view fsm.View, room cluster.Room) []string {
	isAdmin := c.may(fsm.VerbAdmin, wholeCluster) == nil
	warnings := []string{
		rollbackWarning(view),
		room.Warning(view, c.audience()), votersWarning(members, view), releasesWarning(members), tokensWarning(view, c.s.now(), isAdmin),
		backupWarning(members, c.s.now()), forkWarning(members),
	}
	return slices.DeleteFunc(warnings, func(warning string) bool { return warning == "" })
}

// rollbackWarning names the ways on for as long as a registry has the freeze of a rollback.
func rollbackWarning(view fsm.View) string {
	for r := range view.Registries() {
		if reason, _ := r.Frozen(); reason == cluster.RolledBackReason {
			return `The cluster was rolled back, as by a disk snapshot, and may have lost writes that its continuous backup has. ` +
				`Either restore that backup, or record the lost versions and run "tesd registry unfreeze -A". ` +
				`See "After a rollback" in docs/cluster/recovery.md.`
		}
	}
	return ""
}

// votersWarning warns if there are exactly two voters. A single voter is deliberate, and a voter
// that is down is reported separately. A node that is not part of a cluster yet lists only the
// peers in its settings, so it cannot count the voters.
func votersWarning(members []cluster.Member, view fsm.View) string {
	if !view.Founded() {
		return ""
	}
	voters, advice := 0, "Add a third voter."
	for _, m := range members {
		if m.Voter {
			voters++
		} else if m.Status != nil {
			advice = "Wait until " + m.ID + " has become the third."
		}
	}
	if voters != 2 {
		return ""
	}
	return "One more failure stops writes, because the cluster has only two voters. " + advice
}

// releasesWarning names the release of each node, unless all nodes that respond have the same.
func releasesWarning(members []cluster.Member) string {
	var phrases []string
	releases := make(map[string]bool)
	for _, m := range members {
		if m.Status != nil {
			releases[m.Status.Version] = true
			phrases = append(phrases, m.ID+" runs "+m.Status.Version)
		}
	}
	if len(releases) < 2 {
		return ""
	}
	return "The nodes run different releases: " + strings.Join(phrases, ", ") + ". Finish the upgrade."
}

// tokensWarning warns of the tokens that expire within tokenNotice.
func tokensWarning(view fsm.View, now time.Time, showNames bool) string {
	var phrases []string
	for _, g := range expiringGrants(view, now) {
		if expiry := time.UnixMilli(g.Expires); expiry.Sub(now) < tokenNotice {
			phrases = append(phrases, fmt.Sprintf("%s on %s", g.Name, expiry.UTC().Format(time.DateOnly)))
		}
	}
	switch {
	case len(phrases) == 0:
		return ""
	case !showNames:
		return "A token expires within a week. An administrator can see which one, and replace it."
	}
	return "Tokens expire soon: " + strings.Join(phrases, ", ") + ". Create replacements, and then revoke the old tokens."
}

// expiringGrants returns the unexpired tokens that have a finite lifetime of at least tokenNotice, sorted by expiry.
func expiringGrants(view fsm.View, now time.Time) []*fsm.Grant {
	var grants []*fsm.Grant
	for _, g := range view.Grants() {
		if g.Expires > now.UnixMilli() && g.Expires-g.Created >= tokenNotice.Milliseconds() {
			grants = append(grants, g)
		}
	}
	slices.SortStableFunc(grants, func(a, b *fsm.Grant) int { return cmp.Compare(a.Expires, b.Expires) })
	return grants
}
