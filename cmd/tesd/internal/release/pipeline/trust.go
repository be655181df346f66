package pipeline

import (
	"context"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/cmd/tesd/internal/shell"
)

// npmHostVariable stands for the host of the npm registry in a pipeline if that host is not known.
const npmHostVariable = "NPM_REGISTRY_HOST"

// A login is how one package manager proves to its index who uploads.
type login struct {
	tool       string
	stagesFrom string // see [workspace.Manager]
	ecosystem  string
	secret     string // the variable for a token
	host       string // empty unless the job uploads npm packages to several hosts

	namesIndex, spendsIDToken, trustedOnGitHub, trustedOnGitLab bool // see [upload.Login]
}

// canBeTrusted reports whether the ID token of a job on a forge can replace the secret. No index
// trusts Gitea, and a job of GitLab has only one ID token.
func (v values) canBeTrusted(l login) bool {
	if v.Kind == forge.GitLab {
		return l.trustedOnGitLab && (!l.spendsIDToken || v.idTokenUses == 1)
	}
	return v.IsGitHub() && l.trustedOnGitHub
}

// Trusts reports whether the job can use trusted publishing for one of some ecosystems. Without arguments, any counts.
func (v values) Trusts(ecosystems ...string) bool {
	return slices.ContainsFunc(v.logins, func(l login) bool {
		return v.canBeTrusted(l) && (len(ecosystems) == 0 || slices.Contains(ecosystems, l.ecosystem))
	})
}

// An idToken is a variable into which GitLab puts an ID token.
type idToken struct{ Variable, Audience string }

// gitlabIDTokens returns the variables in which the package managers look for an ID token.
func (v values) gitlabIDTokens(ctx context.Context) (tokens []idToken) {
	if v.Trusts(workspace.NPM) {
		tokens = append(tokens, idToken{"NPM_ID_TOKEN", "npm:" + v.npmHost(ctx)}, idToken{"SIGSTORE_ID_TOKEN", "sigstore"})
	}
	// Even with several packages, the ID token serves each release that has only one of them.
	if v.Publish.Upload && v.idTokenUses > 0 {
		tokens = append(tokens, idToken{"PYPI_ID_TOKEN", "pypi"})
	}
	return tokens
}

// npmHost returns the host to which a job uploads the first npm package, or else a reference to [npmHostVariable].
func (v values) npmHost(ctx context.Context) string {
	registry := v.jobLogin(ctx, v.firstNPM).Registry
	if registry == "" {
		registry = v.npmSetting(ctx, v.firstNPM.Root, "registry")
	}
	if u, err := url.Parse(registry); err == nil && u.Host != "" {
		return u.Hostname()
	}
	return "$" + npmHostVariable
}

// npmSetting returns a setting of npm in a folder, or "". It leaves out the settings of this user and of this machine, such
// as a mirror, because a job lacks them. It passes --force for the same reason as [npmLogin].
func (v values) npmSetting(ctx context.Context, dir, key string) string {
	cmd := exec.CommandContext(ctx, "npm", "config", "get", key, "--force", "--no-update-notifier", "--logs-max=0",
		"--userconfig="+os.DevNull, "--globalconfig="+filepath.Join(os.DevNull, "none"))
	cmd.Dir = filepath.Join(v.root, dir)
	cmd.Env = slices.DeleteFunc(slices.Clone(v.Environ), func(variable string) bool {
		return strings.HasPrefix(strings.ToLower(variable), "npm_config_")
	})
	shell.AdaptBatchFile(cmd)
	output, _ := cmd.Output() // npm need not be installed
	return strings.TrimSpace(string(output))
}
