package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
)

func TestReservationID(t *testing.T) {
	h := start(t)
	made := decodeAs[client.ReserveResponse](h.post("/version/reservations", `{"scope":"minor","entityId":"global:main"}`))
	right, wrong := "Tes-Reservation-Id: "+made.TransactionID, "Tes-Reservation-Id: 00000000-0000-8000-8000-000000000000"
	for i, verb := range []string{"abandon", "commit"} {
		h.post("/version/reservations/2/"+verb, "", wrong).wantFailure(404, client.CodeReservationNotFound)
		h.post("/version/reservations/9/"+verb, "", right).wantFailure(404, client.CodeReservationNotFound)
		if done := h.post("/version/reservations/2/"+verb, "", right); decodeAs[client.BumpResponse](done).Revision != uint64(3+i) {
			t.Errorf("%s returned %s", verb, done.body)
		}
	}
}

// BenchmarkReservationsPage compares a page of reservations with a page of history, after 100,000 releases.
func BenchmarkReservationsPage(b *testing.B) {
	send := benchServer(b, components(2))
	for i := range 100_000 {
		send("POST", "/version/reservations", `{"scope":"patch","entityId":"component:c0"}`)
		send("POST", fmt.Sprintf("/version/reservations/%d/commit", 2+2*i), "")
	}
	timed := func(path string) time.Duration {
		start := time.Now()
		send("GET", path, "")
		return time.Since(start)
	}
	for _, c := range []struct{ name, query string }{
		{"all", "state=all&after=100000"},
		{"entity", "state=all&after=100000&entityId=component:c0"},
		{"entity without any", "state=all&entityId=component:c1"},
		{"state without any", "state=abandoned"},
	} {
		b.Run(c.name, func(b *testing.B) {
			var reservations, history time.Duration
			for b.Loop() {
				reservations += timed("/version/reservations?limit=1000&" + c.query)
				history += timed("/version/history?limit=1000&after=100000")
			}
			b.ReportMetric(float64(reservations)/float64(b.N), "ns/op")
			b.ReportMetric(float64(reservations)/float64(history), "x-history")
		})
	}
}
