package pipeline

import (
	"regexp"
	"strings"
)

// An action is a copy of tesd's repository, as a workflow names it: OWNER/NAME@REF, or on Gitea a URL followed by @REF.
type action string

// chooseAction returns the action of the options, or else the original at the version of this program.
func chooseAction(o Options) action {
	if o.Action != "" {
		return action(o.Action)
	}
	return action("YOUR_ORG/tesd@v" + o.Version) // scripts/move keeps the name of the repository up to date
}

// isPlaceholder reports whether the action has the owner that examples use. Nobody can register that owner on GitHub,
// because of its underscore.
func (a action) isPlaceholder() bool { return strings.Contains(string(a), "YOUR_ORG/") }

// IsRelease reports whether the ref is a version tag, at which the action downloads tesd instead of compiling it. The
// file action.yml has the same rule.
func (a action) IsRelease() bool {
	return regexp.MustCompile(`@v\d+\.\d+\.\d+([-+].+)?$`).MatchString(string(a))
}

// Downloads returns the URL of the releases if the action needs to be told, and otherwise "". An action that is named by a
// URL cannot find out which server it comes from.
func (a action) Downloads() string {
	repository, _, _ := strings.Cut(string(a), "@")
	if !a.IsRelease() || !strings.Contains(repository, "://") {
		return ""
	}
	return strings.TrimSuffix(repository, ".git") + "/releases/download"
}
