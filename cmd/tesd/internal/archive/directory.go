package archive

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/gofrs/flock"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/durable"
)

const lockFile = "lock"

// numberIn returns the number for which a format gives a name, or 0 if there is none.
func numberIn(name, format string) int {
	n, _ := strconv.Atoi(strings.TrimFunc(name, func(r rune) bool { return !unicode.IsDigit(r) }))
	if fmt.Sprintf(format, n) != name {
		return 0
	}
	return n
}

// listNumbers returns the numbers of the names in a directory that have a format, in ascending order.
func listNumbers(dir, format string) ([]int, error) {
	entries, err := os.ReadDir(dir)
	var numbers []int
	for _, e := range entries {
		if n := numberIn(e.Name(), format); n > 0 {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// listGenerations returns the generations in a directory, oldest first, including those that are damaged.
func listGenerations(dir string) ([]*generation, error) {
	numbers, err := listNumbers(dir, generationName)
	var all []*generation
	for _, n := range numbers {
		all = append(all, openGeneration(filepath.Join(dir, fmt.Sprintf(generationName, n))))
	}
	return all, err
}

func (g *generation) number() int { return numberIn(filepath.Base(g.path), generationName) }

// sharesChain reports whether the follower proved that two generations are parts of one log.
func (g *generation) sharesChain(other *generation) bool {
	return g.manifest.Chain != "" && g.manifest.Chain == other.manifest.Chain
}

// pathsOfChain returns the paths of the generations that belong to a chain.
func pathsOfChain(all []*generation, chain string) (paths []string) {
	for _, g := range all {
		if chain != "" && g.manifest.Chain == chain {
			paths = append(paths, g.path)
		}
	}
	return paths
}

// continues reports whether the log of g goes on without a gap from an index in the previous generation.
func (g *generation) continues(previous *generation, index uint64) bool {
	return g.sharesChain(previous) && g.logStart() <= index
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func isGeneration(path string) bool {
	return exists(filepath.Join(path, manifestFile)) || exists(filepath.Join(path, fmt.Sprintf(logName, 1)))
}

// checkOwn refuses a directory that is in use for something else: it has no generation, but other files.
func checkOwn(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		switch name := e.Name(); {
		case numberIn(name, generationName) > 0 && isGeneration(filepath.Join(dir, name)):
			return nil
		case name == lockFile || numberIn(name, temporaryName) > 0:
		case name == "lost+found" || strings.HasPrefix(name, "."): // volumes come with such entries
		default:
			err = fmt.Errorf("%s is neither empty nor a continuous backup: it contains %s", dir, name)
		}
	}
	return err
}

// lockDir creates the directory if necessary, and keeps other followers out until the lock is closed.
func lockDir(dir string) (*flock.Flock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := checkOwn(dir); err != nil {
		return nil, err
	}
	if err := durable.SyncParents(dir); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(dir, lockFile), flock.SetFlag(os.O_RDWR|os.O_CREATE)) // NFS locks only for writers
	locked, err := lock.TryLock()
	if err != nil {
		return nil, err
	}
	if !locked {
		return nil, fail(client.ErrConflict, "another process is writing %s", dir)
	}
	return lock, nil
}

// checkRemovable returns an error unless a path is a directory that has only the files of a generation.
func checkRemovable(path string) error {
	if _, err := os.Readlink(path); err == nil {
		return fmt.Errorf("%s is a link, which tesd did not create", path)
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		name := e.Name()
		isOwn := name == manifestFile || name == baseFile || name == endedFile || numberIn(name, logName) > 0
		if !isOwn || !e.Type().IsRegular() {
			return fmt.Errorf("%s contains %s, which tesd did not write", path, name)
		}
	}
	return err
}

// removeTemporary removes what remains of downloads and of pruned generations. No download may be running.
func removeTemporary(dir string) error {
	numbers, err := listNumbers(dir, temporaryName)
	for _, n := range numbers {
		if path := temporaryPath(dir, n); checkRemovable(path) == nil {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

func temporaryPath(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf(temporaryName, number))
}

// prune removes the generations that no restore to a time after the horizon needs, and returns their paths.
//
// It spares the last generation of each chain, which may be the only copy of a history: the follower cannot tell a gap in the
// log from a rollback. It also spares the one before the newest, in case the newest gets damaged.
func prune(dir string, horizon time.Time) (removed []string, err error) {
	all, err := listGenerations(dir)
	for i := range len(all) - 2 {
		g, next := all[i], all[i+1]
		if g.sharesChain(next) && next.base.Time <= horizon.UnixMilli() {
			if failure := retire(g, next); failure != nil {
				err = errors.Join(err, failure)
			} else {
				removed = append(removed, g.path)
			}
		}
	}
	return removed, errors.Join(err, removeTemporary(dir))
}

// retire gives a generation a temporary name, so that no reader sees half of it. If it or the next one is
// damaged, a person must decide.
func retire(g, next *generation) error {
	if err := errors.Join(checkRemovable(g.path), g.verify(), next.verify()); err != nil {
		return err
	}
	dir := filepath.Dir(g.path)
	if err := os.Rename(g.path, temporaryPath(dir, g.number())); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}
