// Package git reads and writes a repository through the git program.
//
// Lists of paths, commits and tags go through standard input, so the number of processes does not depend on their length,
// and no name is ever read as an option or by a shell.
//
// A question returns an error beside its answer. The answer is "no" or "absent" only if git has said so.
package git

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// ErrNoRepository means that a directory is not in a git work tree.
var ErrNoRepository = errors.New("not a git repository")

// ErrOtherOwner means that git refuses to read a repository, because it belongs to another user.
var ErrOtherOwner = errors.New("the repository belongs to another user")

// ErrFailed matches the error of every call in which git has failed, or could not be started.
var ErrFailed = errors.New("git has failed")

// A Repo is a work tree. All paths are relative to its root, with slashes.
type Repo struct {
	Root   string
	GitDir string // private to this work tree
	Opened string // the directory that was given to [Open]; empty for the root

	// Terminal, if set, shows the output of a command that runs a hook, which may ask a question.
	Terminal io.Writer

	hooksDir     string
	runsHook     bool // see withHooks
	shallowFile  string
	env          []string
	remote       string // its name
	detachedFrom string // see OnBranch
	unattended   bool   // see Unattended
}

// Open finds the work tree that contains dir. git runs with the environment env.
func Open(ctx context.Context, dir string, env []string) (*Repo, error) {
	probe := (&Repo{Root: dir, env: env}).with("LC_ALL=C")
	out, err := probe.run(ctx, "", "rev-parse", "--show-prefix", "--show-toplevel", "--absolute-git-dir", "--git-path", "shallow", "--git-path", "hooks")
	if err != nil {
		if strings.Contains(err.Error(), "not a git repository") {
			return nil, ErrNoRepository
		}
		if strings.Contains(err.Error(), "safe.directory") {
			return nil, fmt.Errorf("%w: %w", ErrOtherOwner, err)
		}
		return nil, err
	}
	paths := strings.Split(out, "\n")
	if len(paths) != 5 {
		return nil, fmt.Errorf("git rev-parse: unexpected output %q", out)
	}
	absolute := func(name string) string {
		if filepath.IsAbs(name) {
			return name
		}
		return filepath.Join(dir, name)
	}
	return &Repo{
		Opened: paths[0], Root: filepath.Clean(paths[1]), GitDir: paths[2],
		shallowFile: absolute(paths[3]), hooksDir: absolute(paths[4]), env: env, remote: DefaultRemote,
	}, nil
}

// with returns the repository with more variables in the environment of git.
func (r Repo) with(env ...string) *Repo {
	r.env = slices.Concat(r.env, env)
	return &r
}

// inEnglish returns the repository with untranslated messages. Unlike LC_ALL, the variable leaves the encoding of hooks alone.
func (r *Repo) inEnglish() *Repo { return r.with("LANGUAGE=en") }

// withHooks returns the repository for a command that runs the named hooks. If none of them exists,
// all output is git's own, which the caller explains.
func (r Repo) withHooks(names ...string) *Repo {
	r.runsHook = slices.ContainsFunc(names, func(name string) bool {
		_, err := os.Stat(filepath.Join(r.hooksDir, name))
		return err == nil
	})
	return &r
}

// Unattended returns the repository for reads that the caller may abandon. A partial clone fetches
// what it lacks, and such a fetch must neither prompt on the terminal nor outlive the read.
func (r *Repo) Unattended() *Repo {
	unattended := r.with("GIT_TERMINAL_PROMPT=0")
	unattended.unattended = true
	return unattended
}

// A failure is an unsuccessful exit of git.
type failure struct {
	command, message string
	code             int
}

func (f *failure) Error() string { return "git " + f.command + ": " + f.message }

func (f *failure) Unwrap() error { return ErrFailed }

func exitedWith(err error, code int) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.code == code
}

// stream runs git and passes its output to read.
func (r *Repo) stream(ctx context.Context, stdin string, args []string, read func(*bufio.Reader) error) error {
	// By default git maps whole packs and caches 96 MB of them, although tesd reads each object once.
	limits := []string{"-c", "core.packedGitLimit=32m", "-c", "core.packedGitWindowSize=8m", "-c", "core.deltaBaseCacheLimit=32m"}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", append(limits, args...)...)
	cmd.Dir, cmd.Env = r.Root, r.with("GIT_OPTIONAL_LOCKS=0", "GIT_FLUSH=0").env
	shown := io.Discard
	if r.runsHook && r.Terminal != nil {
		shown = r.Terminal
	}
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), io.MultiWriter(&stderr, shown)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets git remove its lock files
	cmd.WaitDelay = 2 * time.Second
	if r.unattended {
		startInOwnSession(cmd)
	}
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("%w: %w", ErrFailed, err))
	}
	readErr := read(bufio.NewReaderSize(io.TeeReader(stdout, shown), 64<<10))
	stdout.Close()
	if err := cmd.Wait(); err != nil && !errors.Is(err, exec.ErrWaitDelay) { // a hook may leave a daemon behind
		return cmp.Or[error](ctx.Err(), &failure{subcommand(args), cmp.Or(plainText(stderr.String()), err.Error()), cmd.ProcessState.ExitCode()})
	}
	return readErr
}

// decoration matches what ssh and hooks print for a terminal: carriage returns and colors.
var decoration = lazyregexp.New(`\r|\x1b\[[0-9;]*[mK]`)

// plainText returns the output of git or of a hook as a part of an error message.
func plainText(output string) string {
	return strings.TrimSpace(decoration.ReplaceAllString(output, ""))
}

// subcommand returns the first argument that is not a setting.
func subcommand(args []string) string {
	for args[0] == "-c" {
		args = args[2:]
	}
	return args[0]
}

// run returns the output of git without the final newline.
func (r *Repo) run(ctx context.Context, stdin string, args ...string) (string, error) {
	var out strings.Builder
	err := r.stream(ctx, stdin, args, func(in *bufio.Reader) error {
		_, err := in.WriteTo(&out)
		return err
	})
	return strings.TrimSuffix(out.String(), "\n"), err
}

// records passes each NUL-terminated part of the output of git to visit.
func (r *Repo) records(ctx context.Context, stdin string, args []string, visit func(string)) error {
	return r.stream(ctx, stdin, args, func(in *bufio.Reader) error {
		for {
			record, err := in.ReadString(0)
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			visit(record[:len(record)-1])
		}
	})
}

// Environ returns the environment in which git runs.
func (r *Repo) Environ() []string { return slices.Clone(r.env) }

// Getenv returns a variable of the environment in which git runs.
func (r *Repo) Getenv(name string) string {
	for _, pair := range slices.Backward(r.env) {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}
