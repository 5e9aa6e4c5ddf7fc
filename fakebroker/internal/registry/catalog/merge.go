package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Merge joins a catalog whose topic was deleted with the topic that has replaced it. That one is usually empty. But
// another registry may have written its own copy back, and gone on. Or one may have started without any schema.
// It is safe for concurrent use.
type Merge struct {
	catalog *Catalog

	mu       sync.Mutex
	keys     map[string]bool // of the new topic, whose records are newer than the catalog's
	conflict error
}

// Merge begins a merge with a new topic.
func (c *Catalog) Merge() *Merge { return &Merge{catalog: c, keys: map[string]bool{}} }

// Apply is Catalog.Apply for a record of the new topic. After a conflict it applies nothing.
func (m *Merge) Apply(r Record, time int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.conflict == nil {
		m.conflict = m.catalog.contradicts(r)
	}
	if m.conflict != nil {
		return nil
	}
	m.keys[string(r.Key)] = true
	return m.catalog.Apply(r, time)
}

// Conflict returns an error if the new topic uses an id or a version of the catalog for another schema.
func (m *Merge) Conflict() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.conflict
}

// Missing returns the records that the new topic lacks. After a conflict these are only the highest ids, so that the
// other registry assigns no more of the old ones.
func (m *Merge) Missing() []Record {
	m.mu.Lock()
	defer m.mu.Unlock()
	ids := m.catalog.lastIDs()
	if m.conflict != nil {
		return ids
	}
	return append(ids, slices.DeleteFunc(m.catalog.records(), func(r Record) bool { return m.keys[string(r.Key)] })...)
}

// contradicts returns an error if a record has another schema for an id or a version that the catalog knows.
func (c *Catalog) contradicts(r Record) error {
	var k key
	var v schemaValue
	if json.Unmarshal(r.Key, &k) != nil || k.Type != "SCHEMA" || json.Unmarshal(r.Value, &v) != nil {
		return nil
	}
	e := v.entry(k, 0)
	context, _ := Split(e.Subject)
	known := c.ByID(context, e.ID)
	same := func(old *Entry) bool { return old.GUID == e.GUID && old.Type == e.Type }
	if len(known) > 0 && !slices.ContainsFunc(known, same) {
		return fmt.Errorf("another registry has given id %d to another schema, of subject %s", e.ID, e.Subject)
	}
	if slices.ContainsFunc(c.Versions(e.Subject), func(old *Entry) bool { return old.Version == e.Version && old.ID != e.ID }) {
		return fmt.Errorf("another registry has stored another schema as version %d of subject %s", e.Version, e.Subject)
	}
	return nil
}

// unreadIDs is how many ids are skipped after a deletion. Another registry may have assigned them just before it, and
// may never write them back. Its records then name an unknown schema, and not a wrong one.
const unreadIDs = 1000

// lastIDs returns the records for the contexts, with the highest id that each may have assigned.
func (c *Catalog) lastIDs() (out []Record) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	last := map[string]int{".": 0} // its record is never removed, so it keeps the number of skipped ids
	maps.Copy(last, c.last)
	for _, context := range slices.Sorted(maps.Keys(last)) {
		out = append(out, putContext(context, max(last[context], c.skipped)+unreadIDs, c.skipped+unreadIDs))
		if context != "." && !c.contexts[context] {
			out = append(out, RemoveContext(context))
		}
	}
	return out
}

// records returns a record for each version, configuration and mode. Versions are in the order of their ids, so a
// schema follows those that it refers to.
func (c *Catalog) records() (out []Record) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	entries := slices.Concat(slices.Collect(maps.Values(c.subjects))...)
	slices.SortFunc(entries, func(a, b *Entry) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Time, b.Time), cmp.Compare(a.Subject, b.Subject))
	})
	for _, e := range entries {
		out = append(out, Put(e))
	}
	for _, subject := range slices.Sorted(maps.Keys(c.configs)) {
		out = append(out, PutConfig(subject, c.configs[subject]))
	}
	for _, subject := range slices.Sorted(maps.Keys(c.modes)) {
		out = append(out, PutMode(subject, c.modes[subject]))
	}
	return out
}
