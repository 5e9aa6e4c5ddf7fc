package image

import "maps"

// fork returns a copy of d for a metadata transaction, which can be dropped without affecting d. If the fork is kept,
// apply no more records to d.
func (d *Delta) fork() *Delta {
	f := NewDelta(d.Image())
	f.base = d.base

	// The fork owns no part of its image, so it copies whatever it changes. It inherits the lists of changes.
	for id := range d.changedTopics {
		f.changedTopics[id] = false
	}
	for r := range d.changedConfigs {
		f.changedConfigs[r] = false
	}
	maps.Copy(f.changedBrokers, d.changedBrokers)
	f.aclsChanged, f.quotasChanged = d.aclsChanged, d.quotasChanged
	return f
}
