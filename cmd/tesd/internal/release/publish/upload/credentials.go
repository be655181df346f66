package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/text/textfile"
)

// urlWithUser matches an address that has credentials.
const urlWithUser = `://[^/\s]+@`

// accessDenied is how the package managers report the statuses 401 and 403. The number alone could be the size of a file.
const accessDenied = `\bE40[13]\b|\b401:? \(?Unauthorized|\b403:? \(?Forbidden|HTTP Error 40[13]\b`

// requestRefused is the same for the other statuses that an index repeats on every attempt. npm's registry answers 404 to
// credentials that may not publish a package, and 422 to provenance that names another repository.
const requestRefused = `(\bE|HTTP Error )4(00|04|05|13|22)\b|\b4(00|04|05|13|22):? \(?(Bad|Not|Method|Payload|Request|Content|Unprocessable) `

// Check returns an error if an upload is certain to fail. It follows [Batch.Locate].
// The error matches [ErrCredentials] only if credentials are the only problem.
func (b *Batch) Check(ctx context.Context) error {
	loggedOut := make([]error, len(b.Packages))
	err := b.eachArtifact(ctx, func(ctx context.Context, i int, a *artifact) (err error) {
		if a.refusal != nil { // its package is already uploaded
			return nil
		}
		if a.stager != nil {
			err = a.stager.checkStaging(ctx)
		}
		if err == nil {
			err = a.check(ctx, &a.destination)
		}
		if errors.Is(err, ErrCredentials) {
			b.checkout.isLoggedOut.Store(true)
			loggedOut[i] = err
			return nil
		}
		return err
	})
	return cmp.Or(err, cmp.Or(loggedOut...))
}

// explainDenial turns the failure of an upload into a [RefusalError] if the index has refused it for an unknown reason.
func explainDenial(err error) error {
	_, isExplained := errors.AsType[*RefusalError](err)
	if isExplained || errors.Is(err, ErrExists) || !failedWith(err, accessDenied+`|`+requestRefused) {
		return err
	}
	return &RefusalError{err, "The index has denied the upload. If the credentials are the cause, run the command with others to keep these versions."}
}

// A credentialsError is an error that matches [ErrCredentials], with a message of its own.
type credentialsError struct{ error }

func (e credentialsError) Unwrap() []error { return []error{e.error, ErrCredentials} }

func noCredentials(format string, args ...any) error {
	return credentialsError{fmt.Errorf(format, args...)}
}

// WithoutEmptySecrets removes the empty variables from which package managers read credentials. A CI system sets a secret
// that does not exist to "", and uv would send that as a password instead of using trusted publishing.
//
// Variables such as NPM_TOKEN stay, because only the user's files refer to them, and Yarn refuses a file with an unset one.
// So does uv's password beside a user name, which may be a token that needs no password.
func WithoutEmptySecrets(environ []string) []string {
	emptySecret := regexp.MustCompile(`^(UV_PUBLISH_(TOKEN|USERNAME|PASSWORD)|UV_INDEX_\w+_(USERNAME|PASSWORD)|CARGO_REGISTR\w+_TOKEN|POETRY_(PYPI_TOKEN|HTTP_BASIC)_\w+)=$`)
	original := Checkout{environ: environ}
	return slices.DeleteFunc(slices.Clone(environ), func(pair string) bool {
		login, isPassword := strings.CutSuffix(pair, "_PASSWORD=")
		hasUser := isPassword && strings.HasPrefix(login, "UV_") && original.getenv(login+"_USERNAME") != ""
		return emptySecret.MatchString(pair) && !hasUser
	})
}

// credentialSources are the places in which uv or Poetry looks for credentials. Unlike the other package managers, neither
// has a command that says whether it has any.
type credentialSources struct {
	variables string   // matches NAME=VALUE for the variables that have credentials or lead to them
	settings  string   // matches the same in the files
	files     []string // of the checkout and of the user
}

// mayHaveCredentials returns false only if none of the sources mentions credentials, and the user has no netrc file.
func (c *Checkout) mayHaveCredentials(s credentialSources) bool {
	if slices.ContainsFunc(c.environ, regexp.MustCompile(`^NETRC=.|`+s.variables).MatchString) {
		return true
	}
	files := append([]string{filepath.Join(c.home(), ".netrc"), filepath.Join(c.home(), "_netrc")}, s.files...)
	mention := regexp.MustCompile(`\bpassword\b|` + s.settings)
	return slices.ContainsFunc(files, func(name string) bool {
		text, _ := textfile.Read(name) // most are missing
		return mention.Match(text)
	})
}

// userFiles returns the places of files in the folders in which programs keep their settings and data, the user's own first.
func (c *Checkout) userFiles(names ...string) (files []string) {
	for _, name := range names {
		files = append(files,
			filepath.Join(cmp.Or(c.getenv("XDG_CONFIG_HOME"), c.getenv("APPDATA"), filepath.Join(c.home(), ".config")), name),
			filepath.Join(cmp.Or(c.getenv("XDG_DATA_HOME"), filepath.Join(c.home(), ".local", "share")), name),
			filepath.Join(c.home(), "Library", "Application Support", name))
		for _, dir := range append(filepath.SplitList(cmp.Or(c.getenv("XDG_CONFIG_DIRS"), "/etc/xdg")), "/etc") {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}
