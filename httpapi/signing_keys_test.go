package httpapi_test

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestPublicSignatures checks that the newest receipt can be verified with only the public key that the server publishes.
func TestPublicSignatures(t *testing.T) {
	h := start(t)
	h.get("/version/receipts/none").wantFailure(404, client.CodeRevisionNotFound)
	bumped := decodeAs[client.BumpResponse](h.post("/version/bump", `{"scope":"patch","entityId":"component:shop"}`))
	keys := decodeAs[client.KeysResponse](h.get("/version/keys")).Keys
	if len(keys) != 1 || keys[0].KeyID != bumped.KeyID || keys[0].Algorithm != "Ed25519" {
		t.Fatalf("the keys are %+v", keys)
	}
	last := decodeAs[client.Receipt](h.get("/version/receipts/last"))
	done, err := client.Verifier{PublicKeys: []ed25519.PublicKey{keys[0].PublicKey}}.VerifyReceipt(last)
	if err != nil || !done.Signatures || done.Last != bumped.Revision {
		t.Errorf("verified %+v, %v", done, err)
	}
}

// TestRotateKey checks that the route passes force on to the node and returns the keys, or a 409 if the node refuses. The
// fake node records each call as "rotate FORCE", and keeps its one key.
func TestRotateKey(t *testing.T) {
	h := start(t)
	for _, body := range []string{"", `{"force":true}`} {
		if got := decodeAs[client.KeysResponse](h.post("/cluster/keys/rotate", body)); len(got.Keys) != 1 {
			t.Errorf("%s: the keys are %+v", body, got.Keys)
		}
	}
	if diff := cmp.Diff([]string{"rotate false", "rotate true"}, h.node.changes); diff != "" {
		t.Error(diff)
	}
	h.post("/cluster/keys/rotate", `{"force":1}`).wantFailure(400, client.CodeInvalidRequest)
	h.node.changeErr = fmt.Errorf("%w: n3 does not answer", cluster.ErrMembership)
	h.post("/cluster/keys/rotate", "").wantFailure(409, client.CodeMembership)
}

// TestReceiptWithOpenSSL runs the commands in docs/registry/api.md that check a receipt with the public key.
func TestReceiptWithOpenSSL(t *testing.T) {
	testenv.Need(t, "sh", "curl", "jq", "base64", "openssl")
	page, err := os.ReadFile("../docs/registry/api.md")
	if err != nil {
		t.Fatal(err)
	}
	var script string
	for after := range strings.SplitSeq(string(page), "```sh\n") {
		if block, _, _ := strings.Cut(after, "```\n"); strings.Contains(block, "openssl pkeyutl") {
			script = block
		}
	}
	h := start(t)
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", strings.ReplaceAll(script, "http://127.0.0.1:8001", h.url))
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "Signature Verified Successfully") {
		t.Errorf("%v\n%s", err, out)
	}
}
