//go:build !linux

// Package timerslack raises the timer slack of the process on Linux.
package timerslack

import "time"

// Choose does nothing.
func Choose(time.Duration) {}
