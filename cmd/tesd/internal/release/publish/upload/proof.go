package upload

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
	"github.com/tesd/tesd/internal/text/phrase"
)

// That an index has a version does not show who has uploaded it. Unless the cluster has recorded
// the upload, a rerun therefore compares the archives in the index with those that it has packed.
// Anything but equal files is a "doubt", which only a person can lift.

// A storedArchive is an archive of the artifact's version that the index has.
type storedArchive struct {
	name   string // of the file; empty if a version can have only one
	digest string // in one of the forms of [digestsOf]; it can be empty

	isYanked bool // only known for Python

	// download returns the path of the archive. It can use the empty folder dir.
	download func(ctx context.Context, dir string) (string, error)
}

// A doubt says why a package that an index has may be somebody else's upload.
type doubt struct {
	pkg    *Package
	reason error
}

// doubtError refuses to go on with doubtful packages. It returns nil if there are none.
func (b *Batch) doubtError(doubts ...doubt) error {
	if len(doubts) == 0 {
		return nil
	}
	var errs []error
	var flags []string
	for _, d := range doubts {
		errs = append(errs, fmt.Errorf("  %s: %w", d.pkg, d.reason))
		flags = append(flags, "--accept-upload "+phrase.ShellQuote(d.pkg.String()))
	}
	next := "add another commit, which may be empty, and publish that one"
	if b.IsMerge {
		next = "revert the merge, and then merge the next release pull request"
	}
	cause := fmt.Errorf("somebody else may have uploaded these versions, so they get no tags, and their dependents are not uploaded:\n%w", errors.Join(errs...))
	return &RefusalError{cause, fmt.Sprintf("After an outage, run the command again. To release the next versions instead, %s.\n"+
		"If you have checked that they come from this release, whose build may not be reproducible, pass %s, or list them in TESD_ACCEPT_UPLOAD.",
		next, strings.Join(slices.Compact(flags), " "))}
}

// proveEarlierUpload returns the reason for a doubt if the index has the version of an artifact
// that an earlier run may have uploaded. If the index gives no answer, the upload finds out.
func (b *Batch) proveEarlierUpload(ctx context.Context, a *artifact, o PackOptions) error {
	if !b.isSpent() || a.pkg.SkipsUpload {
		return nil
	}
	if a.files == nil && a.listed == nil { // packing has failed
		return nil
	}
	return b.patiently(ctx, a, func() error {
		if exists, err := b.exists(ctx, a, fresh); !exists {
			a.isAbsent = err == nil
			return nil
		}
		if a.files == nil { // its dependencies are uploaded, so it can be packed now
			if err := b.packGroup(ctx, []*artifact{a}, o); err != nil {
				return err
			}
		}
		lacking, err := a.unsentArchives(ctx)
		a.isUploaded = err == nil && len(lacking) == 0
		return err
	})
}

// unsentArchives returns the archives that the index lacks, although it has the version. Only a
// Python version has several. The error is the reason for a doubt.
func (a *artifact) unsentArchives(ctx context.Context) (lacking []string, err error) {
	if a.pkg.IsAccepted && len(a.files) <= 1 {
		return nil, nil
	}
	stored, err := a.storedArchives(ctx)
	if err != nil && !a.pkg.IsAccepted {
		return nil, fmt.Errorf("its files cannot be compared: %w", err)
	}
	for _, file := range a.files {
		isOther := func(s storedArchive) bool { return s.name != "" && s.name != filepath.Base(file) }
		namesakes := slices.DeleteFunc(slices.Clone(stored), isOther)
		if len(namesakes) == 0 {
			lacking = append(lacking, file)
		}
		if a.pkg.IsAccepted {
			continue
		}
		for _, s := range namesakes {
			differing, err := s.differencesFrom(ctx, file)
			if err != nil {
				return nil, fmt.Errorf("its files cannot be compared: %w", err)
			}
			if differing != nil {
				return nil, fmt.Errorf("the archive in the index differs in %s", phrase.List(differing))
			}
		}
	}
	if len(lacking) == len(a.files) && !a.pkg.IsAccepted {
		return nil, errors.New("tesd finds none of the packed archives in the index")
	}
	return lacking, nil
}

// differencesFrom returns the files in which the stored archive differs from a packed one.
func (s storedArchive) differencesFrom(ctx context.Context, file string) ([]string, error) {
	digests, err := digestsOf(file)
	if err != nil || slices.Contains(digests, s.digest) {
		return nil, err
	}
	dir, err := temporaryFolder(nil)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	theirs, err := s.download(ctx, dir)
	if err != nil {
		return nil, err
	}
	return archive.Differences(ctx, file, theirs)
}

// digestsOf returns the digests of a file as indexes spell them: npm's "integrity" and "shasum",
// and Python's "sha256".
func digestsOf(file string) ([]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	integrity, shasum, python := sha512.New(), sha1.New(), sha256.New()
	_, err = io.Copy(io.MultiWriter(integrity, shasum, python), f)
	return []string{
		"sha512-" + base64.StdEncoding.EncodeToString(integrity.Sum(nil)),
		fmt.Sprintf("%x", shasum.Sum(nil)),
		fmt.Sprintf("%x", python.Sum(nil)),
	}, err
}
