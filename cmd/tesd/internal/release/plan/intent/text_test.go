package intent

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// TestCheapQuestionsAgreeWithParse checks that no search of the history skips a message that matters.
func TestCheapQuestionsAgreeWithParse(t *testing.T) {
	const id = "0123456789012345678901234567890123456789"
	for name, raw := range map[string]string{
		"a title with a pull request": "fix: a leak (#12)\r\n\r\nA body.",
		"a pull request in a footer":  "fix: a leak\n\nSee merge request acme/ui!12",
		"credentials":                 "fix: see https://bot:pw@example.com\n\n* fix: ask https://bot:pw@example.com",
		"a list with odd spaces":      "Rework\r\n\r\n  -  \u00a0fix: a leak -\u200e\r\n* feat: add tabs\r\n",
		"the output of git log":       "Squashed\n\ncommit " + id + " (topic)\n\n    fix: a leak",
		"a revert in capitals":        "REVERT: fix: a leak",
		"a revert in the body":        "fix: undo\n\nThis Reverts commit abc1234.",
		"a reapplied commit":          `Reapply "fix: a leak"`,
	} {
		t.Run(name, func(t *testing.T) {
			text := NewCommitRules(&config.Config{}).Text(raw, 1)

			head, all := text.Head(), text.Parse()

			if head.Title != all.Title || head.Pull != all.Pull {
				t.Errorf("the head has %q and #%s, want %q and #%s", head.Title, head.Pull, all.Title, all.Pull)
			}
			if reverts := all.Reverts != nil || all.RevertsTitle != ""; text.MayRevert() != reverts {
				t.Errorf("MayRevert is %t, want %t", !reverts, reverts)
			}
			for _, source := range all.Sources {
				if !MayList([]string{source})(text) {
					t.Errorf("MayList misses %q", source)
				}
			}
		})
	}
}
