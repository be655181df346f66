//go:build !unix

package forgetest

import (
	"os/exec"
	"testing"
)

func dropRoot(testing.TB, *exec.Cmd, ...string) {}
