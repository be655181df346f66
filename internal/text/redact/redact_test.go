package redact_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/text/redact"
)

// TestURLs checks that the credentials in a URL are removed: the user and password, and the values of parameters with
// names such as token. Where a URL is ambiguous, more than the secret may go.
func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		// The user and the password go, in each URL of a text.
		"fix: fetch from https://bot:SECRET@h.example/x now":      "fix: fetch from https://h.example/x now",
		"git+https://SECRET@h.example/x.git#v1":                   "git+https://h.example/x.git#v1",
		"http://a:SECRET@one.example,http://b:SECRET@two.example": "http://one.example,http://two.example",
		"https://h.example/?to=https://a:SECRET@b.example&sig=X":  "https://h.example/?to=https://b.example&sig=",
		"https://h.example:1/?to=a://b:SECRET@c.example":          "https://h.example:1/?to=a://c.example",
		"见https://a.example，或https://bot:SECRET@b.example":        "见https://a.example，或https://b.example",

		// The user git is the public login of forges, so it stays unless it has a password.
		"git+ssh://git@h.example/a/b":    "git+ssh://git@h.example/a/b",
		"ssh://git:SECRET@h.example/a/b": "ssh://h.example/a/b",

		// A password may contain an unescaped /, ?, # or @.
		"https://bot:SEC@RE#T@db.example":                       "https://db.example",
		"https://bot:SEC@RE/T@10.0.0.1/x":                       "https://10.0.0.1/x",
		"https://bot:SEC/RE+T=@h.example/x":                     "https://h.example/x",
		"https://bot:/SECRET@h.example/x":                       "https://h.example/x",
		"HTTPS://bot:SECRET/@h.example/x":                       "HTTPS://h.example/x",
		"ssh://bot:SEC?RET@h.example/x":                         "ssh://h.example/x",
		"https://bot:SEC@RET@h.example":                         "https://h.example",
		`parse "https://bot:SEC/RET@h.example/x": invalid port`: `parse "https://h.example/x": invalid port`,

		// A password may start like a port. Before a dotted host, a number is a port only if it is at most 65535, follows a dotted
		// name, an IP address or localhost, and has a slash after it.
		"https://bot:2024/SECRET@db.example.com":                "https://db.example.com",
		"postgres://bot:2024#SECRET@db.example":                 "postgres://db.example",
		"https://ada@example.com:65536/SECRET@10.0.0.1.example": "https://10.0.0.1.example",
		"https://bot:2024/SECRET@db.k8s":                        "https://db.k8s",
		"https://ci.bot:7|SECRET@db.1":                          "https://db.1",
		"https://bot:2024/SECRET@163.example":                   "https://163.example",
		"https://ci.bot:7|SEC@RET@h.example":                    "https://h.example",
		"https://ada.king:2024?SECRET@h.example":                "https://h.example",
		"https://bot:a.b:2024/SECRET@h.example":                 "https://h.example",

		// Credentials may resemble a link that is followed by prose.
		"https://ada.king:2024!SECRET@gitlab/shop.git": "https://gitlab/shop.git",
		"https://ada.king:5€SECRET@h.example/shop.git": "https://h.example/shop.git",
		"https://ada.king:2024!@gitlab/shop.git":       "https://gitlab/shop.git",
		"https://ada.king:2024!@SECRET@h.example":      "https://h.example",
		"https://ada.o'brien:SEC{RET!@db":              "https://db",
		"https://ci.bot用户:SECRET@h.example":            "https://h.example",

		// Credentials may resemble a host with parameters.
		"http://bot;country=us:SECRET@h.example/x":       "http://h.example/x",
		"https://bot:42;x=SECRET@h.example/x":            "https://h.example/x",
		"https://bot:SEC;key=RET@h.example/x":            "https://h.example/x",
		"https://bot:SEC;R=ET@h.example/x":               "https://h.example/x",
		"https://DOMAIN;bot:SEC=RET@h.example/x":         "https://h.example/x",
		"https://bot:42;user=SECRET@h.example":           "https://h.example",
		"https://bot:key=SECRET@h.example/x":             "https://h.example/x",
		"https://bot:12345678,key=x@db.example.com/x":    "https://db.example.com/x",
		"https://ci.bot:12345678,key=x@db.example.com/x": "https://db.example.com/x",
		"https://SECRET,key=x@db.example.com/x":          "https://db.example.com/x",
		"https://bot:1234,key=x@db.example.com/x":        "https://db.example.com/x",

		// An @ after the host stays if it is in the path or starts a mention.
		"https://bot:SECRET@h.example/@scope/name":          "https://h.example/@scope/name",
		"https://SECRET@h.example:3000/ui@1.2.3...main":     "https://h.example:3000/ui@1.2.3...main",
		"http://bot:SECRET@localhost:3000/logo@2x.png":      "http://localhost:3000/logo@2x.png",
		"http://bot:SECRET@[::1]:3000/logo@2x.png":          "http://[::1]:3000/logo@2x.png",
		"https://bot:SECRET@h.example，感谢@alice":             "https://h.example，感谢@alice",
		"https://ada.king:1.SECRET@h.example，感谢@alice":      "https://h.example，感谢@alice",
		"https://ada@example.com:7(SECRET@h.example,@alice": "https://h.example,@alice",
		"https://bot:SECRET@h.example,@alice":               "https://h.example,@alice",

		// The @ of an image's digest stays too.
		"docker://bot:SECRET@h.example/app@sha256:abc": "docker://h.example/app@sha256:abc",
		"docker://ci:SECRET@alpine:3.20@sha256:abc":    "docker://alpine:3.20@sha256:abc",
		"docker://ci.bot:7|SECRET@alpine@sha256:abc":   "docker://alpine@sha256:abc",
		"docker://SECRET@alpine@sha256:abc":            "docker://alpine@sha256:abc",
		"docker://ci:SEC/RET@h.example/app@sha256:abc": "docker://h.example/app@sha256:abc",

		// A parameter loses its value if its name ends in a word such as key, token, sig or auth.
		"https://h.example:8443/?u=a@b.example&token=SECRET":      "https://h.example:8443/?u=a@b.example&token=",
		"https://h.example/?accountKey=SECRET&oauth=SECRET":       "https://h.example/?accountKey=&oauth=",
		"https://h.example/y.tgz?sv=1&sig=SECRET&se=2":            "https://h.example/y.tgz?sv=1&sig=&se=2",
		"[file](https://h.example/z?api_key=SECRET).":             "[file](https://h.example/z?api_key=).",
		"https://h.example?X-Amz-Credential=SECRET&apiKey=SECRET": "https://h.example?X-Amz-Credential=&apiKey=",
		"https://h.example/#access_token=SECRET":                  "https://h.example/#access_token=",
		"https://h.example/?a=b;key=SECRET&page=2":                "https://h.example/?a=b;key=&page=2",
		"https://h.example:8443/?token=SEC@RE.T":                  "https://h.example:8443/?token=",
		"https://h.example/?v=1;token=SECRET":                     "https://h.example/?v=1;token=",
		"https://h.example/:_authToken=SEC,RET":                   "https://h.example/:_authToken=",
		"https://h.example/?a=b,token=SEC,RET&page=2":             "https://h.example/?a=b,token=&page=2",

		// White space and Chinese punctuation end such a value, but other characters outside ASCII do not.
		"https://h.example/?token=SECRET\nnext line": "https://h.example/?token=\nnext line",
		"https://h.example/?password=SEC…RET":        "https://h.example/?password=",
		"https://h.example/?token=SECRET，感谢":         "https://h.example/?token=，感谢",
		"https://h.example/#安装，token=SECRET":         "https://h.example/#安装，token=",
		"https://h.example/?password=SEC§密码":         "https://h.example/?password=",

		// In a connection string, a value after a semicolon or colon runs to the next semicolon, even past an @. user= is no secret.
		"jdbc:sqlserver://db:1433;password=SEC&RET;user=sa":        "jdbc:sqlserver://db:1433;password=;user=sa",
		"jdbc:sqlserver://db;user=sa;password=SEC@RET":             "jdbc:sqlserver://db;user=sa;password=",
		"jdbc:sqlserver://db:1433;password=SECRET;user=ada@server": "jdbc:sqlserver://db:1433;password=;user=ada@server",
		"jdbc:sqlserver://db;user=ada@server;password=SEC@RET":     "jdbc:sqlserver://db;user=ada@server;password=",
		"jdbc:sqlserver://db:1433;password=SEC@RE.T;user=ada":      "jdbc:sqlserver://db:1433;password=;user=ada",
		"jdbc:db2://db:50000/shop:password=SEC@RE.T;a=b":           "jdbc:db2://db:50000/shop:password=;a=b",

		// Outside a query, a value after a comma runs to the next comma.
		"redis://h.example:6380,password=SEC@RET,ssl=1": "redis://h.example:6380,password=,ssl=1",
		"redis://h.example,password=SEC@RET":            "redis://h.example,password=",
		"redis://cache:6380,password=SEC@RET":           "redis://cache:6380,password=",
		"redis://cache:6380,password=S@EC@RET,ssl=1":    "redis://cache:6380,password=,ssl=1",
		"redis://[::1],password=SEC@RET":                "redis://[::1],password=",
		"redis://cache:6380,password=SECRET,ssl=1":      "redis://cache:6380,password=,ssl=1",

		// With mixed separators, the second parameter goes as a part of the first value.
		"jdbc:sqlserver://db,key=a;password=SEC,RET":  "jdbc:sqlserver://db,key=",
		"jdbc:db2://db/shop:token=a&password=SEC;RET": "jdbc:db2://db/shop:token=",

		// These links have no password, but can be read as name:password@dotted.host, so they lose their beginning.
		"https://h.example:$P/?u=a@b.example&token=SECRET": "https://b.example&token=",
		"https://h:1/?u=a@b.example&x=a://c&token=SECRET":  "https://b.example&x=a://c&token=",
		"https://h.example:8080,感谢ada@example.com":         "https://example.com",

		// Known limits, which docs/reference/redaction.md describes. Here the secret abc or 1234, or a part of it, stays.
		"https://ada@example.com:2024/abc@db.example":    "https://example.com:2024/abc@db.example",
		"https://bot:P@ss.w:12/abc@db.example":           "https://ss.w:12/abc@db.example",
		"https://h.example:8443/?dsn=bot:abc@db.example": "https://h.example:8443/?dsn=bot:abc@db.example",
		"https://abc.def,key=x@db.example":               "https://abc.def,key=",
		"redis://cache:6380,password=abc@d.ef":           "redis://d.ef",
		"https://bot:1234,key=x@db":                      "https://bot:1234,key=",

		// And here harmless text goes.
		"https://h.example/x:key=1/more/path": "https://h.example/x:key=",
		"https://h.example/a,key=1/more/path": "https://h.example/a,key=",
		"ssh://gitea@h.example/x":             "ssh://h.example/x",
		"abfss://data@h.example/x":            "abfss://h.example/x",
		"http://localhost:$PORT/@vite/client": "http://vite/client",
	} {
		if got := redact.URLs(text); got != want {
			t.Errorf("URLs(%q) = %q, want %q", text, got, want)
		}
	}
}

