package server

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/tesd/tesd/cluster"
)

// TestAdviceAboutTheDisk checks that a full disk is not reported like a lost one, even if a library has not wrapped the cause.
func TestAdviceAboutTheDisk(t *testing.T) {
	for cause, want := range map[error]string{syscall.ENOSPC: fullDiskAdvice, syscall.EIO: lostDataAdvice} {
		got := withAdvice(fmt.Errorf("%w: file resize error: %v", cluster.ErrDiskFailed, cause))
		if !strings.HasSuffix(got.Error(), cause.Error()+"\n"+want) {
			t.Errorf("the error is %q, want the advice %q", got, want)
		}
	}
}
