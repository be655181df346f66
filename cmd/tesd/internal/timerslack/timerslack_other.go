//go:build !linux

// Package timerslack changes a setting of threads that only Linux has.
package timerslack

import "time"

// Choose does nothing.
func Choose(time.Duration) {}
