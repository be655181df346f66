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
// and its fragment. In a connection string, they follow a semicolon, a colon or a comma, as in "jdbc:sqlserver://db;password=abc".
func withoutSecretValues(url string) string {
	// Colons and commas count only in the second pass. Otherwise the first value in "db,key=a;password=b,c" would include
	// the name of the password, and end in the middle of that password.
	url = withoutSecretValuesAfter(url, "?&#;")
	return withoutSecretValuesAfter(url, "?&#;:,")
}

// withoutSecretValuesAfter removes the values of the secret parameters that follow one of the separators.
func withoutSecretValuesAfter(url, separators string) string {
	var b strings.Builder
	inQuery := false
	for {
		start := strings.IndexAny(url, separators) + 1
		if start == 0 {
			return b.String() + url
		}
		separator := url[start-1]
		inQuery = inQuery || separator == '?' || separator == '#'
		b.WriteString(url[:start])
		url = url[start:]
		name := url[:indexOfAnyOrEnd(url, endsName(separator))]
		if value, found := strings.CutPrefix(url[len(name):], "="); found && isSecret(name) {
			value = value[:indexOfAnyOrEnd(value, endsValue(separator, inQuery))]
			b.WriteString(name + "=")
			url = url[len(name+"=")+indexOrEnd(value, isWidePunctuation):]
		}
	}
}

// endsName returns the characters that end the name of a parameter which follows a separator.
func endsName(separator byte) string {
	const always = "=?&#;" + closers
	if separator == ':' || separator == ',' { // these also occur before a path, as in "db:8080/key=1"
		return always + ":,/"
	}
	return always
}

// endsValue is like endsName, for the parameter's value.
func endsValue(separator byte, inQuery bool) string {
	switch {
	case inQuery || separator == '&':
		return "?&#" + closers
	case separator == ',':
		return "?,#" + closers
	}
	return "?;#" + closers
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
