// Package redact removes the credentials from URLs in a text.
package redact

import (
	"slices"
	"strings"
	"unicode"
)

// URLs removes the user, the password and the values of secret parameters from each URL in a text. For example,
// "see https://bot:pw@example.com/?v=1&sig=abc" becomes "see https://example.com/?v=1&sig=".
func URLs(text string) string {
	const marker = "://"
	if !strings.Contains(text, marker) {
		return text
	}
	var b strings.Builder
	for i, part := range strings.Split(text, marker) { // a URL in the query of another one starts a part of its own
		if i == 0 {
			b.WriteString(part)
			continue
		}
		end := indexOrEnd(part, unicode.IsSpace)
		b.WriteString(marker)
		b.WriteString(withoutSecretValues(withoutUser(part[:end])))
		b.WriteString(part[end:])
	}
	return b.String()
}

// withoutUser removes the user and the password from a URL that has no scheme.
func withoutUser(url string) string {
	authority := url[:indexOfAnyOrEnd(url, "/?#")]
	if at := strings.LastIndexByte(authority, '@'); at >= 0 {
		return url[at+1:]
	}
	// A password with an unescaped slash makes a URL invalid, and so it tends to end up in an error message.
	if _, host, found := strings.Cut(url, "@"); found && hasInvalidPort(authority) {
		return withoutUser(host)
	}
	return url
}

// hasInvalidPort reports whether the authority of a URL has a colon that no number follows.
func hasInvalidPort(authority string) bool {
	_, port, found := strings.Cut(authority, ":")
	isIPv6 := strings.HasPrefix(authority, "[")
	return found && !isIPv6 && strings.Trim(port, "0123456789") != ""
}

// closers are the characters that end a URL in Markdown or in a quotation.
const closers = ")>\"'`"

// withoutSecretValues removes the values of secret parameters from the query and the fragment of a URL.
func withoutSecretValues(url string) string {
	const separators = "?&#"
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
	return slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(name, ending) })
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
