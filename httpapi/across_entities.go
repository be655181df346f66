package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A rank says how well an entity matches the text of a search. The lowest is the best.
type rank int64

const (
	noMatch         rank = iota
	rankWholeName        // the text is the id, its last part or the name: "ui" for @harbor/ui
	rankStartOfWord      // a word in the id or the name starts with the text: "ui" for @harbor/ui/charts
	rankPartOfName       // the id or the name contains the text
	rankDescription      // only the description, a label or a former id does

	// rankWords is added to the rank of the best word if only the separate words of the text match.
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
	words []string // of text
	after matchKey
	limit int
}

// searchPage is the default size of a page of a search.
const searchPage = 100

// maxSearchWords bounds the cost of a search. A text with more words matches only as a whole.
const maxSearchWords = 8

func parseEntitySearch(in *input) (p entitySearch) {
	text, _ := in.param("q", "string", "Only entities that have this text in their id, name or description, in a former id, or in a label as KEY=VALUE. Case is ignored. "+
		"They are followed by those that have each of its words, up to 8. Some words may be in the id of the registry instead.")
	p.text = strings.ToLower(text)
	p.words = strings.Fields(p.text)
	if after := in.cursor(3); after != nil {
		p.after = matchKey{rank: rank(in.cursorNumber(after[0])), registryID: after[1], entityID: after[2]}
	}
	p.limit = cmp.Or(in.pageSize("limit", "The page size. Default: 100."), searchPage)
	return p
}

func (p *entitySearch) rank(r fsm.Registry, e *fsm.Entity) rank {
	if whole := rankOf(r, e, p.text); whole != noMatch || len(p.words) < 2 || len(p.words) > maxSearchWords {
		return whole
	}
	best := noMatch
	for _, word := range p.words {
		found := rankOf(r, e, word)
		switch {
		case found != noMatch:
			best = min(cmp.Or(best, found), found)
		case !strings.Contains(strings.ToLower(r.ID()), word):
			return noMatch
		}
	}
	if best == noMatch {
		return noMatch
	}
	return rankWords + best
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
			key := matchKey{rank: p.rank(r, &e), registryID: r.ID(), entityID: e.ID}
			if key.rank == noMatch || len(byRank[key.rank]) > p.limit || key.compare(p.after) <= 0 {
				continue
			}
			byRank[key.rank] = append(byRank[key.rank], match{key, client.EntityMatch{
				RegistryID: r.ID(), ID: e.ID, DisplayName: e.DisplayName, Type: string(e.Type), CurrentVersion: e.CurrentVersion,
				Description: e.Description,
			}})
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
