package registryfile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/fsm"
	"go.yaml.in/yaml/v4"
)

// Merge updates a registry file with the packages found in a checkout, and changes only what differs. The notes name
// entities, dependencies and patterns that the scan did not find. Only files that isScanned reports are removed.
func Merge(text []byte, found []fsm.Entity, isScanned func(id string, f fsm.File) bool) (updated []byte, notes []string, err error) {
	var f file
	old, report := f.registry(text)
	if err := report.Err(fsm.FindingEmpty, fsm.FindingMissingParent, fsm.FindingDependency); err != nil {
		return nil, nil, err
	}
	documents, err := parseYAML(f.text) // JSON is YAML, too
	if err != nil {
		return nil, nil, err
	}
	document := documents[0]
	if alias := aliasIn(document); alias != nil {
		return nil, nil, fmt.Errorf("line %d: an alias such as *%s may be shared, so an update cannot change it; replace it with its value", alias.Line, alias.Value)
	}
	list := document.Content[0]
	if list.Kind == yaml.MappingNode {
		list = member(list, "entities")
	}
	indented := indentsLists(document)
	m := merger{isScanned: isScanned}
	m.merge(list, old, found)
	if !m.changed {
		return text, m.notes, nil
	}
	if f.yaml == nil {
		return f.format.Encode(readable(f.appendJSON(nil, document.Content[0], nil))), m.notes, nil
	}
	updated, err = yaml.Dump(document, yaml.WithLineWidth(-1), yaml.WithCompactSeqIndent(!indented))
	return f.format.Encode(updated), m.notes, err
}

// A merger edits the nodes of a registry file for [Merge].
type merger struct {
	isScanned func(id string, f fsm.File) bool
	isPackage map[string]bool // the ids that the scan has found

	changed bool
	notes   []string
}

func (m *merger) notef(format string, args ...any) {
	m.notes = append(m.notes, fmt.Sprintf(format, args...))
}

// merge updates a list of entities. old has the same entities as the list, in the same order.
func (m *merger) merge(list *yaml.Node, old, found []fsm.Entity) {
	byID := make(map[string]int, len(old))
	for i := range old {
		byID[old[i].ID] = i
	}
	m.isPackage = make(map[string]bool, len(found))
	groups := make(map[string]*string) // the name that each group already has in the file
	for _, e := range found {
		m.isPackage[e.ID] = true
		if i, known := byID[e.ID]; known && e.Group != nil && old[i].Group != nil && *old[i].Group != "" {
			groups[*e.Group] = old[i].Group
		}
	}
	for _, e := range found {
		if e.Group != nil {
			e.Group = cmp.Or(groups[*e.Group], e.Group)
		}
		if i, known := byID[e.ID]; known {
			m.updateFields(list.Content[i], &old[i], &e)
			m.updateFiles(list.Content[i], &old[i], &e)
			m.updateDependencies(list.Content[i], &old[i], &e)
		} else {
			list.Content = append(list.Content, newNode(scannedOf(&e), 2))
			m.changed = true
		}
	}
	for _, e := range old {
		if !m.isPackage[e.ID] && slices.ContainsFunc(e.Files, func(f fsm.File) bool { return m.isScanned(e.ID, f) }) {
			m.notef("%s is no longer a package of the checkout; delete it unless you need it", e.ID)
		}
	}
}

// updateFields updates the version and the group in the node of an entity. was is what the node says, and e is what the scan found.
func (m *merger) updateFields(node *yaml.Node, was, e *fsm.Entity) {
	if was.CurrentVersion != e.CurrentVersion {
		setText(node, "currentVersion", e.CurrentVersion)
		m.changed = true
	}
	if was.Group == nil && e.Group != nil {
		setText(node, "group", *e.Group)
		m.changed = true
	} else if was.Group != nil && *was.Group != "" && e.Group == nil {
		m.notef(`%s has a group only here; set it to "" unless you added it`, e.ID)
	}
}

// updateFiles removes the files that an earlier scan has added and this one has not found, and adds the new ones.
func (m *merger) updateFiles(node *yaml.Node, was, e *fsm.Entity) {
	removed := removeFiles(node, was.Files, func(f fsm.File) bool {
		return m.isScanned(e.ID, f) && !has(e.Files, f, sameFile)
	})
	for _, f := range removed {
		m.notef("%s no longer has the pattern `%s` for %s; if you wrote it by hand, restore it with a description", e.ID, f.Pattern, f.Path)
	}
	added := addMissing(node, "files", was.Files, e.Files, sameFile,
		func(f fsm.File) any { return scannedFile{f.Path, f.Pattern, f.Required} })
	m.changed = m.changed || len(removed) > 0 || added
}

