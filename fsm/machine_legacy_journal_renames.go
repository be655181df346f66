// Legacy: this file exists only for "tesd restore --journal". Nothing new may depend on it.

package fsm

import "slices"

// A lostRename is a former id that a lost put, apply or migrate has stated.
type lostRename struct{ EntityID, FormerID string }

// rename links a former id at once, because the last definition of an entity has only the last of its former ids. A recovery
// repeats no other deletion, but the former entity must go, or both would count on from the same version.
func (d *draft) rename(lost lostRename) {
	if CheckEntityID(lost.FormerID) != nil || d.r.live(lost.EntityID) == nil {
		return
	}
	if former := d.r.live(d.r.latest(lost.FormerID)); former != nil && former.def.ID != lost.EntityID {
		d.detach(former.def.ID)
		d.set(former.deleted(d.r.id))
	}
	d.link(lost.EntityID, lost.FormerID)
}

// detach removes all references to an entity. The lost cluster has changed them too, so [Recovery.Finish] has their new values.
func (d *draft) detach(id string) {
	refersToID := func(dependency Dependency) bool { return dependency.ID == id }
	for _, s := range d.r.slots.Values() {
		e := s.entity()
		if s.gone || e.ParentVersionID != id && !slices.ContainsFunc(e.DependsOn, refersToID) {
			continue
		}
		if e.ParentVersionID == id {
			e.ParentVersionID, e.UpdateStrategy = "", Independent
		}
		e.DependsOn = slices.DeleteFunc(slices.Clone(e.DependsOn), refersToID)
		d.set(newSlot(d.r.id, &e, s.revs))
	}
}
