package archive_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// TestPositionWithoutToken checks that only a position with the signature of the current key can freeze
// a cluster without a valid token, and that the caller learns nothing either way.
func TestPositionWithoutToken(t *testing.T) {
	asIssued := func(_ *site, p client.LogPosition) client.LogPosition { return p }
	for _, c := range []struct {
		name    string
		isLost  bool
		send    func(*site, client.LogPosition) client.LogPosition
		freezes bool
	}{
		{name: "a lost position", isLost: true, send: asIssued, freezes: true},
		{name: "a position that the cluster has", isLost: false, send: asIssued},
		{name: "a lost position of an earlier key", isLost: true, send: func(s *site, p client.LogPosition) client.LogPosition {
			s.run("", must(s.Leader().Current().KeyRotation(s.t.Context(), false)))
			return p
		}},
		{name: "another index", isLost: true, send: func(_ *site, p client.LogPosition) client.LogPosition {
			p.Index++
			return p
		}},
		{name: "a signature of the key for receipts", isLost: true, send: func(s *site, p client.LogPosition) client.LogPosition {
			entry, rest, _ := strings.Cut(p.Digest, "-")
			_, mark, _ := strings.Cut(rest, ".")
			p.Digest = entry + "-" + must(s.Leader().Sign([]byte(entry)))[:32] + "." + mark
			return p
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
				s.followWithToken("root")
				check(s.stopFollower())
				rollBack := s.snapshotDisks(s.Nodes...)
				s.bumpEverySecond(2)
				position := s.position()
				if c.isLost {
					rollBack()
				}
				position = c.send(s, position)

				s.token = "unknown"
				got, _ := errors.AsType[*client.Error](s.readLog(position))
				plain, _ := errors.AsType[*client.Error](s.readLog(client.LogPosition{}))

				if got == nil || got.Code != client.CodeUnauthenticated || got.Message != plain.Message {
					t.Errorf("got the error %v, want %v", got, plain)
				}
				s.token = "root"
				if c.freezes {
					s.wantRollbacks(1, true)
				} else {
					s.wantRollbacks(0, false)
				}
			})
		})
	}
}

// TestRevokedTokenFreezesNothing checks that a follower whose token is revoked just ends.
func TestRevokedTokenFreezesNothing(t *testing.T) {
	withRunningBackup(t, threeNodes, func(t *testing.T, s *site) {
		s.followWithToken("backup")

		s.run("", fsm.RevokeAccess{Name: "backup"})
		advanceTime(settle)

		wantError(t, s.stopFollower(), client.ErrNotAllowed, "")
		s.token = ""
		s.wantRollbacks(0, false)
	})
}
