// Package render formats what several commands print: changes, entities, releases and
// reservations.
package render