// TestURLsKeepsHarmlessText checks that text without credentials stays unchanged, even if it has an @ or a parameter
// that resembles a secret.
func TestURLsKeepsHarmlessText(t *testing.T) {
	for _, text := range []string{
		// These have no URL, or it ends at a space.
		"", "://", "ada@example.com wrote ?token=1",
		"https://h.example and ada@example.com",

		// The @ is in a path or a query, or starts a digest. The user git is public.
		"https://h.example/@scope/name",
		"https://h.example:4873/@scope/name",
		"http://localhost:4873/ui@1.2.3",
		"http://localhost:4873/ui@1.0.0.RC1",
		"git+https://h.example:8443/team/shop.git@release-1.2#egg=shop",
		"git+ssh://git@h.example:2222/team/shop.git@v1.0.0.post1",
		"git+ssh://git@h.example:team/shop.git@v1.x",
		"https://h.example:5000/@scope/app@sha256:abc",
		"http://localhost:3000/example.com/shop@v1.2.3-rc.1",
		"http://[::1]:4873/@scope/name",
		"https://localhost:${PORT}/@scope/name",
		"docker://alpine:3.20@sha256:abc",
		"git+ssh://git@h.example:team/shop.git@v1",
		"https://git.example.com:3000/acme/ui/compare/ui@1.2.3...ui@1.3.0",
		"https://10.0.0.1:65535/acme/ui/archive/ui@1.2.3.tar.gz",
		"ssh://git@h.example:2222/shop.git@feature.one",
		"http://localhost:8080/users?email=ada@example.com",

		// The @ is in the prose or markup after a link.
		"[docs](http://localhost:3000)/thanks@ada",
		"ssh://git@h.example，感谢@alice",
		`{"url":"https://h.example","mail":"ada@example.com"}`,
		"[docs](https://h.example),[mail](mailto:ada@example.com)",
		"https://h.example，邮箱:ada@example.com",
		"http://localhost:3000，见/docs@alice",
		"https://h.example，登录root@10.0.0.1:22",
		"https://h.example，感谢@alice:1处修复",
		"https://host,@alice",
		"https://h.example,@scope/name",
		"https://h.example,ada@example.com",
		"http://wiki:8080，感谢@alice",
		"https://пример.рф,@alice",

		// Only the end of a name makes a parameter secret, and sortKey, projectKey and bypass are known to be harmless.
		"https://h.example/?ids=1;2&sortKey=name&page=2",
		"https://h.example/issues?author=ada&keyword=a@b#L1",
		"https://h.example/?projectKey=shop&sortKey=name&bypass=1",
		"jdbc:sqlserver://db.example;databaseName=shop;user=ada@server.example",

		// A slash does not start a parameter.
		"https://h.example:8080/key=1",
		"s3://bucket/sort_key=1/part",
	} {
		if got := redact.URLs(text); got != text {
			t.Errorf("URLs(%q) = %q", text, got)
		}
	}
}

