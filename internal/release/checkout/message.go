package checkout

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

const (
	releaseSubject     = "chore(release): "
	reservationTrailer = "Tesd-Reservation: "
	commandTrailer     = "Tesd-Command: " // left out for a final release without arguments
)

// maxSubject is the length in bytes above which the subject of a release commit counts the packages instead of naming them.
const maxSubject = 72

// CommitMessage returns the message of the release commit. Its list and its trailers are the trace that later runs read.
func (c *Checkout) CommitMessage(p *plan.Plan, reservation uint64) string {
	message := fmt.Sprintf("%s\n\n- %s\n\n%s%d\n", c.CommitSubject(p), strings.Join(p.Names(), "\n- "), reservationTrailer, reservation)
	if command := p.Bases.Command; command != plan.BareCommand || slices.ContainsFunc(p.Names(), isPrerelease) {
		message += commandTrailer + string(command) + "\n"
	}
	return message
}

// CommitSubject returns the subject of the release commit, according to the setting "commit-message".
func (c *Checkout) CommitSubject(p *plan.Plan) string {
	template := c.Config.CommitMessage
	names := p.Names()
	subject := func(versions string) string {
		values := strings.NewReplacer("{versions}", versions, "{version}", cmp.Or(p.CommonVersion(), versions))
		return values.Replace(cmp.Or(template, releaseSubject+"{versions}"))
	}
	title := subject(strings.Join(names, ", "))
	if len(title) > maxSubject && len(names) > 1 {
		count := fmt.Sprintf("%d packages", len(names))
		if template == "" {
			count = "publish " + count
		}
		title = subject(count)
	}
	return title
}

var releaseMessage = lazyregexp.New(`\A.*\n\n(- \S+@\S+\n)+\n` + reservationTrailer)

// isOnlyRelease reports whether a message with the trailer is that of a release commit. Otherwise it is a squash merge
// that contains one.
func isOnlyRelease(message string) bool {
	return strings.HasPrefix(message, releaseSubject) || releaseMessage.MatchString(message)
}

// A squash merge may indent the lines, and join several messages.
var releaseLine = lazyregexp.New(`(?m)^ *(?:- (\S+@\S+)|` + reservationTrailer + `(\d+))\r?$`)

// parseCommitMessage is the inverse of [Checkout.CommitMessage]. For any other message, reservation is 0.
func parseCommitMessage(message string) (reservation uint64, versions []string) {
	if !strings.Contains(message, reservationTrailer) {
		return 0, nil
	}
	for _, m := range releaseLine.FindAllStringSubmatch(message, -1) {
		if n, err := strconv.ParseUint(m[2], 10, 64); err == nil {
			reservation = n
		} else if m[1] != "" {
			versions = append(versions, m[1])
		}
	}
	return reservation, versions
}

// parseCommand returns the command in the message of a release commit that lists some versions. With a cluster, tesd 0.3
// never wrote the command.
func parseCommand(message string, versions []string) plan.Command {
	_, rest, found := strings.Cut(message, "\n"+commandTrailer)
	command, _, _ := strings.Cut(rest, "\n")
	switch {
	case found:
		return plan.Command(command)
	case slices.ContainsFunc(versions, isPrerelease):
		return plan.UnknownPreid
	}
	return plan.BareCommand
}

// isPrerelease reports whether a text of the form "ID@VERSION" names a pre-release.
func isPrerelease(name string) bool {
	return version.ParseAny(name[strings.LastIndexByte(name, '@')+1:]).IsPrerelease()
}
