//go:build !linux

package durable

import "os"

// readLink returns the target and the owner of a link.
func readLink(path string) (target string, user int, err error) {
	info, err := os.Lstat(path)
	if err != nil {
		return "", 0, err
	}
	user, _ = ownerOf(info)
	target, err = os.Readlink(path)
	return target, user, err
}
