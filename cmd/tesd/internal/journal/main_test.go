package journal_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
)

// signingKey is that of the recorded clusters, except those of the random cases.
const signingKey = "0123456789abcdef0123456789abcdef"

// recorded returns a file of testdata/journals.zip, such as "plain/journal". The journals in it are
// from the last release that could write any, so they never change.
//
// A folder is a case, with a backup and a journal of the cluster c1. Unless its test says more,
// revision 1 of the registry shop creates app 1.0.0 before the backup, and each bump is minor.
//
// The backup of the case "plain" is of the empty cluster. Its journal has these lines:
//
//	1     the header
//	2     the definition of app in the registry shop
//	3-6   the receipts of revisions 1 to 4: create app, bump to 1.1.0, reserve 1.2.0, revert the bump
//	7     a checkpoint
//	8     the deletion of the registry trial
//	9     a checkpoint
func recorded(name string) []byte {
	files := must(zip.OpenReader("testdata/journals.zip"))
	defer files.Close()
	return must(fs.ReadFile(files, name))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func backupOf(view fsm.View) []byte {
	var b bytes.Buffer
	must(view.WriteTo(&b))
	return b.Bytes()
}

// restore does what "tesd restore --journal" does to a backup, shortly after the recording. It
// panics if no node could read the result.
func restore(backup, lines []byte, keys ...[]byte) (fsm.View, *journal.Replayed, error) {
	m := must(fsm.Restore(bytes.NewReader(backup)))
	m.FreezeAll(m.View().Stamp()+time.Minute.Milliseconds(), cluster.RestoredReason)
	replayed, err := journal.Replay(m, bytes.NewReader(lines), keys...)
	if err != nil {
		return fsm.View{}, nil, err
	}
	m.FreezeAll(0, cluster.RestoredReason)
	read := must(fsm.Restore(bytes.NewReader(backupOf(m.View()))))
	if read.StateHash() != m.StateHash() {
		panic("the restored state changes when it is written and read")
	}
	return read.View(), replayed, nil
}

// restoreWithGaps restores a backup with a journal, and returns the state. The restore must report
// exactly the given gaps.
func restoreWithGaps(t *testing.T, backup, lines []byte, gaps ...string) fsm.View {
	t.Helper()
	view, replayed, err := restore(backup, lines, []byte(signingKey))
	if err != nil || !slices.Equal(replayed.Gaps, gaps) {
		t.Fatalf("got %+v and %v, want the gaps %q", replayed, err, gaps)
	}
	return view
}

// restoreCase restores the backup of a case with its journal, which must lack nothing.
func restoreCase(t *testing.T, name string) fsm.View {
	t.Helper()
	return restoreWithGaps(t, recorded(name+"/backup"), recorded(name+"/journal"))
}

// unfreezeShop lifts the freeze that a restore puts on the registry "shop", and returns a function
// that applies commands to it.
func unfreezeShop(view fsm.View) func(fsm.Op) fsm.Result {
	m := must(fsm.Restore(bytes.NewReader(backupOf(view))))
	apply := func(op fsm.Op) fsm.Result {
		c := fsm.Command{Registry: "shop", Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		return m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{c}})[0]
	}
	apply(fsm.Freeze{Frozen: false})
	return apply
}

func wantError(t *testing.T, err, class error, text string) {
	t.Helper()
	if !errors.Is(err, class) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, class, text)
	}
}

// wantVersions compares the versions of an entity in shop and their states, highest first.
func wantVersions(t *testing.T, view fsm.View, entity, want string) {
	t.Helper()
	r, _ := view.Registry("shop")
	e, _ := r.Entity(entity)
	var got []string
	for v := range r.Versions(fsm.VersionFilter{EntityID: entity}) {
		got = append(got, fmt.Sprint(v.Version, " ", v.State))
		if v.Version == e.CurrentVersion {
			got[len(got)-1] += " (current)"
		}
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("%s has %s, want %s", entity, strings.Join(got, ", "), want)
	}
}
