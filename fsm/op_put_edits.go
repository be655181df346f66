package fsm

import (
	"maps"
	"slices"
	"strconv"

	"github.com/tesd/tesd/fsm/internal/canonical"
)

// This file lets the transaction of a put or an apply say what it has changed in existing entities.
// No view could find that out later: the state has only the latest definitions, and the request of
// an apply has only a hash. The stored request gets a list, in which a missing value was not set:
//
//	"edits":[{"entityId":"api","field":"labels.owner","new":"web","old":"core"}]
//
// The request that an idempotency key stands for does not include that list.

// maxEditBytes ends the list after an entity, so that the history never stores a whole registry.
// The request then has "moreEdits".
const maxEditBytes = 256 << 10

// recordEdits adds the edits to the transaction. Call it once, after the transaction has its changes
// and before their slots are set. next has the new slots by id.
func (d *draft) recordEdits(next map[string]*slot) {
	if !d.m.has(editsAreRecorded) {
		return
	}
	var edits [][]byte
	size := 0
	editsAny, hasMore := false, false // an edit that only reorders a list has no entry
	for _, change := range d.t.Changes {
		e := next[change.EntityID]
		old := d.r.replacedBy(e)
		if old == nil {
			continue
		}
		editsAny = true
		hasMore = size > maxEditBytes
		if hasMore {
			break
		}
		for _, edit := range editsBetween(old.def, e.def) {
			edits = append(edits, edit)
			size += len(edit)
		}
	}
	if !editsAny {
		return
	}
	fields := fieldsOf(d.t)
	fields["edits"] = canonical.AppendArray(nil, len(edits), func(dst []byte, i int) []byte {
		return append(dst, edits[i]...)
	})
	if hasMore {
		fields["moreEdits"] = []byte("true")
	}
	o := canonical.Open(nil)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		o.Name(name)
		o.Dst = append(o.Dst, fields[name]...)
	}
	d.t.Request = o.Close()
}

// replacedBy returns the existing entity that a new slot edits or renames, or nil.
func (r *registry) replacedBy(next *slot) *slot {
	if next.gone {
		return nil
	}
	if predecessor := r.predecessor(next.def); predecessor != nil {
		return r.live(predecessor.def.ID)
	}
	return r.live(next.def.ID)
}

// editsBetween returns the JSON of each field in which two definitions differ, sorted by name.
func editsBetween(old, next *Entity) (edits [][]byte) {
	before, after := old.flatten(), next.flatten()
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, field := range slices.Sorted(maps.Keys(all)) {
		oldValue, had := before[field]
		newValue, has := after[field]
		if had == has && oldValue == newValue {
			continue
		}
		o := canonical.Open(nil)
		o.String("entityId", next.ID)
		o.String("field", field)
		if has {
			o.String("new", newValue)
		}
		if had {
			o.String("old", oldValue)
		}
		edits = append(edits, o.Close())
	}
	return edits
}

// flatten returns the fields of a definition that are set, apart from its id. Each label, dependency
// and file is a field of its own.
func (e *Entity) flatten() map[string]string {
	fields := map[string]string{
		"apiEndpointPrefix": e.APIEndpointPrefix, "cliCommandName": e.CLICommandName,
		"description": e.Description, "displayInUi": strconv.FormatBool(e.DisplayInUI),
		"displayName": e.DisplayName, "formerly": e.former(), "group": e.group(),
		"parentVersionId": e.ParentVersionID, "scheme": e.Scheme, "type": string(e.Type),
		"updateStrategy": string(e.UpdateStrategy),
	}
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	for _, key := range slices.Sorted(maps.Keys(e.Labels)) {
		fields["labels."+key] = e.Labels[key]
	}
	for _, dependency := range e.DependsOn {
		fields["dependsOn."+dependency.ID] = dependency.From
	}
	for _, file := range e.Files {
		fields["files."+file.Path] += string(file.appendJSON(nil)) // a path can have several patterns
	}
	return fields
}
