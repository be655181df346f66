package intent

import (
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A line is a line in the body of a commit message.
type line struct {
	text  string
	place place
}

// A place says what kind of Markdown surrounds a line. Only in prose can a line be a title or a footer.
type place int

const (
	inProse    place = iota
	inFence          // of code
	inIndented       // code, or a further paragraph of a list item
	inQuote          // a quotation, or an HTML element such as <details>
	inComment        // of HTML, which readers do not see
	inUnclosed       // after the start of a block that never ends, perhaps by mistake
)

var (
	codeFence    = lazyregexp.New("^\\s*(?:[-*+] )?(```+[^`]*$|~~~+[^~]*$)")
	quotingTag   = lazyregexp.New(`(?i)<(/?)(details|blockquote|pre)\b`)
	closedMarkup = lazyregexp.New("`[^`]*`|<!--.*?-->")
	gitLogHeader = lazyregexp.New(`^commit ([0-9a-f]{40,64})\b`)
)

// splitBody returns the lines of a body with their places.
func splitBody(body string) []line {
	var (
		lines  []line
		s      blockScanner
		opened int  // the index of the line that opened the current block
		inLog  bool // "git merge --squash" lists the messages as "git log" does, indented
	)
	for text := range strings.SplitSeq(strings.TrimRight(body, "\n"), "\n") {
		if !s.isOpen() {
			opened, inLog = len(lines), inLog || gitLogHeader.MatchString(text)
		}
		if inLog {
			text = strings.TrimPrefix(text, "    ")
		}
		lines = append(lines, line{text, s.scan(text)})
	}
	if s.isOpen() {
		for i := opened; i < len(lines); i++ {
			lines[i].place = inUnclosed
		}
	}
	return lines
}

// A blockScanner follows the blocks that span several lines.
type blockScanner struct {
	fence   string // ends the open block of code
	comment bool
	depth   int // of the open elements that quote
}

func (s *blockScanner) isOpen() bool { return s.fence != "" || s.comment || s.depth > 0 }

// scan returns the kind of Markdown block that the next line is in. For example, "> fix: a leak" is
// inQuote, and so is every line from "<details>" to "</details>".
func (s *blockScanner) scan(text string) place {
	trimmed := strings.TrimSpace(text)
	switch {
	case s.fence != "":
		if strings.HasPrefix(trimmed, s.fence) && strings.Trim(trimmed, s.fence[:1]) == "" {
			s.fence = ""
		}
		return inFence
	case s.comment:
		s.comment = !strings.Contains(text, "-->")
		return inComment
	case s.depth > 0, strings.HasPrefix(trimmed, "<") && quotingTag.MatchString(trimmed):
		for _, tag := range quotingTag.FindAllStringSubmatch(text, -1) {
			if tag[1] == "" {
				s.depth++
			} else {
				s.depth = max(0, s.depth-1)
			}
		}
		return inQuote
	case strings.HasPrefix(trimmed, ">"):
		return inQuote
	case strings.ContainsAny(text, "`~") && codeFence.MatchString(text):
		opener := codeFence.FindStringSubmatch(text)[1]
		s.fence = opener[:len(opener)-len(strings.TrimLeft(opener, opener[:1]))]
		return inFence
	case strings.HasPrefix(text, "    "), strings.HasPrefix(text, "\t"):
		return inIndented
	case strings.Contains(text, "<!--"):
		s.comment = strings.Contains(closedMarkup.ReplaceAllString(text, ""), "<!--")
		if strings.HasPrefix(trimmed, "<!--") {
			return inComment
		}
	}
	return inProse
}
