package redact

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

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
	authority := url[:indexOfAnyOrEnd(url, endsAuthority)]
	at := strings.LastIndexByte(authority, '@')
	if at < 0 && hasInvalidPort(authority) {
		// A password with an unescaped slash makes a URL invalid, and so it tends to end up in an error message. Some
		// harmless URLs look the same. They lose their beginning, which is better than a password in the history.
		at = strings.IndexByte(url, '@')
	}
	if at >= 0 && isInSecretValue(url[:at], url[at+1:]) { // the whole value is removed later
		return url
	}
	rest := max(at, 0)
	url = url[:rest] + withoutSecretValues(url[rest:]) // so that an "@" in such a value cannot end a password
	if end := endOfPassword(url); end > 0 {
		return url[end:]
	}
	if at < 0 {
		return url
	}
	if strings.HasPrefix(url[at:], digestMarker) {
		return withoutUser(url[:at]) + url[at:]
	}
	if isLogin(lastParameter(url[:at], ";")) {
		return url
	}
	start := 0 // of the host
	for i, r := range url[:at+1] {
		if r != '@' {
			continue
		}
		if isProse(url[start:i], url[i+1:], strings.Contains(url[:i], ":")) {
			break
		}
		start = i + 1
	}
	if url[:start] == "git@" { // the public login of forges, without which the URL would not work
		return url
	}
	return url[start:]
}

// endsAuthority has the characters that start the path, the query and the fragment of a URL.
const endsAuthority = "/?#"

// digestMarker separates an image from its digest.
const digestMarker = "@sha256:"

// endOfPassword returns where the host begins in a URL of the form "name:anything@dotted.host", or 0 for another URL.
// The password may contain "/" and "@", so the host is the last one before the path that follows the first one.
//
// A link with a port has the same form if an "@" follows without a space. Unless a path follows that port, the link loses
// its beginning, because a stored password is permanent.
func endOfPassword(url string) int {
	name, _, hasColon := strings.Cut(url, ":")
	if !hasColon || strings.ContainsAny(name, endsAuthority) || strings.ContainsFunc(name, endsLink) {
		return 0
	}
	end, inPath := 0, false
	for i := len(name); i < len(url); i++ {
		switch {
		case url[i] == '@' && startsWithHost(url[i+1:], inPath):
			end = i + 1
		case strings.IndexByte(endsAuthority, url[i]) >= 0:
			if end > 0 || !inPath && url[i] == '/' && endsWithPort(url[:i]) {
				return end
			}
			inPath = true
		}
	}
	return end
}

// endsWithPort reports whether an authority ends with a port that follows a dotted name, an IP address or localhost.
func endsWithPort(authority string) bool {
	address := authority[strings.LastIndexByte(authority, '@')+1:]
	host, port, err := net.SplitHostPort(address)
	if err != nil || !isPort(port) {
		return false
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	isForeign := func(r rune) bool { return !isAlphanumeric(r) && !strings.ContainsRune(".-_", r) }
	return isDomain(host) && !strings.ContainsFunc(host, isForeign)
}

// startsWithHost reports whether the text after an "@" begins with a dotted host, or with an image that has a digest. In
// what looks like a path, an "@" more often precedes a version or a scope, as in "localhost:4873/@acme/ui@1.2.3".
func startsWithHost(text string, inPath bool) bool {
	host, rest := cutName(text)
	if inPath {
		return strings.Contains(host, ".") && !isVersion(host)
	}
	return strings.Contains(host, ".") || strings.Contains(rest, digestMarker)
}

// isVersion reports whether a dotted name is like "1.2.3", "release-1.0.post1" or "1.x". An IPv4 address does not count.
func isVersion(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil {
		return false
	}
	dot := strings.LastIndexByte(name, '.')
	start, last := name[:dot], name[dot+1:]
	return strings.ContainsAny(start, digits) && (last == "x" || strings.ContainsAny(last, digits))
}

// endsLink reports whether a character belongs to the text around a link, and not to the name of a user.
func endsLink(r rune) bool { return strings.ContainsRune("[]<"+closers, r) || isWidePunctuation(r) }

// isProse reports whether an "@" between two texts belongs to prose after a link, and not to the link's credentials.
//
// Prose need not have a space after a link, so the link may end before a mention or an e-mail address, as in
// "example.com,@alice". If the text can be read both ways and may have a password, it needs further evidence to count as prose.
func isProse(before, after string, mayHavePassword bool) bool {
	host, prose := endOfLink(before)
	if prose == "" {
		return false
	}
	name, rest := cutName(after)
	followsWord := isASCIIAlphanumeric(rune(before[len(before)-1]))
	isMention := name != "" && !isDomain(name) && !followsWord && !strings.HasPrefix(rest, "@")
	hasPort := len(rest) > 1 && rest[0] == ':' && unicode.IsDigit(rune(rest[1]))
	hasPath := strings.HasPrefix(rest, "/")
	leavesASCII := prose[0] > unicode.MaxASCII
	separator := prose[:indexOrEnd(prose, isASCIIAlphanumeric)]
	switch {
	case leavesASCII && !mayHavePassword: // as in "example.com，root@db:22"
		return true
	case hasPort, hasPath && !isMention: // unlike the package @scope/name
		return false
	case !mayHavePassword: // as in "example.com,ada@example.com" and "wiki,@alice"
		return isDomain(host) || isMention
	case strings.ContainsFunc(separator, suggestsProse): // as in "example.com:8080>@alice" and "wiki:8080，@alice"
		return isDomain(host) || isMention && leavesASCII
	}
	// "example.com:8080,@alice" is prose, but "ada.king:2024!Secret!@db" and "ada.king:2024!@db/shop" are not.
	afterLabel := prose[strings.LastIndexByte(prose, ':')+1:] // a label such as "cc:" may precede a mention
	hasWord := strings.ContainsFunc(afterLabel, isAlphanumeric)
	return isDomain(host) && isMention && !hasPath && !hasWord
}

// endOfLink splits a text into a host and the prose after that host and its optional port. The prose is "" if the text
// cannot be read in this way.
func endOfLink(text string) (host, prose string) {
	host, rest := cutName(text)
	if end := strings.IndexByte(text, ']'); strings.HasPrefix(text, "[") && end > 0 { // an IPv6 address
		host, rest = text[:end+1], text[end+1:]
	}
	if port, found := strings.CutPrefix(rest, ":"); found {
		if rest = strings.TrimLeft(port, digits); rest == port {
			return "", ""
		}
	}
	next, _ := utf8.DecodeRuneInString(rest)
	startsProse := next > unicode.MaxASCII || strings.ContainsRune(",;.!*|([]<"+closers, next)
	if host == "" || !startsProse {
		return "", ""
	}
	return host, rest
}

// cutName splits a text after the name of a host or a user. A change from ASCII to another script also ends the name,
// because languages such as Japanese and Thai need not put anything between two words.
func cutName(text string) (name, rest string) {
	afterASCII := false
	end := indexOrEnd(text, func(r rune) bool {
		if r <= unicode.MaxASCII && !isAlphanumeric(r) {
			return !strings.ContainsRune(".-_", r)
		}
		isLatin := r <= unicode.MaxASCII || unicode.In(r, unicode.Latin, unicode.Inherited) && r < firstSymbol
		changesScript := afterASCII && !isLatin
		afterASCII = r <= unicode.MaxASCII
		return changesScript || !isAlphanumeric(r)
	})
	name = strings.TrimRight(text[:end], ".") // the end of a sentence
	return name, text[len(name):]
}

// firstSymbol is where Unicode's alphabets end. The Latin letters above it are symbols and full-width forms.
const firstSymbol = '\u2000'

func isAlphanumeric(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit) }

