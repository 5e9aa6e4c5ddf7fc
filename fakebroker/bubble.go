package fakebroker

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// This file has what a cluster must mind at the border of a testing/synctest bubble. The runtime ends the process if a
// goroutine outside touches a channel from inside. And the clock of a bubble starts in the year 2000.

var (
	errClusterOutside = errors.New("fakebroker: the cluster was started outside of testing/synctest, and cannot be used inside: " +
		"call k.Fork(t) inside synctest.Test, and use the fork")
	errClusterInside = errors.New("fakebroker: the cluster was started inside testing/synctest, and cannot be used outside: " +
		"start the caller inside synctest.Test too, or Start the cluster outside and Fork it for the bubble")
)

// checkBubble returns an error unless the caller and the cluster are both inside testing/synctest, or both outside.
func (k *Cluster) checkBubble() error {
	switch {
	case network.InBubble() == k.inBubble:
		return nil
	case k.inBubble:
		return errClusterInside
	}
	return errClusterOutside
}

// checkCall returns an error if ctx has ended, or that of checkBubble.
func (k *Cluster) checkCall(ctx context.Context) error {
	if err := checkContext(ctx); err != nil {
		return err
	}
	return k.checkBubble()
}

// needsNoWait reports whether a caller from the other side of a bubble's border may go on without the error of
// checkBubble. So a test can read the records of a shared cluster there.
func (k *Cluster) needsNoWait(ctx context.Context, isDone func() bool) bool {
	return ctx.Err() == nil && k.checkBubble() != nil && isDone()
}

// timeOfData returns a time after which the cluster has written nothing. The caller holds the life locks.
func (k *Cluster) timeOfData() time.Time {
	note := func(t time.Time) {
		if t.After(k.dataTime) {
			k.dataTime = t
		}
	}
	if k.checkBubble() == nil {
		note(time.Now())
		return k.dataTime
	}

	// The caller cannot read the cluster's clock, but the files have it.
	for _, b := range k.brokers {
		for _, dir := range b.dirs {
			_ = vfs.Walk(b.fs, dir, func(_ string, i vfs.Info) error { // it fails if a topic is deleted meanwhile
				note(i.ModTime)
				return nil
			})
		}
	}
	return k.dataTime
}

// admitTimestamps lets a copy in a bubble take records with the timestamps of its own data, as a pipeline forwards them.
// Kafka refuses a timestamp that is over an hour ahead of its clock.
//
// Moving the clock instead would expire the test's contexts, or let retention delete the test's own records.
func (s *Snapshot) admitTimestamps(properties map[string]string) {
	const key = "log.message.timestamp.after.max.ms"
	_, isSet := properties[key]
	if ahead := time.Until(s.dataTime); ahead > 0 && !isSet && network.InBubble() {
		properties[key] = strconv.FormatInt((ahead + time.Hour).Milliseconds(), 10)
	}
}
