package durable

import "golang.org/x/sys/unix"

// readLink returns the target and the owner of a link. Both come from one descriptor, so that nobody can swap the link in between.
func readLink(path string) (target string, user int, err error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", 0, err
	}
	defer unix.Close(fd)
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return "", 0, err
	}
	text := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(fd, "", text)
	return string(text[:max(n, 0)]), int(stat.Uid), err
}
