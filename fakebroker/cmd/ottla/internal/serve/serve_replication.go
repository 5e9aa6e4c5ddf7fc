package serve

import (
	"strconv"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// replicaCounts are the configs with which nothing works in a cluster that has fewer brokers.
var replicaCounts = []string{
	"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
	"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
	"default.replication.factor", "min.insync.replicas",
}

// fitReplication warns of replicaCounts above the number of brokers. 'ottla dev' also lowers them, because its
// settings often come from one service of a larger cluster.
func (c *Cmd) fitReplication(io cli.Streams) {
	if c.isClusterNode() {
		return
	}
	for _, key := range replicaCounts {
		n, err := strconv.Atoi(c.properties[key])
		switch {
		case err != nil || n <= c.Brokers: // the broker reports a wrong value
		case c.dev == nil:
			io.Notef("%s=%d is more than --brokers %d, so requests that depend on it may "+
				"never succeed: lower it", key, n, c.Brokers)
		default:
			io.Notef("%s is lowered from %d to %d, the number of brokers",
				c.dev.Setup.Source(key), n, c.Brokers)
			c.properties[key] = strconv.Itoa(c.Brokers)
			c.Config[key] = c.properties[key] // for the nodes of --procs
		}
	}
}
