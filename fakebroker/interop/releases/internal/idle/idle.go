// Package idle has the broker's settings that all areas share.
package idle

import "github.com/ottla-kafka/ottla/fakebroker"

// Cheaply has settings that clients cannot see, and that spare CPU in a cluster with little traffic. It is a copy of
// days.IdleCheaply, so that a seed's cluster does not change with the release that lends its broker.
var Cheaply = fakebroker.Properties(map[string]string{
	"offsets.topic.num.partitions":                  "1",
	"transaction.state.log.num.partitions":          "1",
	"share.coordinator.state.topic.num.partitions":  "1",
	"metadata.max.idle.interval.ms":                 "0",
	"replica.fetch.wait.max.ms":                     "5000",
	"replica.high.watermark.checkpoint.interval.ms": "60000",

	"group.initial.rebalance.delay.ms": "3000", // clients see this one, but its default differs between the releases
})
