package catalog

import "slices"

// HasSharedID reports whether the id of an entry also stands for another schema. A topic can be in that state if it
// was deleted under a registry of an earlier release.
func (c *Catalog) HasSharedID(e *Entry) bool {
	context, _ := Split(e.Subject)
	return slices.ContainsFunc(c.ByID(context, e.ID), e.differs)
}

// SharedIDs returns the sorted ids that stand for several schemas in one context.
func (c *Catalog) SharedIDs() (ids []int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for id, entries := range c.ids {
		if slices.ContainsFunc(entries, entries[0].differs) {
			ids = append(ids, id.id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (e *Entry) differs(other *Entry) bool {
	sameText := e.GUID == other.GUID || (e.Schema == other.Schema && slices.Equal(e.References, other.References))
	return e.Type != other.Type || !sameText
}
