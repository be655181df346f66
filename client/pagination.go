package client

import (
	"fmt"
	"iter"
)

// pages iterates over the pages of a list until it has total items, or all if total is 0. fetch reads the page after a
// cursor. contents returns a page's items and the next cursor, which is zero on the last page.
func pages[Page, Item any, Cursor comparable](
	start Cursor, total int, fetch func(after Cursor, limit int) (*Page, error), contents func(*Page) ([]Item, Cursor),
) iter.Seq2[*Page, error] {
	return func(yield func(*Page, error) bool) {
		var noCursor Cursor
		seen := map[Cursor]bool{}
		for after, got := start, 0; ; {
			page, err := fetch(after, pageLimit(total, got))
			if err != nil {
				yield(nil, err)
				return
			}
			list, next := contents(page)
			seen[after] = true
			if next != noCursor && seen[next] {
				yield(nil, fmt.Errorf("tesd: pagination did not advance: %v follows %v", next, after))
				return
			}
			got += len(list)
			if !yield(page, nil) || next == noCursor || total > 0 && got >= total {
				return
			}
			after = next
		}
	}
}

// items iterates over the items of pages.
func items[Page, Item, Cursor any](pages iter.Seq2[*Page, error], contents func(*Page) ([]Item, Cursor)) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		for page, err := range pages {
			if err != nil {
				yield(*new(Item), err)
				return
			}
			list, _ := contents(page)
			for _, item := range list {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

// pageLimit returns the size of the next page, given that the caller wants total items (0 for all) and already has got.
func pageLimit(total, got int) int {
	const pageSize = 1000 // the server's maximum
	if total > 0 {
		return min(pageSize, total-got)
	}
	return pageSize
}
