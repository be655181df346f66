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
	byID, changed := make(map[string]int, len(old)), false
	for i := range old {
		byID[old[i].ID] = i
	}
	isPackage := make(map[string]bool, len(found))
	groups := make(map[string]*string) // the name that each group already has in the file
	for _, e := range found {
		isPackage[e.ID] = true
		if i, known := byID[e.ID]; known && e.Group != nil && old[i].Group != nil && *old[i].Group != "" {
			groups[*e.Group] = old[i].Group
		}
	}
	for i := range found {
		e := new(found[i])
		if e.Group != nil {
			e.Group = cmp.Or(groups[*e.Group], e.Group)
		}
		place, known := byID[e.ID]
		if !known {
			list.Content = append(list.Content, newNode(scannedOf(e), 2))
			changed = true
			continue
		}
		was, node := &old[place], list.Content[place]
		if was.CurrentVersion != e.CurrentVersion {
			setText(node, "currentVersion", e.CurrentVersion)
			changed = true
		}
		if was.Group == nil && e.Group != nil {
			setText(node, "group", *e.Group)
			changed = true
		} else if was.Group != nil && *was.Group != "" && e.Group == nil {
			notes = append(notes, e.ID+` has a group only here; set it to "" unless you added it`)
		}
		removed := removeFiles(node, was.Files, func(f fsm.File) bool {
			return isScanned(e.ID, f) && !has(e.Files, f, sameFile)
		})
		for _, f := range removed {
			notes = append(notes, fmt.Sprintf("%s no longer has the pattern `%s` for %s; if you wrote it by hand, restore it with a description",
				e.ID, f.Pattern, f.Path))
		}
		files := addMissing(node, "files", was.Files, e.Files, sameFile,
			func(f fsm.File) any { return scannedFile{f.Path, f.Pattern, f.Required} })
		needs := addMissing(node, "dependsOn", was.DependsOn, e.DependsOn,
			func(a, b fsm.Dependency) bool { return a.ID == b.ID },
			func(d fsm.Dependency) any { return d })
		for i, d := range was.DependsOn {
			known := slices.IndexFunc(e.DependsOn, func(other fsm.Dependency) bool { return other.ID == d.ID })
			if known >= 0 && e.DependsOn[known].From != d.From {
				setText(member(node, "dependsOn").Content[i], "from", e.DependsOn[known].From)
				needs = true
			} else if known < 0 && isPackage[d.ID] {
				notes = append(notes, fmt.Sprintf("%s depends on %s only here, and in no manifest; delete this unless you added it", e.ID, d.ID))
			}
		}
		changed = changed || len(removed) > 0 || files || needs
	}
	for i := range old {
		if !isPackage[old[i].ID] && slices.ContainsFunc(old[i].Files, func(f fsm.File) bool { return isScanned(old[i].ID, f) }) {
			notes = append(notes, old[i].ID+" is no longer a package of the checkout; delete it unless you need it")
		}
	}
	if !changed {
		return text, notes, nil
	}
	if f.yaml == nil {
		return f.format.Encode(readable(f.appendJSON(nil, document.Content[0], nil))), notes, nil
	}
	updated, err = yaml.Dump(document, yaml.WithLineWidth(-1), yaml.WithCompactSeqIndent(!indented))
	return f.format.Encode(updated), notes, err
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
