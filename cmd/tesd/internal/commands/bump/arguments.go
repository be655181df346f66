package bump

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// CheckArguments checks that args have the form "SCOPE [ENTITY]" or "ENTITY=SCOPE...". Neither an id nor a version can
// contain "=".
func CheckArguments(args []string) error {
	isTarget := func(arg string) bool { return strings.Contains(arg, "=") }
	if !slices.ContainsFunc(args, isTarget) {
		err := cli.CheckArguments("bump <SCOPE> [ENTITY]")(nil, args)
		if len(args) > 2 && IsScopeOrVersion(args[0]) && !slices.ContainsFunc(args[1:], IsScopeOrVersion) {
			var targets []string
			for _, id := range args[1:] {
				targets = append(targets, id+"="+args[0])
			}
			return fmt.Errorf("%w; for several entities, use %q", err, strings.Join(targets, " "))
		}
		return err
	}
	for _, arg := range args {
		if id, how, _ := strings.Cut(arg, "="); id == "" || how == "" {
			return fmt.Errorf("argument %q is not ENTITY=SCOPE", arg)
		}
	}
	return nil
}

// ParseArguments adds the arguments to a request, and validates it. A single target becomes a plain request.
func ParseArguments(req *client.BumpRequest, first string, rest []string) error {
	targets, err := parseTargets(append([]string{first}, rest...))
	switch {
	case err != nil:
		return cli.Usagef("%v", err)
	case len(targets) == 1:
		t := targets[0]
		req.EntityID, req.Scope, req.Version, req.From = t.EntityID, t.Scope, t.Version, cmp.Or(t.From, req.From)
	case req.Once || req.ExpectedVersion != "":
		return cli.Usagef("--once and --expected-version need a single entity")
	default:
		isPre := func(t client.Target) bool { return strings.HasPrefix(string(t.Scope), "pre") }
		if req.Preid != "" && !slices.ContainsFunc(targets, isPre) {
			return cli.Usagef("--preid needs a target with premajor, preminor, prepatch or prerelease")
		}
		for i, t := range targets {
			targets[i].From = cmp.Or(t.From, req.From)
			if isPre(t) {
				targets[i].Preid = req.Preid
			}
		}
		req.Targets, req.From, req.Preid = &targets, "", ""
	}
	return checkBump(req)
}

func parseTargets(args []string) (targets []client.Target, err error) {
	if err := CheckArguments(args); err != nil {
		return nil, err
	}
	if !strings.Contains(args[0], "=") {
		t, err := parseTarget(strings.Join(args[1:], ""), args[0])
		return []client.Target{t}, err
	}
	for _, arg := range args {
		id, how, _ := strings.Cut(arg, "=")
		how, from, hasFrom := strings.Cut(how, "@")
		t, err := parseTarget(id, how)
		if t.From = from; hasFrom && from == "" {
			err = errors.New("the version after @ is empty")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", arg, err)
		}
		targets = append(targets, t)
	}
	return targets, nil
}

// parseTarget reads a scope or an exact version for an entity. Only the cluster knows which scheme the version must fit.
func parseTarget(id, how string) (client.Target, error) {
	t := client.Target{EntityID: id}
	scopes := version.ScopeNames()
	switch {
	case slices.Contains(scopes, how):
		t.Scope = client.Scope(how)
	case slices.Contains(scopes, id) && !cli.LooksLikeVersion(how):
		return t, fmt.Errorf("the arguments are swapped; use \"%s %s\" or \"%[2]s=%[1]s\"", id, how)
	case cli.LooksLikeVersion(how):
		t.Version = how
	case id == "" && phrase.DidYouMean(how, scopes) == "":
		return t, fmt.Errorf("the scope is missing; use \"patch %s\", or another scope or a version", how)
	default:
		return t, fmt.Errorf("%q is neither a version nor a scope (%s)%s", how, phrase.AnyOf(scopes), phrase.DidYouMean(how, scopes))
	}
	if id == "" {
		return t, nil
	}
	return t, fsm.CheckEntityID(id)
}

// IsScopeOrVersion reports whether an argument says how to bump, as "minor" and "1.4.0" do.
func IsScopeOrVersion(arg string) bool {
	return slices.Contains(version.ScopeNames(), arg) || cli.LooksLikeVersion(arg)
}

// checkBump validates a request as a node would, and names the flag or argument that is wrong.
func checkBump(req *client.BumpRequest) error {
	switch named := req.EntityID != "" || req.Targets != nil; {
	case !named && (req.From != "" || req.Once):
		return cli.Usagef("--from and --once need an entity")
	case !named && req.Cascade != nil:
		return cli.Usagef("--no-cascade needs an entity")
	case !named && req.ExpectedVersion != "":
		return cli.Usagef("--expected-version needs an entity")
	case !named && req.Version != "":
		return cli.Usagef("an exact version needs an entity")
	case req.Once && req.Ref == "":
		return cli.Usagef("--once needs --ref, such as the commit that is being built")
	}
	if _, err := fsm.ParseVersion(req.ExpectedVersion); err != nil && req.ExpectedVersion != "" && !cli.LooksLikeVersion(req.ExpectedVersion) {
		return cli.Usagef("--expected-version: %v", err)
	}
	problems := (&fsm.Command{Registry: client.DefaultRegistry, Op: wire.Bump(req)}).Check()
	if len(problems) == 0 {
		return nil
	}
	path, n, field := problems[0].Path, 0, ""
	if _, err := fmt.Sscanf(path, "targets[%d].%s", &n, &field); err == nil {
		path = (*req.Targets)[n].EntityID + ": " + field
	} else if slices.Contains([]string{"preid", "ref", "reason", "from", "once"}, path) {
		path = "--" + path
	}
	return cli.Usagef("%s %s", path, problems[0].Message)
}
