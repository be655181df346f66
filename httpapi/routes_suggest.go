package httpapi

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// maxSuggestedPath is the length of the longest path that gets a suggestion. It bounds the work for callers without a token.
const maxSuggestedPath = 512

// noSuchRoute returns the error for a path that no route has. The message names the routes that the caller may have meant.
func noSuchRoute(path string) error {
	message := "there is no such route; "
	if meant := suggestRoutes(path); meant != nil {
		message += "did you mean " + phrase.AnyOf(meant) + "? "
	}
	return &failure{code: client.CodeNotFound, message: message + "/openapi.json lists the routes, and a browser gets the web page at /"}
}

// suggestRoutes returns the routes that a path misses only by its slashes, its case, its first segment or a typo.
func suggestRoutes(path string) []string {
	typed := segments(path)
	lacksRegistry := strings.Contains(path, "/registries//") // the next segment would be mistaken for the registry
	if len(typed) == 0 || len(path) > maxSuggestedPath || lacksRegistry {
		return nil
	}
	// A suggestion keeps the caller's registry, because the same route without it would change the default registry.
	prefix := ""
	if len(typed) > 2 && isCloseTo(typed[0], "registries") && fsm.CheckRegistryID(typed[1]) == nil {
		prefix = "/registries/" + typed[1]
		typed = typed[2:]
	}
	meant := routesLike(prefix, typed, strings.EqualFold)
	if meant == nil {
		meant = routesLike(prefix, typed, isCloseTo)
	}
	if len(typed) == 1 && slices.Contains(meant, "GET /version/health") { // other servers answer probes at /health or /healthz
		meant = append([]string{"GET /readyz", "GET /livez"}, meant...)
	}
	return meant
}

// routesLike returns the routes below prefix whose segments, with or without the first one, resemble the typed ones.
func routesLike(prefix string, typed []string, resembles func(typed, name string) bool) (like []string) {
	fits := func(typed, name string) bool { return strings.HasPrefix(name, "{") || resembles(typed, name) }
	for _, r := range routes() {
		names := segments(strings.TrimSuffix(r.pattern, "{$}"))
		inRegistry := strings.HasPrefix(r.pattern, "/version/")
		if prefix != "" && !inRegistry {
			continue
		}
		inGroup := inRegistry || strings.HasPrefix(r.pattern, "/cluster/")
		if slices.EqualFunc(typed, names, fits) || inGroup && slices.EqualFunc(typed, names[1:], fits) {
			like = append(like, r.method+" "+prefix+strings.ReplaceAll(r.pattern, "...", ""))
		}
	}
	return like
}

// segments returns the segments of a path that are not empty.
func segments(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

// isCloseTo reports whether typed is name, apart from its case and a typo.
func isCloseTo(typed, name string) bool { return phrase.Misspelling(typed, []string{name}) != "" }
