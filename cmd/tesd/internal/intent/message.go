package intent

import (
	"regexp"
	"strings"
)

// A message is a parsed commit message.
type message struct {
	kind        string // the type of a conventional commit, in lower case; otherwise empty
	scope       string
	description string // the title after the type, or all of it
	breaking    bool
	explanation string // of the breaking change
	releaseAs   string
}

var (
	conventionalTitle = regexp.MustCompile(`^([A-Za-z][\w-]*)(?:\((.*?)\))?(!)?:\s+(\S.*)`)
	footerStart       = regexp.MustCompile(`^(BREAKING CHANGES?|[\w-]+)(?::(?: |$)| #)`)
)

// parseMessage parses a commit message. prefix matches text before the type, and can be nil.
func parseMessage(text string, prefix *regexp.Regexp) message {
	title, body, _ := strings.Cut(normalize(text), "\n")
	m, rest := message{description: strings.TrimSpace(title)}, title
	if prefix != nil {
		rest = strings.TrimLeft(title[len(prefix.FindString(title)):], " ")
	}
	parts := conventionalTitle.FindStringSubmatch(rest)
	if parts == nil && rest != title { // the pattern may have matched the type itself
		parts = conventionalTitle.FindStringSubmatch(title)
	}
	if parts != nil {
		m.kind, m.scope, m.breaking, m.description = strings.ToLower(parts[1]), parts[2], parts[3] != "", strings.TrimSpace(parts[4])
	} else if strings.HasPrefix(title, `Revert "`) { // as git writes it
		m.kind = "revert"
	}
	m.readFooters(body)
	return m
}

// readFooters reads the footers BREAKING CHANGE and Release-As.
func (m *message) readFooters(body string) {
	var explanation strings.Builder
	inBreaking, inCode := false, false
	for line := range strings.SplitSeq(body, "\n") {
		if inBreaking && strings.HasPrefix(line, "```") && strings.Count(line, "```") == 1 {
			inCode = !inCode
		}
		if footer := footerStart.FindStringSubmatch(line); footer != nil && !inCode {
			line = strings.TrimSpace(line[len(footer[0]):])
			inBreaking = strings.HasPrefix(footer[1], "BREAKING CHANGE") || footer[1] == "BREAKING-CHANGE"
			m.breaking = m.breaking || inBreaking
			if strings.EqualFold(footer[1], "Release-As") {
				m.releaseAs = strings.TrimPrefix(line, "v")
			}
		}
		if inBreaking {
			explanation.WriteString(line + "\n")
		}
	}
	m.explanation = strings.TrimSpace(explanation.String())
}
