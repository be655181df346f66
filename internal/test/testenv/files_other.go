//go:build !linux

package testenv

// KeepFilesInMemory has an effect only on Linux.
func KeepFilesInMemory() {}
