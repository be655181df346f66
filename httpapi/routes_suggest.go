package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// maxSuggestedPath is the length of the longest path that gets a suggestion. It bounds the work for callers without a token.
const maxSuggestedPath = 512

// noSuchRoute returns the error for a path that no route has. The message names the routes that the caller may have meant.
func noSuchRoute(method, path string) error {
	message := "there is no such route; "
	if meant := suggestRoutes(method, path); meant != nil {
		message += "did you mean " + phrase.AnyOf(meant) + "? "
	}
	return &failure{code: client.CodeNotFound, message: message + "/openapi.json lists the routes, and a browser gets the web page at /"}
}

// suggestRoutes returns the routes that a path misses only by its slashes, its case, its first segment or a typo.
func suggestRoutes(method, path string) []string {
	typed := segments(path)
	if len(typed) == 0 || len(path) > maxSuggestedPath {
		return nil
	}
	// A suggestion keeps the caller's registry, because the same route without it would change the default registry.
	prefix := ""
	if len(typed) > 1 && strings.HasPrefix(strings.ToLower(typed[0]), "registr") {
		lacksRegistry := typed[1] == "version" || strings.Contains(path, typed[0]+"//")
		if lacksRegistry || fsm.CheckRegistryID(typed[1]) != nil {
			return nil
		}
		prefix = "/registries/" + typed[1]
		typed = typed[2:]
	}
	switch strings.TrimPrefix(strings.ToLower(strings.Join(typed, "/")), "version/") { // these are guesses, and not typos
	case "entities":
		return append(routesLike(method, prefix, typed, strings.EqualFold), "GET "+prefix+"/version/registry")
	case "", "version":
		return []string{"GET " + prefix + "/version/registry"}
	case "health", "healthz":
		return []string{"GET /readyz", "GET /livez", "GET " + prefix + "/version/health"}
	case "watch":
		return []string{"GET " + prefix + "/version/ws", "GET " + prefix + "/version/events"}
	}
	if exact := routesLike(method, prefix, typed, strings.EqualFold); exact != nil {
		return exact
	}
	return routesLike(method, prefix, typed, isCloseTo)
}

// routesLike returns the routes below prefix whose segments, with or without the first one, resemble the typed ones.
func routesLike(method, prefix string, typed []string, resembles func(typed, name string) bool) (like []string) {
	fits := func(names []string) bool {
		compared := typed
		if slices.Contains(names, "{id...}") { // the id of an entity can have slashes
			compared = typed[:min(len(typed), len(names))]
		}
		return slices.EqualFunc(compared, names, func(segment, name string) bool {
			return strings.HasPrefix(name, "{") || resembles(segment, name)
		})
	}
	for _, r := range routes() {
		inRegistry := strings.HasPrefix(r.pattern, "/version/")
		if prefix != "" && !inRegistry {
			continue
		}
		if r.method == http.MethodDelete && method != http.MethodDelete { // that would be dangerous advice
			continue
		}
		names := segments(strings.TrimSuffix(r.pattern, "{$}"))
		inGroup := inRegistry || strings.HasPrefix(r.pattern, "/cluster/")
		if fits(names) || inGroup && fits(names[1:]) {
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
