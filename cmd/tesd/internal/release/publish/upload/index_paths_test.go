package upload_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestPrintedAddresses checks that tesd prints the path only of a committed address, as it was
// committed and without a login. Any other path may hold a token.
func TestPrintedAddresses(t *testing.T) {
	const secret, cut = house + "secret/npm/", house + "…"
	toSecret := []string{"npm_config_registry=" + secret, "TOKEN=secret"}
	runCases(t, files{"package.json": packageJSON}, map[string]checkoutCase{
		"a committed path":       {files: files{"package.json": publishing("registry", house+"npm/")}, want: house + "npm/"},
		"a committed login":      {files: files{"package.json": publishing("registry", "https://ada:pw@house.example/npm/")}, want: house + "npm/"},
		"a committed variable":   {environ: toSecret, indexes: indexes{house + "${TOKEN}/npm/": {"*"}}, want: house + "${TOKEN}/npm/"},
		"a variable in .npmrc":   {files: files{".npmrc": "@co:registry=" + house + "${TOKEN}/"}, environ: toSecret, want: house + "${TOKEN}/"},
		"a committed host":       {environ: toSecret, indexes: indexes{"house.example": {"*"}}, want: cut},
		"only a variable":        {environ: toSecret, indexes: indexes{"${npm_config_registry}": {"*"}}, want: cut},
		"the address of --index": {environ: toSecret, flags: []string{secret}, want: cut},
		"a login and a port": {
			environ: []string{"npm_config_registry=https://ada:pw@house.example:8443/"}, flags: []string{"house.example"},
			want: "https://house.example:8443/",
		},
		"a query":         {environ: []string{"npm_config_registry=https://house.example?key=secret"}, flags: []string{"house.example"}, want: cut},
		"an unstated one": {environ: toSecret, wantRefusal: "@co/a (npm would upload to " + cut + ")"},
		"both sides of a refusal": {
			environ: toSecret, indexes: indexes{"https://ada:pw@mirror.example/${TOKEN}/": {"*"}},
			wantRefusal: "to " + cut + ", but tesd.yaml names " + mirror + "${TOKEN}/ for it",
		},
	})
}

// TestAddressesInErrors checks that the error text of a package manager loses the path of each
// address, in a look-up and in an upload. The package goes to https://house.example/secret/npm/.
func TestAddressesInErrors(t *testing.T) {
	useFakeManagers(t)
	for name, c := range map[string]struct{ says, want string }{
		"the index":         {says: "PUT https://house.example/secret/npm/@co%2fa failed", want: "PUT https://house.example/… failed"},
		"another address":   {says: "moved to 'http://cdn.example:81/key/a'", want: "moved to 'http://cdn.example:81/…'"},
		"two addresses":     {says: "(https://a.example/x) <https://b.example/y>", want: "(https://a.example/…) <https://b.example/…>"},
		"a login":           {says: "GET https://ada:pw@a.example/x", want: "GET https://a.example/…"},
		"a query":           {says: "GET https://a.example?key=x", want: "GET https://a.example/…"},
		"an IPv6 address":   {says: "GET http://[::1]:81/x", want: "GET http://[::1]:81/…"},
		"no scheme":         {says: "set //a.example/key/:_authToken", want: "set //a.example/…"},
		"only the path":     {says: "retries exceeded with url: /secret/npm/a", want: "retries exceeded with url: /…/a"},
		"only a host stays": {says: "cannot reach https://a.example/ today", want: "cannot reach https://a.example/ today"},
		"a file stays":      {says: "see file:///tmp/a.log or /tmp/b.log", want: "see file:///tmp/a.log or /tmp/b.log"},
	} {
		t.Run(name, func(t *testing.T) {
			b := checkoutCase{
				environ: []string{"npm_config_registry=" + house + "secret/npm/", "STATUS=1", "SAYS=" + c.says},
				flags:   []string{"house.example"},
			}.open(t, files{"package.json": packageJSON})
			must(t, b.pack())

			errs := []error{b.LookUp(t.Context())[0].Err, b.upload(upload.Options{})}

			for _, err := range errs {
				if err == nil || !strings.HasSuffix(err.Error(), "\n"+c.want) {
					t.Errorf("got %v, want it to end in %q", err, c.want)
				}
			}
		})
	}
}
