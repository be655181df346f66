package httpapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/fsm"
)

// TestReservationFromTheFutureAges checks that a reservation whose timestamp is a year ahead, as after a restore with
// --reset-clock, ages from the start of the node.
func TestReservationFromTheFutureAges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := fsm.New()
		m.ResetClock(time.Now().UnixMilli())
		made := fsm.Transaction{Timestamp: time.Now().AddDate(1, 0, 0).UnixMilli()}
		c := newCollector(&Server{now: time.Now})
		<-time.After(25 * time.Hour)
		if age := c.ageOf(made, m.View()); age != 25*time.Hour {
			t.Errorf("25 hours after the start, the age is %v", age)
		}
	})
}
