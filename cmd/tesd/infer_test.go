package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestInfer runs a script for each rule that infers settings from the history. The commands are those of [TestPublish].
func TestInfer(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t) // the rules are frozen, and their histories take long to build
	runCheckoutScripts(t, "testdata/infer")
}

func (s checkoutScript) infers(texts ...string)   { s.wantSettings("Added to tesd.yaml", texts) }
func (s checkoutScript) suggests(texts ...string) { s.wantSettings("Added as comments", texts) }

// wantSettings checks one part of the output of "tesd init".
func (s checkoutScript) wantSettings(heading string, texts []string) {
	s.inCopy(func() {
		s.Check(s.Exec(commandName, "init"))
		_, part, _ := strings.Cut(s.ReadFile("stdout"), heading)
		part, _, _ = strings.Cut(part, "\n\n")
		for _, text := range texts {
			if !strings.Contains(part, text) {
				s.Fatalf("%q has no setting with %s", heading, text)
			}
		}
	})
}

// inCopy calls do in a copy of the current checkout. Each copy has the same path, which "prepare" may write down.
func (s checkoutScript) inCopy(do func()) {
	here := s.MkAbs(".")
	dir := s.inWork(".copy")
	s.Check(os.Mkdir(dir, 0o777))
	s.Check(s.Exec("cp", "-RP", here, dir))
	s.Check(s.Chdir(filepath.Join(dir, filepath.Base(here))))
	do()
	s.Check(s.Chdir(here))
	s.Check(os.RemoveAll(dir))
}

// isDueForInit reports whether a command is compared with "tesd init". A comparison costs five times
// as much as its command, so it takes TESD_TEST_INIT=1, as in the full run.
func (s checkoutScript) isDueForInit(args []string) bool {
	isWanted, _ := s.Value("init").(bool) // it is not set in the scripts of TestUpload
	if !isWanted || !slices.Contains([]string{"plan", "publish"}, args[0]) {
		return false
	}
	if _, err := os.Stat(s.MkAbs(".git/HEAD")); err != nil {
		return false
	}
	if settings, _ := os.ReadFile(s.MkAbs("tesd.yaml")); strings.Contains(string(settings), "infer: false") {
		return false
	}
	return true
}

// compareWithInit checks that "tesd init" changes nothing about what a plan or a publish command would write, and that a
// second run adds nothing.
func (s checkoutScript) compareWithInit(args []string) {
	write := []string{"plan", "--write", "--offline"}
	for i, arg := range args[1:] {
		if arg == "--" {
			break
		} else if arg == "--preid" || args[i] == "--preid" || isScopeArgument(arg) {
			write = append(write, arg)
		}
	}
	const announced = "a version that only inference follows"
	written := func() string {
		if s.Exec(commandName, write...) != nil {
			return "an error: " + s.ReadFile("stderr")
		}
		if strings.Contains(s.ReadFile("stderr"), "has notes for the next") {
			return announced
		}
		s.git("add", "-A")
		s.git("diff", "--cached", "--", ":!tesd.yaml")
		return s.ReadFile("stdout")
	}
	var (
		before, after   string
		setsVersionFrom bool // the one setting that only init infers
	)
	s.inCopy(func() { before = written() })
	s.inCopy(func() {
		if s.Exec(commandName, "init") != nil {
			after = "an error: " + s.ReadFile("stderr")
			return
		}
		setsVersionFrom = strings.Contains(s.ReadFile("stdout"), "version-from: tags")
		settings := s.ReadFile("tesd.yaml")
		if s.Check(s.Exec(commandName, "init")); s.ReadFile("tesd.yaml") != settings {
			s.Fatalf("the second run of init changed tesd.yaml")
		}
		after = written()
	})
	// init refuses a shallow clone, and a package that it has left out can no longer be named.
	refused := strings.HasPrefix(after, "an error") && slices.ContainsFunc([]string{"shallow clone", "excludes"}, func(reason string) bool { return strings.Contains(after, reason) })
	bothFail := strings.HasPrefix(before, "an error") && strings.HasPrefix(after, "an error")
	if diff := cmp.Diff(before, after); diff != "" && !refused && !bothFail && before != announced && !setsVersionFrom {
		s.Fatalf("init changed what %v writes (-before +after):\n%s", write, diff)
	}
}

func isScopeArgument(arg string) bool {
	return strings.Contains(arg, "=") && arg[0] != '-' || slices.Contains([]string{"major", "minor", "patch"}, arg)
}