// updateDependencies adds the new dependencies, and updates the field "from" of the others. It removes none.
func (m *merger) updateDependencies(node *yaml.Node, was, e *fsm.Entity) {
	added := addMissing(node, "dependsOn", was.DependsOn, e.DependsOn,
		func(a, b fsm.Dependency) bool { return a.ID == b.ID },
		func(d fsm.Dependency) any { return d })
	m.changed = m.changed || added
	for i, d := range was.DependsOn {
		known := slices.IndexFunc(e.DependsOn, func(other fsm.Dependency) bool { return other.ID == d.ID })
		if known >= 0 && e.DependsOn[known].From != d.From {
			setText(member(node, "dependsOn").Content[i], "from", e.DependsOn[known].From)
			m.changed = true
		} else if known < 0 && m.isPackage[d.ID] {
			m.notef("%s depends on %s only here, and in no manifest; delete this unless you added it", e.ID, d.ID)
		}
	}
}

func sameFile(a, b fsm.File) bool { return a.Path == b.Path && a.Pattern == b.Pattern }

func has[T any](all []T, one T, same func(a, b T) bool) bool {
	return slices.ContainsFunc(all, func(other T) bool { return same(one, other) })
}

// removeFiles removes the stale ones among the files of an entity, and returns them.
func removeFiles(entity *yaml.Node, files []fsm.File, isStale func(fsm.File) bool) (removed []fsm.File) {
	list := member(entity, "files")
	for i, f := range slices.Backward(files) {
		if isStale(f) {
			list.Content = slices.Delete(list.Content, i, i+1)
			removed = append(removed, f)
		}
	}
	return removed
}

// addMissing adds the new elements to a list of an entity, and reports whether there were any.
func addMissing[T any](entity *yaml.Node, name string, old, found []T, same func(a, b T) bool, write func(T) any) (changed bool) {
	list := member(entity, name)
	for _, one := range found {
		if has(old, one, same) {
			continue
		}
		if list == nil {
			list = newNode([]any{}, 1)
			entity.Content = append(entity.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, list)
		} else if isNull(list) {
			*list = *newNode([]any{}, 1)
		}
		list.Content = append(list.Content, newNode(write(one), 0))
		changed = true
	}
	return changed
}

// member returns a value of an object, or nil if there is none.
func member(object *yaml.Node, name string) *yaml.Node {
	for key, value := range yamlfile.Members(object) {
		if key.Value == name {
			return value
		}
	}
	return nil
}

// setText sets a string in an object.
func setText(object *yaml.Node, name, text string) {
	if known := member(object, name); known != nil {
		known.Value = text
		known.Tag = "!!str" // it may have been empty, or a number
		return
	}
	object.Content = append(object.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, &yaml.Node{Kind: yaml.ScalarNode, Value: text})
}

// aliasIn returns the first alias in a value, or nil.
func aliasIn(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n
	}
	for _, inner := range n.Content {
		if alias := aliasIn(inner); alias != nil {
			return alias
		}
	}
	return nil
}

// newNode returns a value for a registry file. In YAML, what is deeper than depth stays on one line.
func newNode(v any, depth int) *yaml.Node {
	var document yaml.Node
	if err := yaml.Load(marshal(v), &document); err != nil {
		panic(err) // it is JSON
	}
	likeYAML(document.Content[0], depth)
	return document.Content[0]
}

// likeYAML removes the quotes of strings that need none, and the brackets down to a depth. A version keeps its quotes.
func likeYAML(n *yaml.Node, depth int) {
	if depth > 0 || n.Kind == yaml.ScalarNode {
		n.Style = 0
	}
	for i, inner := range n.Content {
		if i == 0 || n.Content[i-1].Value != "currentVersion" {
			likeYAML(inner, depth-1)
		}
	}
}

// indentsLists reports whether a list in a file begins further to the right than its name.
func indentsLists(n *yaml.Node) bool {
	for i, inner := range n.Content {
		isList := n.Kind == yaml.MappingNode && i%2 == 1 && inner.Kind == yaml.SequenceNode && inner.Style&yaml.FlowStyle == 0
		if isList && inner.Column > n.Content[i-1].Column || indentsLists(inner) {
			return true
		}
	}
	return false
}
