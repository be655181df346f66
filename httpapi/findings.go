package httpapi

import (
	"slices"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
)

// Each file of an entity can have several findings, which all repeat the entity's id. A report can therefore be ten times
// as large as the request, and the estimate for a body does not cover that.
const (
	maxFindingBytes = 16 << 20 // of each list in a shortened report
	findingOverhead = 64       // for the code and the names of the fields

	// maxFindings is a number of findings that no list in a shortened report can reach.
	maxFindings = maxFindingBytes / findingOverhead
)

func findingSize(f fsm.Finding) int64 {
	return int64(findingOverhead + len(f.EntityID) + len(f.Message))
}

// shortenReport cuts each list of a report at maxFindingBytes. A last finding then says that there are more.
func shortenReport(r fsm.Report) fsm.Report {
	shorten := func(findings []fsm.Finding) []fsm.Finding {
		size := int64(0)
		for i, f := range findings {
			size += findingSize(f)
			if size > maxFindingBytes {
				return append(slices.Clip(findings[:i]), fsm.Finding{Code: f.Code, Message: "there are more findings than are listed"})
			}
		}
		return findings
	}
	return fsm.Report{Errors: shorten(r.Errors), Warnings: shorten(r.Warnings), Info: shorten(r.Info)}
}

// holdReport claims the memory for sending the report on a valid registry. It shortens the report only if the node can never
// have that much, because the findings are no reason to refuse a body that fits.
func (c *call) holdReport(r fsm.Report) (fsm.Report, error) {
	const copies = 3 // while the buffer for the response grows
	size := int64(0)
	for _, f := range slices.Concat(r.Warnings, r.Info) {
		size += findingSize(f)
	}
	cost := c.claim.Cost() + copies*size
	switch {
	case size <= maxFindingBytes:
		return r, nil
	case cost > c.s.freeMemory():
		return shortenReport(r), nil
	case !c.holdMemory(admission.Large, cost):
		return fsm.Report{}, memoryInUse()
	}
	return r, nil
}
