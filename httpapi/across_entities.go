package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// A rank says how well an entity matches the text of a search. The lowest is the best.
type rank int64

const (
	noMatch         rank = iota
	rankWholeName        // the text is the id, its last part or the name: "ui" for @harbor/ui
	rankStartOfWord      // a word in the id or the name starts with the text: "ui" for @harbor/ui/charts
	rankPartOfName       // the id or the name contains the text
	rankDescription      // only the description, a label or a former id does

	// rankWords is added to the rank of the best word if a text of several words does not match as
	// a whole. A rank is part of a cursor, so nodes of different releases must agree on it.
	rankWords = rankDescription
)

// A matchKey orders the results of a search.
type matchKey struct {
	rank                 rank
	registryID, entityID string
}

func (k matchKey) compare(other matchKey) int {
	return cmp.Or(cmp.Compare(k.rank, other.rank), strings.Compare(k.registryID, other.registryID), strings.Compare(k.entityID, other.entityID))
}

type entitySearch struct {
	text  string   // in lower case
	words []string // of the text as it was given
	after matchKey
	limit int
}

// searchPage is the default size of a page of a search.
const searchPage = 100

// maxSearchTerms bounds the cost of a search. A text with more terms matches only as a whole.
const maxSearchTerms = 8

func parseEntitySearch(in *input) (p entitySearch) {
	text, _ := in.param("q", "string", "Only entities that match each of up to 8 terms. "+
		"A word must occur in the id, name, description, a former id or a label, in any case, though some words may be in the id of the registry instead. "+
		"KEY=VALUE is a whole label, or else a word outside the labels. NAME@VERSION is a word with a whole version of the entity, even a reserved, abandoned or withdrawn one.")
	p.text, p.words = strings.ToLower(text), strings.Fields(text)
	if after := in.cursor(3); after != nil {
		p.after = matchKey{rank: rank(in.cursorNumber(after[0])), registryID: after[1], entityID: after[2]}
	}
	p.limit = cmp.Or(in.pageSize("limit", "The page size. Default: 100."), searchPage)
	return p
}

// match ranks an entity, and returns the version that the search names, if any. The page filters
// its lists by the same rules; see web/data/search.js.
func (p *entitySearch) match(r fsm.Registry, e *fsm.Entity) (best rank, version *fsm.VersionInfo) {
	if len(p.words) != 1 && !strings.Contains(p.text, "=") {
		if whole := rankOf(r, e, p.text); whole != noMatch {
			return whole, nil
		}
	}
	for terms, words := 1, p.words; len(words) > 0; terms++ {
		found, length, named := matchTerm(r, e, words)
		if terms > maxSearchTerms || found == noMatch && !strings.Contains(strings.ToLower(r.ID()), strings.ToLower(words[0])) {
			return noMatch, nil
		}
		if found != noMatch {
			best = min(cmp.Or(best, found), found)
		}
		words, version = words[length:], cmp.Or(named, version)
	}
	if best != noMatch && len(p.words) > 1 {
		best += rankWords
	}
	return best, version
}

// matchTerm ranks an entity by the first term of a search, and says how many words that has.
func matchTerm(r fsm.Registry, e *fsm.Entity, words []string) (_ rank, length int, version *fsm.VersionInfo) {
	if key, _, ok := strings.Cut(words[0], "="); ok && key != "" {
		value, has := e.Labels[key]
		label := strings.Fields(key + "=" + strings.TrimSpace(value))
		if has && slices.Equal(label, words[:min(len(label), len(words))]) {
			return rankDescription, len(label), nil
		}
		// The term may still occur in a text, but a part of a label does not count.
		e = &fsm.Entity{ID: e.ID, DisplayName: e.DisplayName, Description: e.Description}
	}
	if name, wanted, ok := wire.SplitRelease(words[0]); ok && wanted != "" {
		if found := rankOf(r, e, strings.ToLower(name)); found != noMatch {
			for v := range r.Versions(fsm.VersionFilter{EntityID: e.ID, Version: wanted}) {
				if strings.TrimPrefix(v.Version, "v") == strings.TrimPrefix(wanted, "v") {
					return found, 1, &v
				}
			}
		}
	}
	return rankOf(r, e, strings.ToLower(words[0])), 1, nil
}

// rankOf says how well an entity matches a text in lower case.
func rankOf(r fsm.Registry, e *fsm.Entity, text string) rank {
	id, name := strings.ToLower(e.ID), strings.ToLower(e.DisplayName)
	lastPart := id[strings.LastIndexAny(id, "/:")+1:]
	switch {
	case text == id || text == lastPart || text == name:
		return rankWholeName
	case startsWord(id, text) || startsWord(name, text):
		return rankStartOfWord
	case strings.Contains(id, text) || strings.Contains(name, text):
		return rankPartOfName
	case mentions(r, e, text):
		return rankDescription
	}
	return noMatch
}

// startsWord reports whether text occurs at the start of name, or after a character that is neither a letter nor a digit.
func startsWord(name, text string) bool {
	inWord := false
	for i, r := range name {
		if !inWord && strings.HasPrefix(name[i:], text) {
			return true
		}
		inWord = unicode.IsLetter(r) || unicode.IsDigit(r)
	}
	return false
}

func (c *call) allEntities(registries []fsm.Registry, p entitySearch) (*response, error) {
	type match struct {
		key    matchKey
		entity client.EntityMatch
	}
	// Within a rank, the loop visits the entities in result order. Each rank therefore needs to keep only one page, plus one
	// match to show that another page follows.
	var byRank [rankWords + rankDescription + 1][]match
	for _, r := range registries {
		if err := c.r.Context().Err(); err != nil {
			return nil, fmt.Errorf("searching the entities: %w", err)
		}
		for e := range r.Entities("") {
			found, version := p.match(r, &e)
			key := matchKey{rank: found, registryID: r.ID(), entityID: e.ID}
			if key.rank == noMatch || len(byRank[key.rank]) > p.limit || key.compare(p.after) <= 0 {
				continue
			}
			m := client.EntityMatch{
				RegistryID: r.ID(), ID: e.ID, DisplayName: e.DisplayName, Type: string(e.Type), CurrentVersion: e.CurrentVersion,
				Description: e.Description,
			}
			if version != nil {
				m.Version, m.State = version.Version, version.State.String()
			}
			byRank[key.rank] = append(byRank[key.rank], match{key, m})
		}
	}
	var resp client.AllEntitiesResponse
	matches := slices.Concat(byRank[:]...)
	if len(matches) > p.limit {
		matches = matches[:p.limit]
		last := matches[p.limit-1].key
		resp.Next = fmt.Sprintf("%d,%s,%s", last.rank, last.registryID, last.entityID)
	}
	for _, m := range matches {
		resp.Entities = append(resp.Entities, m.entity)
	}
	return jsonResponse(resp)
}
