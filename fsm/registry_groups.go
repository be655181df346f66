package fsm

import "slices"

// group returns the name of the entity's group, or "".
func (e *Entity) group() string {
	if e.Group == nil {
		return ""
	}
	return *e.Group
}

// members returns s, followed by the other members of its group in order.
func (r *registry) members(s *slot) []*slot {
	members := []*slot{s}
	if s.def.Group != nil {
		for id := range childrenOf(r.groups, *s.def.Group) {
			if id != s.def.ID {
				members = append(members, r.live(id))
			}
		}
	}
	return members
}

// withGroups returns ids, followed by all members of their groups.
func (r *registry) withGroups(ids []string) []string {
	var groups []string
	for _, id := range ids {
		if s := r.live(id); s != nil && s.def.Group != nil {
			groups = append(groups, *s.def.Group)
		}
	}
	return r.appendMembers(ids, groups)
}

// appendMembers appends the members of each group to ids, once for each group.
func (r *registry) appendMembers(ids, groups []string) []string {
	slices.Sort(groups)
	for _, group := range slices.Compact(groups) {
		ids = slices.AppendSeq(ids, childrenOf(r.groups, group))
	}
	return ids
}

// namedByWrite returns the ids for which a put or an apply of entities needs the right. They include all members of a
// group that an entity joins, or whose cascades it changes: a new parent or dependency could move the whole group.
func (r Registry) namedByWrite(entities ...Entity) (ids []string) {
	var groups []string
	for _, e := range entities {
		ids = append(ids, e.ID)
		e = r.Inherit(e)
		if e.Group == nil {
			continue
		}
		old, _ := r.Entity(e.ID)
		if old.group() != e.group() || old.ParentVersionID != e.ParentVersionID || old.UpdateStrategy != e.UpdateStrategy ||
			!slices.Equal(old.DependsOn, e.DependsOn) {
			groups = append(groups, e.group())
		}
	}
	return r.registry.appendMembers(ids, groups)
}

// checkSameScheme reports an entity whose scheme differs from that of another member of its group.
func (r *Report) checkSameScheme(e, member *Entity) {
	if a, b := e.scheme().String(), member.scheme().String(); a != b {
		r.fail(FindingMixedSchemes, e.ID, "group %q mixes schemes: %q uses %s and %q uses %s; give all members the same scheme in one apply",
			e.group(), e.ID, a, member.ID, b)
	}
}
