package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/text/textfile"
	"golang.org/x/mod/semver"
)

// This file exists only for Bun before 1.4. Those versions choose a login for the general registry
// in their files, and keep it when the flag --registry names another host. tesd reads the logins
// only to compare them, and neither prints nor passes on any.

// bunWithOwnLogins is a version of Bun that sends each host its own login. 1.4.0 sends none.
const bunWithOwnLogins = "1.5"

// errForeignLogin means that Bun would send the login of one registry to another host.
var errForeignLogin = errors.New("a login would go to the wrong host")

// checkLoginStays returns an [errForeignLogin] if Bun, given the registry of the manifest as a
// flag, would send it a token or a password that the files give only to another host.
func (b bun) checkLoginStays(ctx context.Context) error {
	own := index{address: b.ownRegistry()}
	if own.address == "" {
		return nil
	}
	version, _ := b.sharedQuery(ctx, command{dir: b.Root, args: []string{"bun", "--version"}})
	if !semver.IsValid("v"+version) || semver.Compare("v"+version, "v1.4") >= 0 {
		return nil
	}
	s := b.readOldSettings()
	if s.hasTokenVariable || s.hasScopeRegistry { // a scope's registry beats the flag, with its own login
		return nil
	}
	sent := s.loginOfGeneral()
	isForOwn := func(l bunLogin) bool { return l.secret == sent.secret && l.host() == own.host() }
	if sent.secret == "" || slices.ContainsFunc(s.logins, isForOwn) {
		return nil
	}
	return fmt.Errorf("%w: Bun %s sends the login of %s to %s, which publishConfig names for %s. "+
		"Use Bun %s or later, and put a login for that registry into ~/.npmrc",
		errForeignLogin, version, cmp.Or(sent.host(), "the public registry"), own, b.Name, bunWithOwnLogins)
}

// A bunLogin is a token or a password, and the registry to which a file gives it.
type bunLogin struct {
	index
	secret string
}

// oldBunSettings are the settings as Bun reads them before version 1.4.
type oldBunSettings struct {
	general          index      // in the files; a variable does not change the login
	logins           []bunLogin // an earlier one wins
	hasScopeRegistry bool
	hasTokenVariable bool
}

// loginOfGeneral returns the login that Bun chooses. Up to version 1.3.0, any path of the host will
// do.
func (s oldBunSettings) loginOfGeneral() (chosen bunLogin) {
	for _, l := range s.logins {
		if l.isSameAs(s.general) {
			return l
		}
		if chosen.secret == "" && l.host() == s.general.host() {
			chosen = l
		}
	}
	return chosen
}

// npmrcLogin matches a line such as "//npm.acme.example/:_authToken=secret".
var npmrcLogin = lazyregexp.New(`(?m)^[ \t]*["']?(//[^\s="']+):(?:_authToken|_auth|_password)["']?[ \t]*=[ \t]*["']?([^\s"']+)`)

// readOldSettings reads the files in the order of their precedence. Unlike in later versions, each
// .npmrc beats each bunfig.toml, and npm's setting "userconfig" has no effect.
func (b bun) readOldSettings() (s oldBunSettings) {
	env := &Checkout{environ: slices.Concat(b.dotenvVariables(), b.environ)}
	s.hasTokenVariable = cmp.Or(env.getenv("BUN_CONFIG_TOKEN"), env.npmVariable("token")) != ""
	var general string
	add := func(address, secret string) {
		if secret, _ = env.expand(secret); secret != "" {
			s.logins = append(s.logins, bunLogin{registryOrPublic(address), secret})
		}
	}
	dir := b.path(b.settingsDir())
	for _, file := range []string{filepath.Join(dir, ".npmrc"), filepath.Join(filepath.Dir(b.userBunfig()), ".npmrc")} {
		address := env.npmrcValue(file, "registry")
		general = cmp.Or(general, address)
		s.hasScopeRegistry = s.hasScopeRegistry || b.scope() != "" && env.npmrcValue(file, b.scopeKey()) != ""
		text, _ := textfile.Read(file) // it may be missing
		for _, line := range slices.Backward(npmrcLogin.FindAllStringSubmatch(string(text), -1)) {
			place, _ := env.expand(line[1])
			add("https:"+place, line[2])
		}
		add(address, secretIn(address))
	}
	for _, file := range []string{filepath.Join(dir, "bunfig.toml"), b.userBunfig()} {
		bunfig := readSettings(file, "bunfig.toml")
		s.hasScopeRegistry = s.hasScopeRegistry || bunAddress(b.scopeEntry(bunfig)) != ""
		entries := append([]*manifest.Value{bunfig.Get("install", "registry")}, bunfig.All("install", "scopes")...)
		for i, entry := range entries {
			address, _ := env.expand(bunAddress(entry))
			if i == 0 {
				general = cmp.Or(general, address)
			}
			if address != "" { // a token without an address is for whichever host Bun calls
				add(address, cmp.Or(entry.Str("token"), entry.Str("password"), secretIn(address)))
			}
		}
	}
	s.general = registryOrPublic(general)
	return s
}

func registryOrPublic(address string) index { return index{address: address, public: address == ""} }

// secretIn returns the secret in an address such as "https://ada:secret@npm.example/" or
// "https://npm.example/:_authToken=secret", or "".
func secretIn(address string) string {
	if match := bunLoginSuffix.FindStringSubmatch(address); match != nil {
		return match[1]
	}
	parsed, err := url.Parse(address)
	if err != nil {
		return ""
	}
	password, _ := parsed.User.Password()
	return password
}

// dotenvLine matches a line such as `export NAME="value"`.
var dotenvLine = lazyregexp.New(`(?m)^[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=[ \t]*["']?([^\s"']*)`)

// dotenvVariables returns NAME=VALUE for the variables that Bun reads from files.
func (b bun) dotenvVariables() (environ []string) {
	for _, name := range bunDotenvFiles() {
		text, _ := textfile.Read(b.path(path.Join(b.settingsDir(), name))) // most are missing
		for _, line := range dotenvLine.FindAllStringSubmatch(string(text), -1) {
			environ = append(environ, strings.Join(line[1:], "="))
		}
	}
	return environ
}
