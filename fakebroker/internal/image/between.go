package image

import (
	"maps"
	"reflect"
)

// Between returns a read-only delta between any two images. It serves for the first image that a broker publishes, and
// for one loaded from a snapshot. Anything reloaded from a snapshot counts as changed, even if it is equal.
func Between(from, to *Image) *Delta {
	d := NewDelta(to)
	d.base = from
	for id, t := range to.topics.All() {
		if from.TopicByID(id) != t {
			d.changedTopics[id] = true
		}
	}
	for id := range from.topics.All() {
		if to.TopicByID(id) == nil {
			d.changedTopics[id] = true
		}
	}
	for _, i := range []*Image{from, to} {
		for r := range i.configs.All() {
			if !maps.Equal(from.Configs(r), to.Configs(r)) {
				d.changedConfigs[r] = true
			}
		}
		for id := range i.brokers {
			if from.brokers[id] != to.brokers[id] {
				d.changedBrokers[id] = true
			}
		}
	}
	d.aclsChanged = !reflect.DeepEqual(from.StoredACLs(), to.StoredACLs())
	d.quotasChanged = from.quotas.Len()+to.quotas.Len() > 0
	return d
}
