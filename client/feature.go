package client

import "github.com/ottla-kafka/ottla/client/internal/machine"

// Feature returns the level of a feature of the cluster, such as "transaction.version" (KIP-584). Level 0 means that
// the feature is off or unknown. The epoch increases whenever any feature changes. ok is false before the first
// connection, and with brokers older than 2.7.
//
// Level 2 of transaction.version needs recent versions of some requests. If you exclude those versions with
// [MaxVersion], Feature reports at most level 1 for that feature.
func (c *Client) Feature(name string) (level int16, epoch int64, ok bool) {
	f := c.features.Load()
	if f == nil {
		return 0, -1, false
	}
	return limitFeature(name, f.Level(name), c.cfg.MaxVersions), f.Epoch, true
}

// learnFeatures stores the feature levels from a new connection, unless newer ones are known.
func (c *Client) learnFeatures(latest *machine.Features) {
	if latest == nil || latest.Epoch < 0 {
		return
	}
	for {
		old := c.features.Load()
		if (old != nil && old.Epoch >= latest.Epoch) || c.features.CompareAndSwap(old, latest) {
			return
		}
	}
}
