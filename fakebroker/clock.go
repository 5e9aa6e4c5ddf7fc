package fakebroker

import (
	"time"
)

// SkewClock sets the clocks of the named brokers, or of all, ahead by d. A negative d sets them back, and 0 removes the
// skew. The skew survives a restart.
//
// It affects LogAppendTime, the validation of timestamps (message.timestamp.after.max.ms) and retention (retention.ms).
// A jump ahead times out open transactions. Heartbeats, sessions, elections and authentication are not affected.
func (k *Cluster) SkewClock(d time.Duration, brokers ...int32) error {
	all, err := k.named(brokers)
	for _, b := range all {
		b.skew.Store(int64(d))
	}
	return err
}