// TestURLsKeepsProseAfterALink checks that a link followed without a space by prose and a mention, such as ",@alice",
// is not taken for a user and password.
func TestURLsKeepsProseAfterALink(t *testing.T) {
	links := []string{"https://docs.example.com", "http://localhost:3000", "http://10.0.0.1:8080", "http://[::1]:8080", "https://例え.jp"}
	mentions := []string{"@alice", "@alice.", "@alice、@bob", "@scope/name", "@アリス"}
	for _, link := range links {
		var texts []string
		for _, prose := range []string{"，感谢", "を見てください", "ขอบคุณ", "에서", "شكرا", "ＯＫ", "（", "🎉", "❤️", "—", "](x)", ">", `">`} {
			if strings.Count(link, ":") == 1 { // a port would look like the start of a password
				texts = append(texts, link+prose+"ada@example.com")
			}
			for _, mention := range mentions {
				texts = append(texts, link+prose+mention)
			}
		}
		for _, punctuation := range []string{",", ".", ";", "!", ")", "),cc:", "(", "**", "|", "'"} {
			for _, mention := range mentions {
				if strings.Contains(mention, "/") && strings.Count(link+punctuation, ":") > 1 {
					continue // it has the form of "ada.king:2024!@gitlab/shop"
				}
				texts = append(texts, link+punctuation+mention)
			}
		}
		for _, text := range texts {
			if got := redact.URLs(text); got != text {
				t.Errorf("URLs(%q) = %q", text, got)
			}
		}
	}
}

