package fakebroker

import (
	"time"
)

// SkewClock sets the clocks of the named brokers, or of all, ahead by d. A negative d sets them back, and 0 makes them right again. A
// clock stays wrong when its broker restarts.
//
// The broker then stamps records with the wrong time (LogAppendTime), judges their timestamps by it (message.timestamp.after.max.ms),
// and deletes them by it (retention.ms). A jump ahead times open transactions out. Heartbeats, sessions and elections do not notice
// it, and neither do logins.
func (k *Cluster) SkewClock(d time.Duration, brokers ...int32) error {
	all, err := k.named(brokers)
	for _, b := range all {
		b.skew.Store(int64(d))
	}
	return err
}
