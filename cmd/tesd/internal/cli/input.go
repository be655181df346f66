package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// read reads the file at path. All commands read their files with it. The path "-" is standard input. kind says
// in errors what the file should hold.
func (a *App) read(path, kind string) (text []byte, err error) {
	text, err = a.interruptible(func() ([]byte, error) {
		if path == "-" {
			return io.ReadAll(a.Stdin)
		}
		return os.ReadFile(path) // may be a named pipe
	})
	if err == nil {
		return text, nil
	}
	if odd := CheckValue(path); odd != nil && errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; the name %w", err, odd)
	}
	return nil, fmt.Errorf("reading the %s: %w", kind, err)
}

// readFile reads a file in the same way, and decodes it.
func readFile[T any](a *App, path, kind string, decode func(text []byte) (T, error)) (v T, err error) {
	text, err := a.read(path, kind)
	if err != nil {
		return v, err
	}
	if v, err = decode(text); err != nil {
		return v, fmt.Errorf("%s: %w", path, err)
	}
	return v, nil
}

// ReadRegistry reads a registry file for an import. If source is empty, it is the name of the file.
func (a *App) ReadRegistry(path, kind, source string) (fsm.Migrate, error) {
	if source == "" {
		source = "file:" + filepath.Base(path)
		if path == "-" {
			source = "file:stdin"
		}
	}
	return readFile(a, path, kind, func(text []byte) (fsm.Migrate, error) { return DecodeRegistry(text, source) })
}

// DecodeRegistry decodes a registry file for an import, and checks it by the rules for registries.
// The receipt of the import will name source.
func DecodeRegistry(text []byte, source string) (fsm.Migrate, error) {
	entities, checked := checkRegistry(text)
	return fsm.Migrate{Source: source, Entities: entities}, checked.err()
}

// checkRegistry decodes a registry file and checks it by the rules for registries. The entities are nil if
// the file has faults of form, because then the rules cannot be checked.
func checkRegistry(text []byte) ([]fsm.Entity, validation) {
	entities, file, faults := decode(text, "entities", wire.ReadRegistryFile)
	if len(faults) > 0 {
		for i := range faults {
			n := 0
			if _, err := fmt.Sscanf(faults[i].Message, "entities[%d]", &n); err == nil && n < len(entities) {
				faults[i].EntityID = entities[n].ID
			}
		}
		return nil, validation{Errors: faults, Warnings: []finding{}, Info: []finding{}}
	}
	last := make(map[string]int, len(entities)) // of two entities with the same id, the second is the fault
	for i := range entities {
		last[entities[i].ID] = i
	}
	return entities, locate(file, fsm.Validate(entities), func(id string) string { return fmt.Sprintf("entities[%d].", last[id]) })
}

// checkSize returns an error if a registry is too large for the request that imports it.
func checkSize(registry client.MigrateRequest) error {
	body, err := json.Marshal(registry)
	if err == nil && len(body) > wire.MaxMigrateBody {
		err = fmt.Errorf("the entities take %d MiB, and an import can have %d MiB; split them into several registries", len(body)>>20, wire.MaxMigrateBody>>20)
	}
	return err
}

// decodeEntity decodes a file of one entity, and checks all that needs no registry.
func decodeEntity(text []byte) (client.Entity, validation) {
	put, file, faults := decode(text, "", func(text []byte, f *wire.Faults) fsm.Put {
		put, ok := wire.ReadPut(text, f)
		if ok {
			addAll(f, put.Entity.Check())
		}
		return put
	})
	checked := validation{Errors: faults}
	if len(faults) == 0 {
		checked = locate(file, fsm.ValidateEntity(&put.Entity), func(string) string { return "" })
	}
	return wire.Entity(&put.Entity), checked
}

// decodeBatch decodes a file of bumps.
func decodeBatch(text []byte) (client.BatchRequest, error) {
	req, _, faults := decode(text, "requests", func(text []byte, f *wire.Faults) (req client.BatchRequest) {
		op, dryRun, ok := wire.ReadBatchFile(text, f)
		if !ok {
			return req
		}
		addAll(f, (&fsm.Command{Registry: client.DefaultRegistry, Op: op}).Check())
		req.DryRun = dryRun
		for _, b := range op.(fsm.Batch).Requests {
			req.Requests = append(req.Requests, wire.BumpRequest(b))
		}
		return req
	})
	return req, validation{Errors: faults}.err()
}

