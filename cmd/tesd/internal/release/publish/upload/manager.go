package upload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// homes returns the home of each row of [workspace.Managers], by name.
func homes() map[string]home {
	return map[string]home{
		"npm": npmHome(), "pnpm": pnpmHome(), "yarn": yarnHome(), "bun": bunHome(),
		"uv": uvHome(), "poetry": poetryHome(), "cargo": cargoHome(),
	}
}

// A home creates the [manager] of an artifact, and describes the variables of its program. Those
// apply to every command, because one package manager can start another. Only open is required.
type home struct {
	open func(target) manager

	// plainOutput gives it its usual log level and no colors, so that tesd recognizes its messages.
	plainOutput []string

	// offline keeps it from downloading the version of itself that a project pins.
	offline []string

	// isSecret reports whether it reads credentials from a variable, so that an empty one must go.
	isSecret func(variable string, getenv func(string) string) bool
}

// A manager is the package manager of one artifact. It gives answers, and the steps decide what
// follows from them. It can also be a [stager], a [signer], a [tagger], a [repacker], a
// [groupPacker] or a [groupViewer].
//
// A manager embeds [target], either directly or through what its ecosystem shares.
type manager interface {
	// tool returns the name of its program.
	tool() string

	traits() traits

	// ownStatements returns the places in its files that name the index of the artifact. A setting
	// that may be a mirror is none. isCommitted says which files count.
	ownStatements(isCommitted func(file string) bool) []statement

	// index returns the index to which it would upload. It sends no request.
	index(ctx context.Context) (index, error)

	// checkSettings returns an error if tesd cannot read a file of the checkout that may state or
	// choose that index, or its login.
	checkSettings() error

	// guardLogin returns an error if a request would give that index the login of another one.
	// It has no default, so that each home must say why its logins are safe.
	guardLogin(ctx context.Context, to index) error

	// secretVariable returns the variable whose token the upload would send to that index, or "".
	secretVariable(ctx context.Context, to index) (string, error)

	// check returns an error if the upload is certain to fail, as without credentials. It adds to
	// the index what it learns.
	check(ctx context.Context, to *index) error

	// rejection returns why it would reject the upload in any job, with the way out, or "". The
	// text does not name the package. isNew reports whether the index lacks the package.
	rejection(ctx context.Context, to index, isNew func() bool) string

	// rejectionIfNew is like rejection for the first upload of a package to the public index.
	// If the version is spent, the way out needs no commit.
	rejectionIfNew(ctx context.Context, isSpent bool) string

	// offer returns what the index has of the package. Unless the answer proves which final version
	// is the latest, or that there is none, it returns an error. That is [ErrNoIndex] if the
	// question cannot be asked, as for the next two.
	offer(ctx context.Context) (workspace.Offer, error)

	// exists reports whether the index has the version, even if that is yanked. If offers show
	// that, it calls offer, whose answer the steps share.
	exists(ctx context.Context, offer func() (workspace.Offer, error)) (bool, error)

	// stored returns at least the archives of the version, which the index is known to have.
	stored(ctx context.Context) ([]storedArchive, error)

	// pack writes the archives into the empty a.folder, after the hooks that precede an upload.
	pack(ctx context.Context, a *artifact, o packing) error

	// followArchive shows it each archive, from which the upload may take its settings.
	followArchive(contents *archive.Archive)

	// selection returns the rules by which it chooses files. packed lists those that it has chosen.
	selection(packed []string) selection

	// inspect adds the mistakes that only this package manager or its public index knows.
	inspect(ctx context.Context, i *inspection)

	// upload uploads archives that were packed, in one call. The error can be [ErrExists].
	upload(ctx context.Context, files []string, o Options) error

	// finish runs the hooks that follow an upload.
	finish(ctx context.Context, o Options) error

	// installation returns how a generated job installs it.
	installation() Installation

	// login returns what a generated job needs for an index.
	login(ctx context.Context, to index) Login
}

// traits are what a [manager] knows about its artifact without asking. The first two are required.
type traits struct {
	indexSettings string // names the settings that choose the index; the last needs no commit
	loginPlace    string // ends the advice "Give each host a login of its own"

	// statusPrefix matches what precedes an HTTP status in its messages, such as the E of "E404".
	// [artifact.reports] knows the usual forms.
	statusPrefix string

	// needsLogin matches its other words for an index that wants a login, or another one.
	needsLogin string

	certainSettings string // the settings that every version obeys; see [index.isUnconfirmed]
	privateAdvice   string // how to keep private members out of the archive, if that is unusual
	mayBeRestricted bool   // the public index may hide the package from a job without a login
}

// A target is an artifact in a checkout. It has the methods of [manager] that most do not need.
type target struct {
	*Checkout
	workspace.Artifact
	facts workspace.Manager
}

func (t target) tool() string { return t.facts.Name }

func (target) rejection(context.Context, index, func() bool) string { return "" }

func (target) rejectionIfNew(context.Context, bool) string { return "" }

func (target) followArchive(*archive.Archive) {}

func (target) finish(context.Context, Options) error { return nil }

// manager returns the package manager of an artifact, whether or not it is installed.
func (c *Checkout) manager(a workspace.Artifact) (manager, error) {
	facts, err := workspace.ManagerOf(c.root, a)
	if err != nil {
		return nil, err
	}
	h, hasHome := homes()[facts.Name]
	if !hasHome {
		return nil, fmt.Errorf("tesd cannot upload %s with %s", a.Name, facts.Name)
	}
	return h.open(target{c, a, facts}), nil
}

// A statusError is the HTTP status with which an index has answered tesd itself.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("%d %s", int(e), http.StatusText(int(e))) }

// reports reports whether err is a failure in which the package manager names one of some HTTP
// statuses, as in "429 Too Many Requests" or "status 429". A number alone could be a file's size.
func (a *artifact) reports(err error, statuses ...int) bool {
	if status, ok := errors.AsType[statusError](err); ok {
		return slices.Contains(statuses, int(status))
	}
	prefix := `(?i:status|code:?|error)\s+`
	if own := a.traits().statusPrefix; own != "" {
		prefix += "|" + own
	}
	return slices.ContainsFunc(statuses, func(status int) bool {
		word, _, _ := strings.Cut(http.StatusText(status), " ")
		if status == http.StatusRequestEntityTooLarge { // it has had three names
			word += "|Payload|Content"
		}
		return failedWith(err, fmt.Sprintf(`(%s)%d\b|\b%[2]d:?\s+\(?(?i:%s)\b`, prefix, status, word))
	})
}

// needsLogin reports whether a question has failed because the index wants a login, or another one.
func (a *artifact) needsLogin(err error) bool {
	own := a.traits().needsLogin
	return a.reports(err, http.StatusUnauthorized, http.StatusForbidden) || own != "" && failedWith(err, own)
}
