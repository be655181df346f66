package changelog

import (
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// oldComment matches the comments that release pull requests of tesd 0.11 and earlier have left
// below a heading. They mean nothing, and are no notes. A formatter may have wrapped a definition,
// or changed its quotes.
//
//	[//]: # "version planned by tesd"
//	<!-- tesd chose 1.0.1 for the scope patch -->
//	.. version planned by tesd
var oldComment = lazyregexp.New(`(?m)^(?:\[//\]:\s+\S+\s+["'(]|<!-- |\.\. )` +
	`(?:version planned by tesd|tesd chose \S+ for the scope \w+)` +
	`(?:["')]| -->)?(?:\r?\n){0,2}`)

// withoutComments returns the body of a section without tesd's comments.
func withoutComments(body string) string {
	if !strings.Contains(body, "tesd") { // spares a long section the pattern
		return body
	}
	return oldComment.ReplaceAllString(body, "")
}
