package httpapi

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
)

// entityTag returns the value of the ETag header: "REVISION-CLUSTER", or "REVISION-CLUSTER-VARIANT". The cluster id is
// needed because another cluster can have different content at the same revision.
func (c *call) entityTag(revision uint64) string {
	tag := strconv.FormatUint(revision, 10) + "-" + c.s.node.View().Cluster().ClusterID
	if c.etagVariant != "" {
		tag += "-" + c.etagVariant
	}
	return `"` + tag + `"`
}

// setRevision sets the headers with the revision of the registry.
func (c *call) setRevision(revision uint64) {
	c.w.Header().Set("ETag", c.entityTag(revision))
	c.w.Header().Set("Tes-Revision", strconv.FormatUint(revision, 10))
}

// clientHas reports whether If-None-Match shows that the client already has this response. A malformed tag matches nothing.
func (c *call) clientHas(revision uint64) bool {
	for _, list := range c.r.Header["If-None-Match"] {
		for tag := range strings.SplitSeq(list, ",") {
			tag = strings.TrimSpace(tag)
			if tag == "*" || strings.TrimPrefix(tag, "W/") == c.entityTag(revision) {
				return true
			}
		}
	}
	return false
}

// taggedByBody returns the response to a read that can show the contents of unreleased versions. The rerun of a reservation
// removes those without a new revision, so the ETag also has a hash of the body.
func (c *call) taggedByBody(revision uint64, v any) (*response, error) {
	resp, err := jsonResponse(v)
	if err != nil {
		return nil, err
	}
	c.etagVariant = fmt.Sprintf("%.8x", sha256.Sum256(resp.body))
	if c.clientHas(revision) {
		return notModified(), nil
	}
	return resp, nil
}

// noRevision is a revision that no registry reaches.
const noRevision = math.MaxUint64

// ifMatch returns the revision that the registry must have for a write, or nil for any. It accepts the tags of
// this cluster, and a revision alone. Weak tags never match (RFC 9110, section 13.1.1).
func (in *input) ifMatch() *uint64 {
	in.declare("header", "If-Match", "etags", "ETags or quoted revisions, one of which the registry must have. * requires the entity to exist.")
	c := in.c
	lists := c.r.Header["If-Match"]
	if lists == nil || c.matchesAll() {
		return nil
	}
	var revisions []uint64
	for tag := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		strong, weak := strings.CutPrefix(strings.TrimSpace(tag), "W/")
		text, opened := strings.CutPrefix(strong, `"`)
		text, closed := strings.CutSuffix(text, `"`)
		if !opened || !closed {
			in.Add("If-Match", `must be * or tags in quotes, such as "12"`)
			return nil
		}
		number, _, _ := strings.Cut(text, "-"+c.s.node.View().Cluster().ClusterID) // a tag of another cluster stays whole and fails to parse
		if revision, ok := parseRevision(number); ok && !weak {
			revisions = append(revisions, revision)
		} else if !weak {
			c.ifMatchVaries = true // the tag may have matched before a restore
		}
	}
	if len(revisions) == 0 { // no tag can match, so make the state machine refuse the write
		return new(uint64(noRevision))
	}
	// A command carries only one revision. Among tags that the client really received, only the newest can still match. But
	// it may have invented a higher one, so prefer the registry's current revision if that is listed.
	match := slices.Max(revisions)
	if len(revisions) > 1 {
		c.ifMatchVaries = true
		view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
		if err != nil {
			return &match // the write will fail, too
		}
		if r, ok := view.Registry(c.registry); ok && slices.Contains(revisions, r.Revision()) {
			match = r.Revision()
		}
	}
	return &match
}

// matchesAll reports whether the request has If-Match: *, which matches whatever exists.
func (c *call) matchesAll() bool { return slices.Equal(c.r.Header["If-Match"], []string{"*"}) }

// checkIfMatchAny refuses to create an entity if the request has If-Match: *.
func (c *call) checkIfMatchAny(id string) error {
	if !c.matchesAll() {
		return nil
	}
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return err
	}
	if r, ok := view.Registry(c.registry); ok {
		if _, ok := r.Entity(id); ok {
			return nil
		}
	}
	message := fmt.Sprintf("If-Match: * needs an entity that exists, and %q does not", id)
	return failureAt(client.CodeRevisionMismatch, "If-Match", message)
}

// parseRevision reads a decimal number without leading zeros or a sign.
func parseRevision(s string) (revision uint64, ok bool) {
	revision, err := strconv.ParseUint(s, 10, 64)
	return revision, err == nil && strconv.FormatUint(revision, 10) == s
}
