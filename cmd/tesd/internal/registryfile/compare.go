package registryfile

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
)

// Difference is the difference between a file and the cluster. The lists are sorted by id.
type Difference struct {
	RegistryID    string          `json:"registryId"`
	Revision      uint64          `json:"revision"`
	Same          bool            `json:"same"`
	OnlyInFile    []client.Entity `json:"onlyInFile"`
	OnlyInCluster []client.Entity `json:"onlyInCluster"`
	Changed       []ChangedEntity `json:"changed"`

	// Omitted lists, for each field that was not compared, the entities that have it only in the
	// cluster.
	Omitted map[string][]string `json:"-"`
}

// ChangedEntity is an entity that both sides have, with different fields.
type ChangedEntity struct {
	ID     string         `json:"id"`
	Fields []ChangedField `json:"fields"`
}

// ChangedField is a field that differs, with its JSON path. A value that is absent or empty is null.
type ChangedField struct {
	Field   string `json:"field"`
	File    any    `json:"file"`
	Cluster any    `json:"cluster"`
}

// Compare compares two lists of entities with unique ids. The caller sets the RegistryID and the
// Revision of the result.
func Compare(file, cluster []client.Entity) Difference {
	d := Difference{OnlyInFile: []client.Entity{}, OnlyInCluster: []client.Entity{}, Changed: []ChangedEntity{}}
	d.Omitted = make(map[string][]string)
	type sides struct{ file, cluster *client.Entity }
	all := make(map[string]sides)
	for i, e := range file {
		all[e.ID] = sides{file: &file[i]}
	}
	for i, e := range cluster {
		all[e.ID] = sides{all[e.ID].file, &cluster[i]}
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		switch e := all[id]; {
		case e.cluster == nil:
			d.OnlyInFile = append(d.OnlyInFile, *e.file)
		case e.file == nil:
			d.OnlyInCluster = append(d.OnlyInCluster, *e.cluster)
		default:
			for _, field := range omittedFields(e.file, e.cluster) {
				d.Omitted[field] = append(d.Omitted[field], id)
			}
			if fields := changedFields("", reflect.ValueOf(inherit(*e.file, e.cluster)), reflect.ValueOf(*e.cluster)); len(fields) > 0 {
				d.Changed = append(d.Changed, ChangedEntity{id, fields})
			}
		}
	}
	d.Same = len(d.OnlyInFile)+len(d.OnlyInCluster)+len(d.Changed) == 0
	return d
}

// inherit fills in the fields that an entity keeps when a file omits them.
func inherit(e client.Entity, stored *client.Entity) client.Entity {
	e.CurrentVersion, e.Group = cmp.Or(e.CurrentVersion, stored.CurrentVersion), cmp.Or(e.Group, stored.Group)
	e.Formerly = cmp.Or(e.Formerly, stored.Formerly)
	if e.Labels == nil {
		e.Labels = stored.Labels
	}
	if e.Scheme == "" || e.Scheme == "semver" && stored.Scheme == "" {
		e.Scheme = stored.Scheme
	}
	return e
}

// omittedFields returns the settings that an entity has in the cluster, but not in a file. A file may leave them out to keep them,
// but an export also leaves them out if they were empty.
func omittedFields(e, stored *client.Entity) (fields []string) {
	if e.Group == nil && stored.Group != nil {
		fields = append(fields, "group")
	}
	if e.Scheme == "" && stored.Scheme != "" {
		fields = append(fields, "scheme")
	}
	if e.Labels == nil && len(stored.Labels) > 0 {
		fields = append(fields, "labels")
	}
	return fields
}

// changedFields compares two values of the same type; at is their JSON path. It uses reflection,
// so that it compares fields that are added later, too.
func changedFields(at string, file, cluster reflect.Value) []ChangedField {
	var changed []ChangedField
	switch file.Kind() {
	case reflect.Struct:
		for i := range file.NumField() {
			name, _, _ := strings.Cut(file.Type().Field(i).Tag.Get("json"), ",")
			if at != "" {
				name = at + "." + name
			}
			changed = append(changed, changedFields(name, file.Field(i), cluster.Field(i))...)
		}
	case reflect.Pointer:
		zero := reflect.Zero(file.Type().Elem())
		return changedFields(at, cmp.Or(file.Elem(), zero), cmp.Or(cluster.Elem(), zero))
	case reflect.Map:
		return changedLabels(at, file.Interface().(map[string]string), cluster.Interface().(map[string]string))
	case reflect.Slice:
		for i := range max(file.Len(), cluster.Len()) {
			changed = append(changed, changedFields(fmt.Sprintf("%s[%d]", at, i), element(file, i), element(cluster, i))...)
		}
	default:
		if !file.Equal(cluster) {
			changed = append(changed, ChangedField{at, fieldValue(file), fieldValue(cluster)})
		}
	}
	return changed
}

// changedLabels is changedFields for labels, where an empty value differs from an absent one.
func changedLabels(at string, file, cluster map[string]string) (changed []ChangedField) {
	valueIn := func(labels map[string]string, key string) any {
		if value, ok := labels[key]; ok {
			return value
		}
		return nil
	}
	all := make(map[string]string)
	maps.Copy(all, file)
	maps.Copy(all, cluster)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if field := (ChangedField{at + "." + key, valueIn(file, key), valueIn(cluster, key)}); field.File != field.Cluster {
			changed = append(changed, field)
		}
	}
	return changed
}

// element returns an element of a list, or a zero value if the list is shorter.
func element(list reflect.Value, i int) reflect.Value {
	if i < list.Len() {
		return list.Index(i)
	}
	return reflect.Zero(list.Type().Elem())
}

func fieldValue(v reflect.Value) any {
	if v.Kind() == reflect.String && v.Len() == 0 {
		return nil
	}
	return v.Interface()
}
