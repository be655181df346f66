package httpapi

import (
	"math"

	"github.com/tesd/tesd/fsm"
)

// resolvePeriod returns the period between two points, either of which may be nil. A time is
// compared with that of each version, which can be much older than the record that added it.
func resolvePeriod(r fsm.Registry, since, until *point) (*fsm.Period, error) {
	var err error
	period := fsm.Period{LastTime: math.MaxInt64, LastRevision: math.MaxUint64}
	if since != nil && since.time != nil {
		period.FirstTime = since.time.UnixMilli()
	} else if since != nil {
		period.FirstRevision, err = since.resolve(r)
		period.FirstRevision++
	}
	if until != nil && until.time != nil {
		period.LastTime = until.time.UnixMilli()
	} else if until != nil && err == nil {
		period.LastRevision, err = until.resolve(r)
	}
	return &period, err
}
