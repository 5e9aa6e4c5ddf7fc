package image

import "maps"

// fork returns a copy of d for a metadata transaction, which can be dropped without affecting d. If the fork is kept,
// apply no more records to d.
func (d *Delta) fork() *Delta {
	img := *d.Image()
	f := &Delta{base: d.base, img: &img}
	// The fork owns no part of its image, so it copies whatever it changes. It inherits the lists of changes.
	f.changedBrokers = maps.Clone(d.changedBrokers)
	f.changedConfigs = maps.Clone(d.changedConfigs)
	f.changedTopics = maps.Clone(d.changedTopics)
	for id := range f.changedTopics {
		f.changedTopics[id] = false
	}
	for r := range f.changedConfigs {
		f.changedConfigs[r] = false
	}
	f.security.aclsSeen, f.security.quotasSeen = d.ACLsChanged(), d.QuotasChanged()
	return f
}
