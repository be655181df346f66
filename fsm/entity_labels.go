package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// These constants limit the labels of one entity.
const (
	MaxLabels     = 32
	maxLabelKey   = 63
	maxLabelValue = 512
)

// CheckLabelKey returns an error unless the key has 1 to 63 characters of a-z 0-9 . _ - / and starts with a letter or a digit.
func CheckLabelKey(key string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789._-/"
	if key == "" || len(key) > maxLabelKey || !isAlnum(key[0]) || strings.Trim(key, allowed) != "" {
		return fmt.Errorf("key %s must have 1 to %d characters of a-z 0-9 . _ - / and start with a letter or a digit", quoteShort(key), maxLabelKey)
	}
	return nil
}

func checkLabels(c *checker, labels map[string]string) {
	if len(labels) > MaxLabels {
		c.add("labels", "has %d labels, the limit is %d", len(labels), MaxLabels)
		return
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if err := CheckLabelKey(key); err != nil {
			c.err("labels", err)
			continue
		}
		c.text("labels."+key, labels[key], maxLabelValue)
		c.require(!strings.ContainsFunc(labels[key], unicode.IsControl), "labels."+key, "contains a line break or another control character")
	}
}

// appendLabels appends canonical JSON. Keys are ASCII, so their byte order is the canonical one.
func appendLabels(dst []byte, labels map[string]string) []byte {
	dst = append(dst, '{')
	for i, key := range slices.Sorted(maps.Keys(labels)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = canonical.AppendString(append(canonical.AppendString(dst, key), ':'), labels[key])
	}
	return append(dst, '}')
}

func encodeLabels(e *codec.Encoder, labels map[string]string) {
	e.Uint(uint64(len(labels)))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		e.String(key)
		e.String(labels[key])
	}
}

// decodeLabels never returns nil, because an empty map clears the labels, whereas nil keeps them.
func decodeLabels(d *codec.Decoder) map[string]string {
	labels, last := make(map[string]string), ""
	for i := range d.Count() {
		key := d.String()
		if i > 0 && key <= last { // encode sorts them
			d.Fail()
			break
		}
		labels[key] = d.String()
		last = key
	}
	return labels
}
