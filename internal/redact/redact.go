// Package redact removes the credentials from URLs in a text.
package redact

import (
	"slices"
	"strings"
	"unicode"
)

// URLs removes the user, the password and the values of secret parameters from each URL in a text. For example,
// "see https://bot:pw@example.com/?v=1&sig=abc" becomes "see https://example.com/?v=1&sig=".
//
// A text can pass through it several times on its way to the registry, and changes only the first time.
func URLs(text string) string {
	var b strings.Builder
	for {
		start := strings.Index(text, marker)
		if start < 0 {
			break
		}
		end := start + indexOrEnd(text[start:], unicode.IsSpace)
		b.WriteString(text[:start])
		b.WriteString(withoutCredentials(text[start:end]))
		text = text[end:]
	}
	if b.Len() == 0 {
		return text
	}
	return b.String() + text
}

// marker separates the scheme of a URL from the rest.
const marker = "://"

// withoutCredentials cleans a URL that starts with the marker. Removing one part can make the rest look like another
// credential, so it repeats until nothing changes.
func withoutCredentials(url string) string {
	for {
		cleaned := withoutSecretValues(withoutUsers(url))
		if cleaned == url {
			return url
		}
		url = cleaned
	}
}

// withoutUsers removes the users and the passwords from a URL that starts with the marker, and from the URLs within it.
func withoutUsers(url string) string {
	parts := strings.Split(url, marker)
	for i := 1; i < len(parts); i++ {
		parts[i] = withoutUser(parts[i])
	}
	return strings.Join(parts, marker)
}

// withoutUser removes the user and the password from a URL that has no scheme.
func withoutUser(url string) string {
	authority := url[:indexOfAnyOrEnd(url, "/?#")]
	if at := strings.LastIndexByte(authority, '@'); at >= 0 {
		if endsInSecretParameter(authority[:at]) { // the "@" is a part of its value, which is removed as a whole
			return url
		}
		if authority[:at] == "git" { // the public login of forges, without which the URL would not work
			return "git@" + withoutUser(url[at+1:])
		}
		return withoutUser(url[at+1:])
	}
	// A password with an unescaped slash makes a URL invalid, and so it tends to end up in an error message. Some harmless
	// URLs look the same. They lose their beginning, which is better than a password in the history.
	if at := strings.IndexByte(url, '@'); at >= 0 && hasInvalidPort(authority) {
		return withoutUser(url[at+1:])
	}
	return url
}

// endsInSecretParameter reports whether the start of an authority is like "db:1433;user=sa;password=abc".
func endsInSecretParameter(start string) bool {
	parts := strings.Split(start, ";")
	host := parts[0]
	isHost := !strings.Contains(host, "@") && !hasInvalidPort(host)
	if len(parts) == 1 || !isHost {
		return false
	}
	name, _, found := strings.Cut(parts[len(parts)-1], "=")
	return found && isSecret(name)
}

// hasInvalidPort reports whether the authority of a URL has a colon that neither a number nor a variable follows.
func hasInvalidPort(authority string) bool {
	_, port, found := strings.Cut(authority, ":")
	isIPv6 := strings.HasPrefix(authority, "[")
	isVariable := strings.HasPrefix(port, "${")
	isNumber := port != "" && strings.Trim(port, "0123456789"+closers) == ""
	return found && !isIPv6 && !isVariable && !isNumber
}

// closers are the characters that end a URL in Markdown or in a quotation.
const closers = ")>\"'`"

// withoutSecretValues removes the values of secret parameters from a URL. Parameters are in its query and its fragment, or
// follow a semicolon, as in "jdbc:sqlserver://db;password=abc".
func withoutSecretValues(url string) string {
	endOfPath := indexOfAnyOrEnd(url, "?#")
	return withoutValues(url[:endOfPath], ";") + withoutValues(url[endOfPath:], "?&#")
}

// withoutValues removes the values of the secret parameters, each of which follows one of the separators.
func withoutValues(url, separators string) string {
	var b strings.Builder
	for {
		start := strings.IndexAny(url, separators) + 1
		if start == 0 {
			return b.String() + url
		}
		b.WriteString(url[:start])
		url = url[start:]
		parameter := url[:indexOfAnyOrEnd(url, separators+closers)]
		if name, _, found := strings.Cut(parameter, "="); found && isSecret(name) {
			b.WriteString(name + "=")
			url = url[len(parameter):]
		}
	}
}

// isSecret reports whether a parameter has a name such as access_token, apiKey or X-Amz-Signature.
func isSecret(name string) bool {
	name = strings.ToLower(name)
	endings := []string{
		"auth", "authorization", "credential", "credentials", "jwt", "key", "pass", "passwd", "password", "pwd",
		"secret", "sig", "signature", "token",
	}
	harmless := []string{"bypass", "issuekey", "projectkey", "sortkey"}
	hasEnding := func(ending string) bool { return strings.HasSuffix(name, ending) }
	return slices.ContainsFunc(endings, hasEnding) && !slices.Contains(harmless, name)
}

func indexOrEnd(s string, f func(rune) bool) int {
	if i := strings.IndexFunc(s, f); i >= 0 {
		return i
	}
	return len(s)
}

func indexOfAnyOrEnd(s, chars string) int {
	return indexOrEnd(s, func(r rune) bool { return strings.ContainsRune(chars, r) })
}
