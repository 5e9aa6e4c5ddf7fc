package image

import (
	"maps"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// config sets one config, or removes it when the value is null. The map of a resource is copied once per delta.
func (d *Delta) config(r *logrecord.ConfigRecord) error {
	resource := config.Resource{Type: config.ResourceType(r.ResourceType), Name: r.ResourceName}
	values, _ := d.configs.Get(resource)
	if !d.changedConfigs[resource] {
		values = maps.Clone(values)
		d.changedConfigs[resource] = true
	}
	if values == nil {
		values = make(map[string]string)
	}
	if r.Value == nil {
		delete(values, r.Name)
	} else {
		values[r.Name] = *r.Value
	}
	if len(values) == 0 {
		d.configs.Delete(resource)
		return nil
	}
	d.configs.Set(resource, values)
	return nil
}

func (d *Delta) removeConfigs(r config.Resource) {
	if d.configs.Delete(r) {
		d.changedConfigs[r] = true
	}
}

// featureLevel finalizes a feature level. Level 0 removes the feature; metadata.version is never 0.
func (d *Delta) featureLevel(r *logrecord.FeatureLevelRecord) error {
	d.img.features = maps.Clone(d.img.features)
	if r.FeatureLevel == 0 {
		delete(d.img.features, r.Name)
		return nil
	}
	d.img.features[r.Name] = r.FeatureLevel
	return nil
}
