// Package registryfile reads, formats, compares and merges the JSON and YAML files that describe a
// registry or changes to it. Errors come with their line and column.
package registryfile

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// Read decodes a registry file and validates it as an import would. The entities are nil if the file is malformed.
func Read(text []byte) ([]fsm.Entity, Report) { return new(file).registry(text) }

// ReadPartial is like [Read] for a file that is applied to a registry, where existing entities keep their version and scheme.
func ReadPartial(text []byte) ([]fsm.Entity, Report) { return (&file{partial: true}).registry(text) }

// CheckNew completes [ReadPartial]: it checks the versions of the entities that are not stored, and so inherit nothing.
func CheckNew(text []byte, stored []client.Entity) error {
	exists := make(map[string]bool, len(stored))
	for _, e := range stored {
		exists[e.ID] = true
	}
	f := file{partial: true}
	entities, _ := f.registry(text)
	for _, e := range entities {
		if e.Formerly != nil && *e.Formerly != "" { // only the cluster knows the version of a former id
			exists[e.ID] = true
		}
	}
	bad := slices.DeleteFunc(fsm.Validate(entities).Errors, func(found fsm.Finding) bool {
		return found.Code != fsm.FindingBadVersion || exists[found.EntityID]
	})
	f.partial = false
	report := f.report(fsm.Report{Errors: bad}, entities)
	return report.Err()
}

func (f *file) registry(text []byte) (entities []fsm.Entity, r Report) {
	f.list = "entities"
	f.hasEntities = true
	r = f.decode(text, func(json []byte, faults *wire.Faults) {
		entities = wire.ReadRegistryFile(json, faults)
		if f.partial || !jsontext.Value(json).IsValid(jsontext.AllowDuplicateNames(true)) {
			return
		}
		for i := range entities {
			if entities[i].CurrentVersion == "" {
				faults.Add(fmt.Sprintf("entities[%d].currentVersion", i), "is required")
			}
		}
	})
	for i := range r.Errors {
		n := 0
		if _, err := fmt.Sscanf(r.Errors[i].path, "entities[%d]", &n); err == nil && n < len(entities) {
			r.Errors[i].EntityID = entities[n].ID
		}
	}
	if r.Errors != nil {
		return nil, r
	}
	return entities, f.report(fsm.Validate(entities), entities)
}

// ReadEntity decodes a file with one entity, and runs the checks that need no registry.
func ReadEntity(text []byte) (client.Entity, Report) {
	f := file{partial: true, hasEntities: true}
	var entity fsm.Entity
	r := f.decode(text, func(json []byte, faults *wire.Faults) {
		if put, ok := wire.ReadPut(json, faults); ok {
			entity = put.Entity
			addAll(faults, entity.Check())
		}
	})
	if r.Errors == nil {
		r = f.report(fsm.ValidateEntity(&entity), []fsm.Entity{entity})
	}
	return wire.Entity(&entity), r
}

// ReadBatch decodes a file of bumps.
func ReadBatch(text []byte) (req client.BatchRequest, err error) {
	f := file{list: "requests"}
	r := f.decode(text, func(json []byte, faults *wire.Faults) {
		if op, dryRun, ok := wire.ReadBatchFile(json, faults); ok {
			addAll(faults, (&fsm.Command{Registry: client.DefaultRegistry, Op: op}).Check())
			req.DryRun = dryRun
			for _, b := range op.(fsm.Batch).Requests {
				req.Requests = append(req.Requests, wire.BumpRequest(b))
			}
		}
	})
	return req, r.Err()
}

// inherits reports whether an entity may rely on the registry for its version, or for the scheme that reads it.
func inherits(e *fsm.Entity) bool {
	return e.CurrentVersion == "" || e.Scheme == "" && version.Plausible(e.CurrentVersion)
}

func addAll(f *wire.Faults, problems []fsm.Problem) {
	for _, p := range problems {
		f.Add(p.Path, "%s", p.Message)
	}
}

// report adds positions to the findings about entities.
func (f *file) report(report fsm.Report, entities []fsm.Entity) Report {
	index := make(map[string]int, len(entities)) // a duplicate id is reported at its last occurrence
	for i := range entities {
		index[entities[i].ID] = i
	}
	inFiles := regexp.MustCompile(`^files\[\d+\]\.\w+`)
	fields := map[string]string{
		fsm.FindingBadVersion:    "currentVersion",
		fsm.FindingNotStrict:     "currentVersion",
		fsm.FindingMissingParent: "parentVersionId",
		fsm.FindingMixedSchemes:  "group",
		fsm.FindingFormerExists:  "formerly",
		fsm.FindingCycle:         "parentVersionId",
	}
	list := func(findings []fsm.Finding) []Finding {
		all := []Finding{}
		for _, found := range findings {
			i, path := index[found.EntityID], cmp.Or(inFiles.FindString(found.Message), fields[found.Code], "id")
			if f.partial && (path == "group" || path == "currentVersion" && found.Code == fsm.FindingBadVersion && inherits(&entities[i])) {
				continue // only the cluster can check these
			}
			if path == "currentVersion" && entities[i].CurrentVersion == "" {
				found.Message = "a new entity needs a currentVersion"
			}
			if f.list != "" {
				path = fmt.Sprintf("%s[%d].%s", f.list, i, path)
			}
			all = append(all, Finding{Finding: client.Finding(found), path: path})
		}
		f.locate(all)
		return all
	}
	errs := list(report.Errors)
	return Report{len(errs) == 0, errs, list(report.Warnings), list(report.Info)}
}