func addAll(f *wire.Faults, problems []fsm.Problem) {
	for _, p := range problems {
		f.Add(p.Path, "%s", p.Message)
	}
}

// finding is a fault or remark about a file. Faults of its form have the code INVALID_REQUEST.
type finding struct {
	client.Finding
	Line   int `json:"line,omitempty"` // where it is in the file; 0 for nowhere
	Column int `json:"column,omitempty"`
}

// placed returns the finding with its place in the message.
func (f finding) placed() client.Finding {
	if f.Line > 0 {
		f.Message = fmt.Sprintf("line %d, column %d: %s", f.Line, f.Column, f.Message)
	}
	return f.Finding
}

// decode decodes a file with read. All files in JSON or YAML pass through here. list is the name that an array
// has in the paths of faults if it is the whole file.
func decode[T any](text []byte, list string, read func([]byte, *wire.Faults) T) (v T, file *wire.File, found []finding) {
	var f wire.Faults
	if file = newFile(text, list, &f); file != nil {
		v = read(file.JSON, &f)
	}
	faults := f.In(file)
	slices.SortStableFunc(faults, func(a, b wire.Fault) int { return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column)) })
	for _, fault := range faults {
		message := "the file " + fault.Message
		if fault.Path != "" {
			message = fault.Path + ": " + fault.Message
		}
		found = append(found, finding{client.Finding{Code: string(client.CodeInvalidRequest), Message: message}, fault.Line, fault.Column})
	}
	return v, file, found
}

// ReadConfig reads a configuration file. decode gets its members, and adds a fault for each that is wrong.
func (a *App) ReadConfig(path string, decodeMembers func(members map[string]jsontext.Value, f *wire.Faults)) error {
	text, err := a.read(path, "configuration")
	if err != nil {
		return err
	}
	_, _, found := decode(text, "", func(text []byte, f *wire.Faults) any {
		if members := wire.ReadObject(text, f); members != nil {
			decodeMembers(members, f)
		}
		return nil
	})
	var faults []error
	for _, f := range found {
		faults = append(faults, fmt.Errorf("%s: %s", path, f.placed().Message))
	}
	return errors.Join(faults...)
}

// validation is what was found in a file. Only errors make it invalid.
type validation struct {
	Valid    bool      `json:"valid"`
	Errors   []finding `json:"errors"`
	Warnings []finding `json:"warnings"`
	Info     []finding `json:"info"`
}

// locate finds the places of a report in the file. pathTo returns the path to the fields of an entity.
func locate(file *wire.File, report fsm.Report, pathTo func(id string) string) validation {
	inFile := regexp.MustCompile(`^files\[\d+\]\.\w+`)
	list := func(findings []fsm.Finding) []finding {
		found, paths := make([]finding, len(findings)), make([]string, len(findings))
		for i, f := range findings {
			field := cmp.Or(inFile.FindString(f.Message), "id")
			switch f.Code {
			case fsm.FindingBadVersion, fsm.FindingNotStrict:
				field = cmp.Or(inFile.FindString(f.Message), "currentVersion")
			case fsm.FindingMissingParent, fsm.FindingCycle:
				field = "parentVersionId"
			}
			found[i].Finding = client.Finding(f)
			if f.EntityID != "" {
				paths[i] = pathTo(f.EntityID) + field
			}
		}
		for i, place := range file.Places(paths) {
			found[i].Line, found[i].Column = place.Line, place.Column
		}
		return found
	}
	return validation{report.Valid(), list(report.Errors), list(report.Warnings), list(report.Info)}
}

// placed returns the findings with the places in their messages.
func (v validation) placed() client.Validation {
	list := func(findings []finding) (all []client.Finding) {
		for _, f := range findings {
			all = append(all, f.placed())
		}
		return all
	}
	return client.Validation{Valid: v.Valid, Errors: list(v.Errors), Warnings: list(v.Warnings), Info: list(v.Info)}
}

// err returns the errors as one error, or nil if there are none.
func (v validation) err() error {
	var lines []string
	for _, f := range v.Errors {
		if f.EntityID != "" {
			f.Message = f.EntityID + ": " + f.Message
		}
		if f.Code != string(client.CodeInvalidRequest) {
			f.Message = f.Code + " " + f.Message
		}
		lines = append(lines, f.placed().Message)
	}
	switch len(lines) {
	case 0:
		return nil
	case 1:
		return errors.New(lines[0])
	}
	return fmt.Errorf("%d faults\n  %s", len(lines), strings.Join(lines, "\n  "))
}
