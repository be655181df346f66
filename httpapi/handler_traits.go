package httpapi

// traits is the set of ways in which the server treats a route differently from an ordinary one.
type traits uint8

const (
	// A local route describes this node alone. The node serves it without a leader, and while it shuts down.
	local traits = 1 << iota

	// A route with its ownQuota limits its connections itself, so it does not count toward the limit on concurrent requests.
	ownQuota

	// dryRunForReaders admits callers that may only read. The handler checks their permission again unless the request is a dry run.
	// Every route that requires the bump permission is treated this way too.
	dryRunForReaders

	// anyValidToken admits authenticated callers even if they have no permission in the registry.
	anyValidToken

	// revealsRegistry marks an open route whose response shows that the registry exists. For any registry other than the default one,
	// the caller therefore needs the read permission.
	revealsRegistry

	// failsAsBump reports an unexpected error as BUMP_FAILED instead of INTERNAL.
	failsAsBump

	// streamsErrors sends some errors as server-sent events, so that a browser reconnects; see call.errorStream.
	streamsErrors

	// provesRollbacks looks at a signed position in the log even if the caller is refused; see call.checkSignedPosition.
	provesRollbacks
)

func (t traits) has(trait traits) bool { return t&trait != 0 }

// with returns the handler with additional traits.
func (h handler) with(t traits) handler {
	h.traits |= t
	return h
}
