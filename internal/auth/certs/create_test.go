package certs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/auth/certs"
)

// TestLimitsOfNodeCertificates checks that a node's certificate cannot certify other nodes, and
// does not outlive its authority.
func TestLimitsOfNodeCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := must[certs.PEM](t)(certs.NewAuthority())
		time.Sleep(time.Until(authority.Until) - time.Hour)
		node := must[certs.PEM](t)(authority.NewNode("n1", nil))

		_, err := node.NewNode("n2", nil)
		wantRefusal(t, "signing with a node's certificate", err, "not a CA certificate")
		if !node.Until.Equal(authority.Until) {
			t.Errorf("the certificate expires at %v, want %v like its authority", node.Until, authority.Until)
		}
	})
}
