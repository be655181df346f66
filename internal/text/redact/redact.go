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

// closers are the characters that end a URL in Markdown or in a quotation.
const closers = ")>\"'`"

// withoutSecretValues removes the values of secret parameters from a URL, or from the end of one. Parameters are in its query
// and its fragment, or follow a semicolon, as in "jdbc:sqlserver://db;password=abc".
func withoutSecretValues(url string) string {
	const separators = "?&#;"
	var b strings.Builder
	inQuery := false
	for {
		start := strings.IndexAny(url, separators) + 1
		if start == 0 {
			return b.String() + url
		}
		separator := url[start-1]
		inQuery = inQuery || separator == '?' || separator == '#'
		endsValue := "?&#"
		if separator == ';' && !inQuery {
			endsValue = "?;#"
		}
		b.WriteString(url[:start])
		url = url[start:]
		parameter := url[:indexOfAnyOrEnd(url, endsValue+closers)]
		if name, value, found := strings.Cut(parameter, "="); found && isSecret(name) && !strings.ContainsAny(name, separators) {
			b.WriteString(name + "=")
			url = url[len(name+"=")+indexOrEnd(value, isWidePunctuation):]
		}
	}
}

// isWidePunctuation reports whether a character is punctuation such as "，", which no space follows in Chinese and Japanese.
func isWidePunctuation(r rune) bool { return r >= '\u3000' && unicode.IsPunct(r) }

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
