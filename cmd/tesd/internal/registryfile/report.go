package registryfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
)

// Malformed is the code of an error in the syntax or structure of a file.
const Malformed = string(client.CodeInvalidRequest)

// Finding is an error, warning or note about a file.
type Finding struct {
	client.Finding
	Line   int `json:"line,omitempty"` // 0 if unknown
	Column int `json:"column,omitempty"`
	path   string
}

// String returns the position and the message.
func (f Finding) String() string {
	if f.Line == 0 {
		return f.Message
	}
	return fmt.Sprintf("line %d, column %d: %s", f.Line, f.Column, f.Message)
}

// Report lists the findings about a file. Only errors make it invalid.
type Report struct {
	Valid    bool      `json:"valid"`
	Errors   []Finding `json:"errors"`
	Warnings []Finding `json:"warnings"`
	Info     []Finding `json:"info"`
}

// Validation returns the report in the form of the API, with the positions in the messages.
func (r Report) Validation() client.Validation {
	list := func(findings []Finding) (all []client.Finding) {
		for _, f := range findings {
			f.Message = f.String()
			all = append(all, f.Finding)
		}
		return all
	}
	return client.Validation{Valid: r.Valid, Errors: list(r.Errors), Warnings: list(r.Warnings), Info: list(r.Info)}
}

// Err combines the errors, except those with an ignored code. It returns nil if there are none.
func (r Report) Err(ignored ...string) error {
	var lines []string
	for _, f := range r.Errors {
		if f.EntityID != "" {
			f.Message = f.EntityID + ": " + f.Message
		}
		if f.Code != Malformed {
			f.Message = f.Code + " " + f.Message
		}
		if !slices.Contains(ignored, f.Code) {
			lines = append(lines, f.String())
		}
	}
	switch len(lines) {
	case 0:
		return nil
	case 1:
		return errors.New(lines[0])
	}
	return fmt.Errorf("%d errors\n  %s", len(lines), strings.Join(lines, "\n  "))
}
