package upload

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// npmProtected is what npm says instead of a setting that looks like a secret.
const npmProtected = `option is protected`

// askNPM returns a setting as npm sees it in a folder. It reads the files if npm keeps the answer
// secret, as for an address that has a password, and also if npm fails.
func (p nodePackage) askNPM(ctx context.Context, like command, key string) (string, error) {
	if value, isClear := p.listNPM(ctx, like).value(key); isClear {
		return value, nil
	}
	answer, err := p.npmConfig(ctx, like, "get", key)
	if err == nil && answer != "" {
		return strings.TrimPrefix(answer, "undefined"), nil
	}
	value := p.readSetting(like.dir, key)
	if !failedWith(err, npmProtected) {
		return value, err
	}
	if value != "" {
		return value, nil
	}
	global, err := p.npmConfig(ctx, like, "get", "globalconfig")
	return p.npmrcValue(global, key), err
}

// npmConfig runs "npm config" in the folder of a command, with its flags and variables. Without
// --force, npm refuses to run in a project whose field devEngines names another package manager.
func (p nodePackage) npmConfig(ctx context.Context, like command, args ...string) (string, error) {
	like.args = slices.Concat([]string{"npm", "config"}, args, []string{"--force"}, like.args)
	return p.sharedQuery(ctx, like)
}

// An npmListing has all settings of npm, so that one process answers every question about them.
// It is empty if npm has not listed them completely. The weakest source comes first:
//
//	; "default" config from default values
//	; registry = "https://public.example/" ; overridden by project
//	tag = "latest"
//	; "project" config from /home/ada/ui/.npmrc
//	@acme:registry = "https://ada:***@npm.acme.example/"
//	registry = "https://mirror.example/"
type npmListing string

func (p nodePackage) listNPM(ctx context.Context, like command) npmListing {
	output, err := p.npmConfig(ctx, like, "list", "--long", "--json=false")
	listing, _, isComplete := strings.Cut(output, `; "cli" config`) // publishConfig follows that
	if err != nil || !isComplete {
		return ""
	}
	return npmListing(listing)
}

// value returns a setting, which is "" if nothing sets it. One that npm has masked is not clear.
func (l npmListing) value(key string) (value string, isClear bool) {
	_, rest, isSet := strings.Cut(string(l), "\n"+key+" = ")
	if !isSet {
		return "", l != ""
	}
	text, _, _ := strings.Cut(rest, "\n")
	if text = strings.TrimSpace(text); text == "true" || text == "false" {
		return text, true
	}
	if json.Unmarshal([]byte(text), &value) != nil || strings.Contains(value, "***") {
		return "", false
	}
	return value, true
}

// defaultRegistry returns the registry that npm would use without the user's settings, or "".
func (l npmListing) defaultRegistry() (address string) {
	for _, section := range strings.Split("\n"+string(l), "\n; \"") {
		isOwn := strings.HasPrefix(section, `default"`) || strings.HasPrefix(section, `builtin"`)
		if match := regexp.MustCompile(`(?m)^(?:; )?registry = "([^"]+)"`).FindStringSubmatch(section); isOwn && match != nil {
			address = match[1]
		}
	}
	return address
}

// tagOfNPM returns the dist-tag that the settings of npm choose for a command, or "".
func (p nodePackage) tagOfNPM(ctx context.Context, like command) string {
	if tag, _ := p.askNPM(ctx, like, "tag"); tag != LatestTag { // after an error, it is from the files
		return tag
	}
	return p.readSetting(like.dir, "tag") // npm's default is no choice
}
