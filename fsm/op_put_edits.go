package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/fsm/internal/canonical"
)

// This file lets the transaction of a put or an apply say what it has changed in existing entities.
// No view could find that out later: the state has only the latest definitions, and the stored
// request has only their hash. It gets a list, in which a missing value was not set:
//
//	"edits":[
//		{"entityId":"api","field":"type","new":"cli-tool","old":"component"},
//		{"entityId":"api","field":"labels.tier","new":"1"},
//		{"entityId":"api","field":"labels.hook","oldOmitted":true}]
//
// The last edit has removed a label. Its value may be a secret that somebody is cleaning up, and
// the history cannot be changed, so "oldOmitted" stands in for any old value that is free text.
//
// The request that an idempotency key stands for does not include that list.

// maxEditBytes limits the list, so that the history never stores a whole registry. If an edit does
// not fit, the list ends before it, and the request has "moreEdits".
const maxEditBytes = 256 << 10

// recordEdits adds the edits to the transaction. Call it once, after the transaction has its changes
// and before their slots are set. next has the new slots by id.
func (d *draft) recordEdits(next map[string]*slot) {
	if !d.m.has(editsAreRecorded) {
		return
	}
	var revised []redefinition
	for _, change := range d.t.Changes {
		e := next[change.EntityID]
		if old := d.r.replacedBy(e); old != nil {
			revised = append(revised, redefinition{old.def, e.def})
		}
	}
	if revised == nil {
		return
	}
	encode := encodeEdits
	if !d.m.has(editsKeepNoText) {
		encode = encodeEditsWithText
	}
	list, hasMore := encode(revised)
	fields := fieldsOf(d.t)
	fields["edits"] = list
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

// A redefinition is an entity before and after a put or an apply.
type redefinition struct{ old, next *Entity }

// An edit is the change of one field. had and has tell an empty value from one that is not set.
type edit struct {
	field     string
	old, next string
	had, has  bool
}

// encodeEdits returns the JSON array of as many edits as fit, and whether there are more.
func encodeEdits(revised []redefinition) (list []byte, hasMore bool) {
	list = []byte("[")
	for _, r := range revised {
		for _, e := range r.edits() {
			end := len(list)
			list = e.appendTo(list, r.next.ID, hasFixedForm(e.field))
			if len(list)+len("]") > maxEditBytes {
				return append(list[:end], ']'), true
			}
		}
	}
	return append(list, ']'), false
}

// appendTo appends the edit to a JSON array that is not closed yet.
func (e edit) appendTo(list []byte, entityID string, keepsOld bool) []byte {
	if len(list) > len("[") {
		list = append(list, ',')
	}
	o := canonical.Open(list)
	o.String("entityId", entityID)
	o.String("field", e.field)
	if e.has {
		o.String("new", e.next)
	}
	if e.had && keepsOld {
		o.String("old", e.old)
	}
	o.Flag("oldOmitted", e.had && !keepsOld)
	return o.Close()
}

// hasFixedForm reports whether a field can only have an id or one of a few words as its value, so
// that the history may keep an old one. Every other field counts as free text.
func hasFixedForm(field string) bool {
	if strings.HasPrefix(field, "files[") {
		return strings.HasSuffix(field, "].from") || strings.HasSuffix(field, "].required")
	}
	fixed := []string{"displayInUi", "formerly", "parentVersionId", "scheme", "type", "updateStrategy"}
	return slices.Contains(fixed, field) || strings.HasPrefix(field, "dependsOn.")
}

// edits returns the fields that differ, with those of files last. Reordering a list changes
// no field. A file is named by its new index, as in "files[1].pattern". A removed one has a single
// edit, such as "files[2]", with the index that it had.
func (r redefinition) edits() []edit {
	edits := editsBetween(r.old.flatten(), r.next.flatten())
	origins, isKept := matchFiles(r.old.Files, r.next.Files)
	for i, file := range r.next.Files {
		edits = append(edits, editsBetween(origins[i].flatten(i), file.flatten(i))...)
	}
	for i := range r.old.Files {
		if !isKept[i] {
			edits = append(edits, edit{field: fmt.Sprintf("files[%d]", i), had: true})
		}
	}
	return edits
}

// matchFiles returns for each new file the old one that it continues, or nil, and for each old file
// whether it is continued. Files have no ids, and comparing only by index would turn one insertion
// into edits of all later files. So it pairs equal files, then equal paths, then equal indexes.
func matchFiles(old, next []File) (origins []*File, isKept []bool) {
	origins, isKept = make([]*File, len(next)), make([]bool, len(old))
	for _, key := range []func(index int, f File) any{
		func(_ int, f File) any { return f },
		func(_ int, f File) any { return f.Path },
		func(index int, _ File) any { return index },
	} {
		waiting := make(map[any][]int) // the indexes of the old files without a match
		for i, f := range old {
			if !isKept[i] {
				waiting[key(i, f)] = append(waiting[key(i, f)], i)
			}
		}
		for i, f := range next {
			if matches := waiting[key(i, f)]; origins[i] == nil && len(matches) > 0 {
				origins[i], isKept[matches[0]] = &old[matches[0]], true
				waiting[key(i, f)] = matches[1:]
			}
		}
	}
	return origins, isKept
}

// editsBetween returns the fields in which two flattened values differ, sorted by name.
func editsBetween(before, after map[string]string) (edits []edit) {
	all := make(map[string]string)
	maps.Copy(all, before)
	maps.Copy(all, after)
	for _, field := range slices.Sorted(maps.Keys(all)) {
		e := edit{field: field}
		e.old, e.had = before[field]
		e.next, e.has = after[field]
		if e.had != e.has || e.old != e.next {
			edits = append(edits, e)
		}
	}
	return edits
}

// flatten returns the fields of a definition that are set, apart from its id and its files. Each
// label and dependency is a field of its own.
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
	return fields
}

// flatten returns the fields that are set in the file at an index. A nil file has none.
func (f *File) flatten(index int) map[string]string {
	if f == nil {
		return nil
	}
	at := fmt.Sprintf("files[%d].", index)
	fields := map[string]string{
		at + "defaultVersion": f.DefaultVersion, at + "description": f.Description, at + "from": f.From,
		at + "path": f.Path, at + "pattern": f.Pattern, at + "replacement": f.Replacement,
	}
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	if f.Required {
		fields[at+"required"] = "true"
	}
	return fields
}
