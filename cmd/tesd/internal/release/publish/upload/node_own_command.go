package upload

import (
	"iter"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// DistTagFlag is what an upload command of the user's own gives to the tool that publishes. The
// variable is empty unless the version needs a dist-tag.
const DistTagFlag = "${TESD_DIST_TAG:+--tag $TESD_DIST_TAG}"

// An OwnCommand is an upload command of the user's own. tesd cannot see what it does, so it reads
// its text, and that of the scripts of package.json which it runs.
type OwnCommand struct {
	Text string

	checkout   *Checkout
	dir        string   // in which it runs
	calls      []string // the simple commands, including those of the scripts
	publishers []string // those of them that publish
}

var (
	// callSeparator matches what lies between two simple commands, including a comment.
	callSeparator = lazyregexp.New(`[;&|\n()]|(?m:^| )#.*`)

	// callPrefix matches the words of the shell, and the assignments, that precede a program.
	callPrefix = lazyregexp.New(`^\s*(?:(?:if|then|else|do|exec|env|time|!|\{|\w+=\S*)\s+)*`)

	// scriptCall matches a call that may run a script of package.json. Its groups are "run", if the
	// call has that word, the name of the script, and the arguments.
	scriptCall = lazyregexp.New(`^(?:npm|pnpm|yarn|bun)(?: -\S+)*( run| run-script)?(?: -\S+)* ([\w:.-]+)(.*)`)

	// tagFlag matches a flag for the dist-tag, and its value.
	tagFlag = lazyregexp.New(`--(?:dist-)?tag[ =](\S*)`)
)

// OwnCommand reads a shell command that runs in a folder.
func (c *Checkout) OwnCommand(dir, text string) *OwnCommand {
	own := &OwnCommand{Text: text, checkout: c, dir: dir}
	scripts := c.PackageJSON(dir).Get("scripts")
	seen := make(map[string]bool)
	for pending := []string{text}; len(pending) > 0; pending = pending[1:] {
		for whole, call := range callsIn(pending[0]) {
			own.calls = append(own.calls, whole)
			name := scriptOf(call, scripts)
			runsScript := name != ""
			if runsScript && !seen[name] {
				seen[name] = true
				pending = append(pending, scripts.Str("pre"+name), scripts.Str(name), scripts.Str("post"+name))
			}
			// A dist-tag among the arguments of a script can override that of the script.
			if runsScript && matches(`--tag[ =]\W*latest`, call) || !runsScript && matches(`\bpublish\b`, call) {
				own.publishers = append(own.publishers, call)
			}
		}
	}
	return own
}

// callsIn yields the simple commands of a text, except for those that only print. Each comes as it
// is written, and from its program on.
func callsIn(text string) iter.Seq2[string, string] {
	return func(yield func(whole, call string) bool) {
		for _, whole := range callSeparator.Split(strings.ReplaceAll(text, "\\\n", " "), -1) {
			call := strings.Join(strings.Fields(callPrefix.ReplaceAllString(whole, "")), " ")
			onlyPrints := matches(`^(echo|printf) `, call) && !strings.Contains(call, ">")
			if !onlyPrints && !yield(whole, call) {
				return
			}
		}
	}
}

// scriptOf returns the name of the script that a call runs, or "".
func scriptOf(call string, scripts *manifest.Value) string {
	match := scriptCall.FindStringSubmatch(call)
	if match == nil || scripts.Str(match[2]) == "" || match[1] == "" && match[2] == "publish" {
		return ""
	}
	return match[2]
}

// PassesDistTag reports whether the command keeps a version that needs a dist-tag from becoming
// "latest". asksForLatest says that a manifest has "latest" in publishConfig.tag, which npm prefers
// to its variable.
func (c *OwnCommand) PassesDistTag(asksForLatest bool) bool {
	switch {
	case c.reads("TESD_DIST_TAG"):
		return true
	case c.reads("npm_config_tag"):
		return !slices.ContainsFunc(c.publishers, isChangesets)
	}
	setsVariable := matches(`(?i)npm_config_tag`, strings.Join(c.calls, "\n"))
	isUnsafe := func(call string) bool {
		npmObeys := reliesOnVariable(call) && !asksForLatest && !setsVariable
		return !npmObeys && !hasLiteralTag(call)
	}
	return c.publishers != nil && !slices.ContainsFunc(c.publishers, isUnsafe)
}

// reads reports whether the command reads a variable. That does not count after "npm run", which
// keeps every flag before "--" for itself.
func (c *OwnCommand) reads(variable string) bool {
	return slices.ContainsFunc(c.calls, func(call string) bool {
		return matches(`\$\{?`+variable+`\b`, call) && (!isNPMRun(call) || strings.Contains(call, " -- "))
	})
}

func isNPMRun(call string) bool { return matches(`\bnpm( -\S+)* run(-script)? `, call) }

func isChangesets(call string) bool {
	return matches(`\b(changeset|changesets/cli)(@\S+)? publish\b`, call)
}

// reliesOnVariable reports whether a call is npm's own, and takes its dist-tag from npm_config_tag.
func reliesOnVariable(call string) bool {
	return matches(`^npm( -\S+| (-w|--workspace) \S+)*( stage)? publish( |$)`, call) && !tagFlag.MatchString(call)
}

// hasLiteralTag reports whether the last --tag of a call spells out a dist-tag other than "latest".
func hasLiteralTag(call string) bool {
	flags := tagFlag.FindAllStringSubmatch(call, -1)
	if flags == nil || isNPMRun(call) {
		return false
	}
	tag := strings.Trim(flags[len(flags)-1][1], `"'`)
	return tag != LatestTag && matches(`^\w[\w.-]*$`, tag)
}

// TakesFlag reports whether [DistTagFlag] at the end of the command reaches the tool that
// publishes.
func (c *OwnCommand) TakesFlag() bool {
	const tool = `((npx|bunx|pnpm( exec)?|yarn) )?(npm|pnpm|yarn( npm)?|bun|changeset)`
	return matches(`^`+tool+`( -r| --recursive)? publish( [\w@/.:=-]+)*$`, c.Text) && !tagFlag.MatchString(c.Text)
}

// Env returns the variables that give the command a dist-tag, which can be empty.
//
// npm_config_tag makes the "npm info" of Changesets miss every package, so that it sends old
// versions again. So Changesets does not get that variable once it has a flag. pnpm 11 and later
// have their own variable, in which "latest" would only override the user's settings.
func (c *OwnCommand) Env(tag string, getenv func(string) string) []string {
	env := []string{"TESD_DIST_TAG=" + tag}
	hasFlag := func(call string) bool { return isChangesets(call) && (c.reads("TESD_DIST_TAG") || hasLiteralTag(call)) }
	if slices.ContainsFunc(c.publishers, hasFlag) && !slices.ContainsFunc(c.publishers, reliesOnVariable) {
		return append(env, "npm_config_tag=", "NPM_CONFIG_TAG=")
	}
	isSetByUser := getenv("pnpm_config_tag")+getenv("PNPM_CONFIG_TAG") != ""
	if tag != "" && tag != LatestTag && !isSetByUser {
		env = append(env, "pnpm_config_tag="+tag)
	}
	return append(env, distTagEnv(tag)...)
}