// TestURLsRemovesAnyPassword checks that only the scheme and the host remain, whatever the user and the password look
// like. The test puts each unusual character at each position of a password.
func TestURLsRemovesAnyPassword(t *testing.T) {
	passwords := []string{""}
	for _, r := range "!\"$%&'()*+,-.:;<=>@[\\]^_`{|}~é§€，密ж🎉" {
		c := string(r)
		passwords = append(passwords, c+"SECRET", "SEC"+c+"RET", "SECRET"+c)
		// After a user with a dot, a leading number looks like a port.
		passwords = append(passwords, "1.SEC"+c+"RET", "7(SEC"+c+"RET)")
		if !strings.Contains("\"<>[]`|，密ж🎉", c) { // these also separate a port from an e-mail address
			passwords = append(passwords, "2024"+c+"SECRET", "2024"+c+"SECRET!")
		}
	}
	users := []string{"", "bot", "ada.king", "ada@example.com", "o'brien", "josé", "иван", "用户", `DOMAIN\bot`, "${USER}"}
	for _, host := range []string{"h.example", "h.example/x", "db", "db/shop", "db:5432", "localhost", "[::1]"} {
		userinfos := []string{"SECRET", "SEC.RE-T_=", "SEC!RET", "josé", "иван", "bot:42,SECRET", "bot:42)", "bot:SEC@R,ET"}
		for _, user := range users {
			for _, password := range passwords {
				userinfos = append(userinfos, user+":"+password)
			}
		}
		for _, userinfo := range userinfos {
			text := "https://" + userinfo + "@" + host
			if got := redact.URLs(text); got != "https://"+host {
				t.Errorf("URLs(%q) = %q", text, got)
			}
		}
	}
}

