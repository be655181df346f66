package fsm_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLoadNoticesDamageInReleasedSnapshots checks that Load returns ErrBadSnapshot if one byte of a released snapshot is changed,
// so that a starting node needs no checksum of the whole file. The checksums of the sections cover neither their types nor the
// digit of the format, so those get every value that means something.
func TestLoadNoticesDamageInReleasedSnapshots(t *testing.T) {
	archives, _ := filepath.Glob("testdata/level-*/histories.zip")
	checkDamageIsNoticed(t, os.DirFS("testdata"), "level-1/snapshot")
	for _, path := range archives[testenv.Pick(len(archives)-1, 0):] {
		t.Run(path, func(t *testing.T) {
			archive, err := zip.OpenReader(path)
			if err != nil {
				t.Fatal(err)
			}
			defer archive.Close()
			names, _ := fs.Glob(archive, "*/snapshot")
			checkDamageIsNoticed(t, archive, names[0])
		})
	}
}

func checkDamageIsNoticed(t *testing.T, files fs.FS, name string) {
	intact, err := fs.ReadFile(files, name)
	all, ok := sections(intact)
	if err != nil || !ok {
		t.Fatalf("%s is not a snapshot: %v", name, err)
	}
	set := func(at int, value byte) {
		if intact[at] == value {
			return
		}
		damaged := bytes.Clone(intact)
		damaged[at] = value
		if _, err := fsm.Load(bytes.NewReader(damaged)); !errors.Is(err, fsm.ErrBadSnapshot) {
			t.Errorf("%s with byte %d changed from %d to %d: got %v, want ErrBadSnapshot", name, at, intact[at], value, err)
		}
	}
	start := len(snapshotMagic)
	set(start-2, '3')
	set(start-2, '4')
	for _, s := range all {
		for kind := range byte(14) {
			set(start, kind)
		}
		end := start + len(join("", []section{s}))
		for _, at := range []int{start + 1, (start + end) / 2, end - 1} { // the length, the payload and the checksum
			set(at, intact[at]^1)
		}
		start = end
	}
}
