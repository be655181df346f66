package httpapi_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
)

// TestReservationID checks that a request with Tes-Reservation-Id acts only if both the id and the number are those of
// the reservation.
func TestReservationID(t *testing.T) {
	h := start(t)
	made := decodeAs[client.ReserveResponse](h.post("/version/reservations", `{"scope":"minor","entityId":"global:main"}`)) // number 2
	right, wrong := "Tes-Reservation-Id: "+made.TransactionID, "Tes-Reservation-Id: 00000000-0000-8000-8000-000000000000"
	large := "{" + strings.Repeat(" ", 2<<20) + "}"
	h.post("/version/reservations/2/progress", large, wrong).wantFailure(404, client.CodeReservationNotFound)
	const contents = `{"entityId":"global:main","version":"1.1.0","ref":"c","reservation":2,"contents":[]}`
	h.post("/version/contents", contents, wrong).wantFailure(404, client.CodeReservationNotFound)
	// With the right id and number, the abandon makes revision 3, and the late commit revision 4.
	for i, verb := range []string{"abandon", "commit"} {
		h.post("/version/reservations/2/"+verb, "", wrong).wantFailure(404, client.CodeReservationNotFound)
		h.post("/version/reservations/9/"+verb, "", right).wantFailure(404, client.CodeReservationNotFound)
		if done := h.post("/version/reservations/2/"+verb, "", right); decodeAs[client.BumpResponse](done).Revision != uint64(3+i) {
			t.Errorf("%s returned %s", verb, done.body)
		}
	}
}

// TestOutcomeOfRelease checks that a failed release stores its step and the URL of its last job,
// without secrets.
func TestOutcomeOfRelease(t *testing.T) {
	h := start(t)
	api, err := client.New([]string{h.url})
	if err != nil {
		t.Fatal(err)
	}
	fail := func(run *client.Run, err error) *client.Reservation {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		failed := &client.StepError{Step: "build", Err: errors.New("a secret")}
		run.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, failed)
		return new(decodeAs[client.Reservation](h.get("/version/reservations/2")))
	}

	claim := client.Claim{Source: client.Source{Commit: "c"}, URL: "https://ci.example/1"}
	v := fail(api.StartRun(t.Context(), client.BumpRequest{Scope: client.Minor, EntityID: "global:main"}, claim))
	v = fail(api.JoinRun(t.Context(), v, client.JoinRequest{URL: "https://job:secret@ci.example/2"}))

	hasFailure := reflect.DeepEqual(v.Release.Failure, &client.Failure{Step: "build"})
	if v.Release.Status != client.StatusFailed || v.Reason != "build failed" || v.Release.URL != "https://ci.example/2" || !hasFailure {
		t.Errorf("the release has the reason %q and the state %+v", v.Reason, v.Release)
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
