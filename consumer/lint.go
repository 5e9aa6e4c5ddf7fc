package consumer

import "fmt"

// Lint reports settings that are valid but probably mistakes. New logs each line as a warning.
func (c *Config) Lint() []string {
	out := append([]string(nil), c.warnings...)
	if c.MaxPartitionBytes > c.MaxBytes {
		out = append(out, fmt.Sprintf("max.partition.fetch.bytes (%d) is more than fetch.max.bytes (%d), which then bounds both", c.MaxPartitionBytes, c.MaxBytes))
	}
	if c.MinBytes > c.MaxBytes {
		out = append(out, fmt.Sprintf("fetch.min.bytes (%d) is more than fetch.max.bytes (%d): every fetch waits for fetch.max.wait.ms", c.MinBytes, c.MaxBytes))
	}
	if c.MinBytes > 1 && c.MaxWait == 0 {
		out = append(out, fmt.Sprintf("fetch.min.bytes is %d, but fetch.max.wait.ms is 0: brokers respond at once with what there is", c.MinBytes))
	}
	if c.MaxWait == 0 {
		out = append(out, "fetch.max.wait.ms is 0: at the end of the log the consumer fetches without pause")
	}
	if g := &c.Group; c.joins() && g.HeartbeatInterval > g.SessionTimeout/3 {
		out = append(out, fmt.Sprintf("heartbeat.interval.ms (%s) is more than a third of session.timeout.ms (%s): one lost heartbeat may cost the membership", g.HeartbeatInterval, g.SessionTimeout))
	}
	g := &c.Group
	hasMemberSettings := g.InstanceID != "" || g.OnAssigned != nil || g.OnRevoked != nil || g.OnLost != nil
	if !c.joins() && hasMemberSettings {
		out = append(out, "group.instance.id, OnAssigned, OnRevoked and OnLost are for members of a group; this consumer is none, so they have no effect")
	}
	if !c.CheckCRC {
		out = append(out, "check.crcs is false: damaged records are delivered as they are")
	}
	return out
}