func isASCIIAlphanumeric(r rune) bool { return r <= unicode.MaxASCII && isAlphanumeric(r) }

// isDomain reports whether a name is more likely that of a server than that of a user.
func isDomain(name string) bool {
	return name == "localhost" || strings.Contains(name, ".") || strings.HasPrefix(name, "[")
}

// suggestsProse reports whether a character after a link is more likely markup or another script than part of a password.
// It is false for characters such as "é" and "€", which Western keyboards have.
func suggestsProse(r rune) bool {
	return r > unicode.MaxLatin1 && !unicode.Is(unicode.Sc, r) || strings.ContainsRune("\"<>[]`|", r)
}

// isInSecretValue reports whether the "@" between two texts is part of a secret parameter, as in "db;password=abc@def".
//
// A comma is ambiguous, because "bot:1234,key=abc" could also be a user and a password. It starts a parameter if it follows
// what is clearly a server. It also does so after a port, as in "cache:6380,password=abc@def", unless a dotted host follows.
func isInSecretValue(before, after string) bool {
	address, _, _ := strings.Cut(before, ",")
	_, port, _ := strings.Cut(address, ":")
	nextName, _ := cutName(after)
	commaCounts := isServer(address) || isPort(port) && !isDomain(nextName)
	return isSecret(lastParameter(before, ";")) || commaCounts && isSecret(lastParameter(before, ","))
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

// isServer reports whether an address is a dotted name, an IP address or localhost, with a valid port or none.
func isServer(address string) bool {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return isDomain(address)
	}
	return endsWithPort(address)
}

// lastParameter returns the name of the last parameter if the start of an authority is like
// "db:1433;user=sa;password=abc", or else "". An "@" after that start is a part of the parameter's value.
func lastParameter(start, separator string) string {
	parts := strings.Split(start, separator)
	host := parts[0]
	isHost := !strings.Contains(host, "@") && !hasInvalidPort(host)
	name, _, found := strings.Cut(parts[len(parts)-1], "=")
	if len(parts) == 1 || !isHost || !found || strings.ContainsAny(name, endsAuthority) {
		return ""
	}
	return strings.ToLower(name)
}

func isLogin(parameter string) bool {
	return parameter == "user" || parameter == "username" || parameter == "uid"
}

// hasInvalidPort reports whether the authority of a URL has a colon that neither a number nor a variable follows.
func hasInvalidPort(authority string) bool {
	_, port, found := strings.Cut(authority, ":")
	isIPv6 := strings.HasPrefix(authority, "[")
	isVariable := strings.HasPrefix(port, "${")
	isNumber := port != "" && strings.Trim(port, digits+closers) == ""
	return found && !isIPv6 && !isVariable && !isNumber
}

const digits = "0123456789"
