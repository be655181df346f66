// Package httpapi serves the HTTP API of a node. It turns requests into commands and reads of the cluster,
// and their results into responses. It is a part of the server, and its Go API changes freely.
// Other programs use [github.com/tesd/tesd/client].
//
//   - Ambiguous requests are rejected. Bodies are parsed strictly: unknown, repeated and differently
//     cased names, null, trailing data and invalid UTF-8 are INVALID_REQUEST, and so are unknown or repeated
//     query parameters. The response lists all validation errors, each with its path.
//   - A refused request changed nothing. Every error has an outcome, which says whether repeating the
//     request is safe, is pointless, or needs the same idempotency key.
//   - All errors have the same shape, and the code determines the status. Internal errors are detailed only in the log.
//   - A path with empty, "." or ".." segments is NOT_FOUND. No path is cleaned by a redirect.
//
// A call is one request on its way through the server. A view is an immutable state of the cluster. A grant holds the permissions
// (verbs) of an API token or of a trust, which is a trusted OIDC issuer. The feature level rises once all nodes run a newer release.
// A session is one client's watch, and a gap means that the watch cannot resume from its revision.
//
// A [Server] reaches the cluster only through [Node]. request.go shows what happens to every request, and bump.go how a
// bump is served. To add a route, write a function that parses an input and one that serves its result, and add a row to
// routes.go. The OpenAPI document and docs/reference/routes.md are generated from these functions and the row.
// docs/decisions/0038-overload.md lists everything that can refuse a request for lack of room.
package httpapi
