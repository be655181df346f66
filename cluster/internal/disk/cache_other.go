//go:build !linux

package disk

// dropCache does nothing on this system, so the next read of the file may come from memory.
func dropCache(string) {}
