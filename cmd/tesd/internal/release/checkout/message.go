package checkout

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

const (
	releaseSubject     = "chore(release): "
	reservationTrailer = "Tesd-Reservation: "
	commandTrailer     = "Tesd-Command: " // left out for a final release without arguments
)

// maxSubject is the length in bytes above which the subject of a release commit counts the packages instead of naming them.
const maxSubject = 72

// CommitMessage returns the message of the release commit. Its list and its trailers are the trace that later runs read.
// The list comes directly after the subject, because that tells the commit from a squash merge that contains it.
func (c *Checkout) CommitMessage(p *plan.Plan, reservation uint64) string {
	list := "- " + strings.Join(p.Names(), "\n- ")
	trailers := reservationTrailer + strconv.FormatUint(reservation, 10)
	if command := p.Bases.Command; command != plan.BareCommand || slices.ContainsFunc(p.Names(), isPrerelease) {
		trailers += "\n" + commandTrailer + string(command)
	}
	return c.CommitSubject(p) + "\n\n" + list + "\n\n" + AddTrailers(c.CommitBody(p), trailers) + "\n"
}

// CommitBody returns what follows the subject in the setting "commit-message". It is usually empty.
func (c *Checkout) CommitBody(p *plan.Plan) string {
	_, template, _ := strings.Cut(c.Config.CommitMessage, "\n")
	return fillMessage(template, p, strings.Join(p.Names(), ", "))
}

// endsInTrailers matches a body whose last paragraph has only lines such as "Signed-off-by: NAME".
var endsInTrailers = lazyregexp.New(`(\A|\n\n)([\w-]+: .*\n)*[\w-]+: .*\z`)

// AddTrailers appends trailers to the body of a commit message. If the body ends in trailers, the new ones join them,
// because git looks for trailers only in the last paragraph.
func AddTrailers(body, trailers string) string {
	switch {
	case body == "":
		return trailers
	case endsInTrailers.MatchString(body):
		return body + "\n" + trailers
	}
	return body + "\n\n" + trailers
}

// fillMessage replaces the placeholders in a part of the setting "commit-message".
func fillMessage(template string, p *plan.Plan, versions string) string {
	values := strings.NewReplacer("{versions}", versions, "{version}", cmp.Or(p.CommonVersion(), versions), "\r", "")
	return strings.TrimSpace(values.Replace(template))
}

// CommitSubject returns the subject of the release commit, according to the setting "commit-message".
func (c *Checkout) CommitSubject(p *plan.Plan) string {
	template, _, _ := strings.Cut(c.Config.CommitMessage, "\n")
	names := p.Names()
	subject := func(versions string) string {
		return fillMessage(cmp.Or(template, releaseSubject+"{versions}"), p, versions)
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

// releaseMessage matches a subject that is followed by the list of versions, and later by the trailer. Its group is the
// text between the two. In a squash merge, that text has the list of the release commit.
var releaseMessage = lazyregexp.New(`\A.*\n\n(?:- \S+@\S+\n)+\n((?s:.*?\n)??)` + reservationTrailer)

// isOnlyRelease reports whether a message with the trailer is that of a release commit. Otherwise it is a squash merge
// that contains one.
func isOnlyRelease(message string) bool {
	if strings.HasPrefix(message, releaseSubject) {
		return true
	}
	match := releaseMessage.FindStringSubmatch(message)
	return match != nil && !releaseLine.MatchString(match[1])
}

// A squash merge may indent the lines, and join several messages.
var releaseLine = lazyregexp.New(`(?m)^ *(?:- (\S+@\S+)|` + reservationTrailer + `(\d+))\r?$`)

// parseCommitMessage reads the lines "- ui@1.2.0" and "Tesd-Reservation: 42" in a message from
// [Checkout.CommitMessage]. For any other message, reservation is 0.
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
	_, text, _ := wire.SplitRelease(name)
	return version.ParseAny(text).IsPrerelease()
}
