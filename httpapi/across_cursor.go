package httpapi

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// A releaseCursor tells where a page of the newest versions starts. It points into a tie: the versions that share a registry
// and a millisecond. Its text is TIME,REGISTRY,ENTITY,VERSION, optionally followed by *REVISION*ENTITY*VERSION.
//
// A client may build the first part itself. It then skips the versions of the tie whose entity and
// version, as text, are not above those of the cursor. The page skips a whole tie in that way.
type releaseCursor struct {
	// listed is the end of what the first part skips. Its entity and version are empty if that is nothing.
	listed fsm.Position
	// after is the last version that a node has listed, or else the start of the tie.
	after fsm.Position
}

// releaseCursor reads the parameter after. It returns the zero value for the first page.
func (in *input) releaseCursor() (c releaseCursor) {
	fields := in.cursor(4) // TIME,REGISTRY,ENTITY,VERSION[*REVISION*ENTITY*VERSION]
	if fields == nil {
		return c
	}
	// Revisions descend within a tie, so the highest possible revision stands for its start.
	c.after = fsm.Position{Timestamp: in.cursorNumber(fields[0]), RegistryID: fields[1], Revision: math.MaxUint64}
	rest := strings.Split(fields[3], "*")
	c.listed = c.after
	c.listed.EntityID, c.listed.Version = fields[2], rest[0]
	if len(rest) == 1 {
		return c
	}
	revision, err := strconv.ParseUint(rest[1], 10, 64)
	if err != nil || len(rest) != 4 {
		in.check("?after", errNotCursor)
		return c
	}
	c.after.Revision, c.after.EntityID, c.after.Version = revision, rest[2], rest[3]
	return c
}

// hasListed reports whether the first part of the cursor skips a version.
func (c releaseCursor) hasListed(p fsm.Position) bool {
	return isTie(p, c.listed) && cmp.Or(strings.Compare(p.EntityID, c.listed.EntityID), strings.Compare(p.Version, c.listed.Version)) <= 0
}

// between returns the cursor of the following page. The current page began at c and ends with last; the following one
// begins with next.
func (c releaseCursor) between(last, next fsm.Position) string {
	if !isTie(last, next) { // the following page starts a new tie
		return fmt.Sprintf("%d,%s,,", next.Timestamp, next.RegistryID)
	}
	listed := "," // an empty entity and version
	if isTie(last, c.listed) {
		listed = c.listed.EntityID + "," + c.listed.Version
	}
	return fmt.Sprintf("%d,%s,%s*%d*%s*%s", last.Timestamp, last.RegistryID, listed, last.Revision, last.EntityID, last.Version)
}

func isTie(p, q fsm.Position) bool { return p.Timestamp == q.Timestamp && p.RegistryID == q.RegistryID }
