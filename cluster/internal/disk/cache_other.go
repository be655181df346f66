//go:build !linux

package disk

// dropCache does nothing on this system, so the next read of the file may come from memory.
func dropCache(string) {}

// majorFaults returns 0 on this system, so the watchdog cannot tell a long series of reads from a hung one.
func majorFaults() int64 { return 0 }
