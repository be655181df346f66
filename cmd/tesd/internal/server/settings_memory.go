package server

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/dustin/go-humanize"
	"github.com/tesd/tesd/fsm"
)

// autoLimit is the value of memory and state-limit that lets the node choose the size.
const autoLimit = "auto"

// stateLimit parses the setting state-limit.
func (o *options) stateLimit(s string) (int64, error) {
	if s == autoLimit {
		return limitFor(o.memory), nil
	}
	n, err := humanize.ParseBytes(s)
	// The parser would take 1,5 for 15, and 0.5 for 0, which turns the limit off.
	isMisread := strings.Contains(s, ",") || n == 0 && strings.ContainsAny(s, "123456789")
	if err != nil || isMisread || n > math.MaxInt64 {
		return 0, errors.New("must be a size such as 2GiB or 500MB, auto, or 0 for no limit")
	}
	if n > 0 && n <= fsm.EmptySize && !strings.ContainsFunc(s, unicode.IsLetter) {
		return 0, fmt.Errorf("means %d bytes, which even an empty state exceeds; add a unit, as in %sMiB", n, s)
	}
	return int64(n), nil
}

// memorySize parses the setting memory. Its minimum also catches a forgotten unit.
func memorySize(s string) (uint64, error) {
	if s == autoLimit {
		return detectMemory(), nil
	}
	n, err := humanize.ParseBytes(s)
	if err != nil || strings.Contains(s, ",") || n < 64<<20 || n > math.MaxInt64 {
		return 0, errors.New("must be auto or a size of at least 64MiB, such as 2GiB")
	}
	return n, nil
}

// detectMemory returns the memory limit of the container or unit, or that of the machine if it is lower. It returns 0 if neither is known.
func detectMemory() uint64 {
	machine, _ := memlimit.FromSystem()
	container, err := memlimit.FromCgroup()
	if err == nil && (machine == 0 || container < machine) {
		return container
	}
	return machine
}

// limitFor returns the largest state that is safe with the given memory. A node that receives a snapshot holds two states,
// and needs room for garbage. It also needs a fixed amount, for which a very small node gets half of its memory.
func limitFor(memory uint64) int64 {
	const fixedBytes = 200_000_000
	const bytesPerStateByte = 2.5
	return int64(float64(memory-min(fixedBytes, memory/2)) / bytesPerStateByte)
}