// TestURLsRemovesAnyPasswordBeforeADottedHost checks that a password which begins like a port is removed, even after a
// user that looks like a host.
func TestURLsRemovesAnyPasswordBeforeADottedHost(t *testing.T) {
	for _, r := range "\"<>[]`|@;，č密ж🎉" {
		for _, user := range []string{"ci.bot", "localhost", "ada@example.com", "auth.id|42"} {
			for _, host := range []string{"h.example", "10.0.0.1", "h.example/x", "alpine:3.20@sha256:abc"} {
				text := "https://" + user + ":2024" + string(r) + "SECRET@" + host
				if got := redact.URLs(text); got != "https://"+host {
					t.Errorf("URLs(%q) = %q", text, got)
				}
			}
		}
	}
}

// TestURLsIsIdempotent checks that redacting random text a second time changes nothing.
func TestURLsIsIdempotent(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pieces := []string{"https://", "git+ssh://", "a", "80", ":", "@", "/", "?", "&", "#", ";", "key=", "=", ")", " ", ",", ".", "，", "を", "git@"}
	for range 50_000 {
		var text strings.Builder
		for range 12 {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		once := redact.URLs(text.String())
		if twice := redact.URLs(once); twice != once {
			t.Fatalf("%q becomes %q, and then %q", &text, once, twice)
		}
	}
}

// FuzzURLs checks that any text changes only in the first pass, and never grows.
func FuzzURLs(f *testing.F) {
	f.Add("see https://bot:pw@example.com/?v=1&sig=abc.")
	f.Add("[a](https://example.com/a@b?token=x#y) and git+ssh://git@example.com:22/r")
	f.Add("文档见 https://docs.example.com，感谢@alice")
	f.Fuzz(func(t *testing.T, text string) {
		once := redact.URLs(text)
		if twice := redact.URLs(once); twice != once || len(once) > len(text) {
			t.Errorf("%q becomes %q, and then %q", text, once, twice)
		}
	})
}
