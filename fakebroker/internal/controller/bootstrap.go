package controller

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// FormatRecords returns the records of the bootstrap snapshot 0-0: the level of each feature.
func FormatRecords(levels []image.FeatureRange) []image.Record {
	records := make([]image.Record, 0, len(levels))
	for _, l := range levels {
		records = append(records, image.Record{Record: &logrecord.FeatureLevelRecord{Name: l.Name, FeatureLevel: l.Max}})
	}
	return records
}

// Bootstrap returns the records that the first active controller of a cluster writes. They repeat the feature levels of
// the bootstrap snapshot, in one metadata transaction. With ELR they also set a cluster-wide min.insync.replicas,
// because the static value could differ between nodes.
func (c *Controller) Bootstrap(levels []image.FeatureRange) []image.Record {
	name := "Bootstrap records"
	records := []image.Record{{Record: &logrecord.BeginTransactionRecord{Name: &name}}}
	records = append(records, FormatRecords(levels)...)
	for _, l := range levels {
		if l.Name == image.ELRFeature && l.Max > 0 {
			value := c.opts.Config.Value(minISR).Format(config.Int)
			records = append(records, configRecord(config.Resource{Type: config.BrokerResource}, minISR, value))
		}
	}
	return append(records, image.Record{Record: &logrecord.EndTransactionRecord{}})
}
