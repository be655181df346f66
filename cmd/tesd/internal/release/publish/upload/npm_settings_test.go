package upload_test

import "testing"

// TestListedSettingsOfNPM checks that tesd takes a setting from npm's list only if that is clear.
// Otherwise it asks for the setting, which the fake npm leaves to the .npmrc. That says house.
func TestListedSettingsOfNPM(t *testing.T) {
	const (
		defaults = `; "default" config from default values` + "\n" + `; registry = "` + npmsPublic + `" ; overridden by user` + "\n"
		user     = `; "user" config from /home/ada/.npmrc` + "\n"
		end      = `; "cli" config from command line options` + "\n"
	)
	listing := func(text string) []string { return []string{"NPM_LISTING=" + text} }
	registry := func(address string) string { return `registry = "` + address + `"` + "\n" }
	runDestinations(t, files{"package.json": packageJSON, ".npmrc": "registry=" + house}, map[string]checkoutCase{
		"a clear value":          {environ: listing(defaults + user + registry(mirror) + end), want: mirror},
		"an overridden value":    {environ: listing(defaults + user + "; " + registry(house) + registry(mirror) + end), want: mirror},
		"a masked value":         {environ: listing(defaults + user + registry(mirror+"***/") + end), want: house},
		"a protected value":      {environ: listing(defaults + user + "registry = (protected)\n" + end), want: house},
		"a list without its end": {environ: listing(defaults + user + registry(mirror)), want: house},
	})
}
