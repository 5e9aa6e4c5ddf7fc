package controller

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// brokerState is a broker's state in the controller; the package comment draws the transitions.
type brokerState int8

const (
	fenced brokerState = iota
	unfenced
	shuttingDown // its leaderships are being moved
	stopped      // it may end its process
)

// heartbeat renews a broker's session, and moves it to its next state.
func (c *Controller) heartbeat(now time.Time, v View, r *message.BrokerHeartbeatRequest) Result {
	resp := &message.BrokerHeartbeatResponse{IsFenced: true}
	if staleEpoch(v.Image, r.BrokerId, r.BrokerEpoch) {
		resp.ErrorCode = int16(errcode.StaleBrokerEpoch)
		return Result{Response: resp}
	}
	b := v.Image.Broker(r.BrokerId)
	s := c.sessions.of(b)
	before, next := c.nextState(v.Image, b, s, r)
	records := c.enter(v.Image, b, before, next)
	if v.Image.MetadataVersion().AssignedDirs() {
		records = append(records, c.loseDirs(v.Image, b, r.OfflineLogDirs)...)
	}
	if v.Image.MetadataVersion().CordonedDirs() {
		records = append(records, cordon(b, r.CordonedLogDirs)...)
	}

	s.until = now.Add(c.sessions.timeout)
	s.again = time.Time{}
	s.read = r.CurrentMetadataOffset
	if changesRegistration(records) {
		s.read = unknown // until the broker reports that it has read these records, too
	}
	if next != shuttingDown {
		s.shutdown = unknown
	} else if before != shuttingDown { // also if an earlier attempt's records did not reach the log
		s.shutdown = v.NextOffset + int64(len(records)) - 1
	}
	c.sessions.set(b.ID, s)

	resp.IsCaughtUp = r.CurrentMetadataOffset >= b.Registered
	resp.IsFenced = next == fenced || next == stopped
	resp.ShouldShutDown = next == stopped
	return Result{Records: records, Response: resp, MaySplit: true}
}

// nextState returns a broker's current and next state. A broker is unfenced once it has read the log up to its
// registration, so that it knows its partitions. It may stop once it leads nothing and all active brokers know that.
func (c *Controller) nextState(i *image.Image, b *image.Broker, s session, r *message.BrokerHeartbeatRequest) (before, next brokerState) {
	switch {
	case b.Fenced:
		switch {
		case r.WantShutDown:
			return fenced, stopped
		case r.WantFence || r.CurrentMetadataOffset < b.Registered:
			return fenced, fenced
		}
		return fenced, unfenced
	case c.sessions.leaving(b):
		if i.Leads(b.ID) || s.shutdown > c.sessions.lowestRead(i) {
			return shuttingDown, shuttingDown
		}
		return shuttingDown, stopped
	case r.WantShutDown && !r.WantFence && i.Leads(b.ID):
		return unfenced, shuttingDown
	case r.WantShutDown:
		return unfenced, stopped
	case r.WantFence:
		return unfenced, fenced
	}
	return unfenced, unfenced
}

// enter returns the records of a transition between two states.
func (c *Controller) enter(i *image.Image, b *image.Broker, before, next brokerState) []image.Record {
	if next == before {
		return nil
	}
	s := c.changes(i)
	change := registrationChange(b)
	switch next {
	case fenced, stopped:
		s.leave(b.ID)
		if !b.Fenced {
			change.Fenced = changeFence
			s.records = append(s.records, image.Record{Record: change})
		}
	case unfenced:
		change.Fenced = changeUnfence
		s.records = append(s.records, image.Record{Record: change})
		s.join(b.ID)
	case shuttingDown:
		if !b.InControlledShutdown {
			change.InControlledShutdown = changeBegin
			s.records = append(s.records, image.Record{Record: change, Version: 1})
		}
		s.leave(b.ID)
	}
	return s.records
}

func changesRegistration(records []image.Record) bool {
	return slices.ContainsFunc(records, func(r image.Record) bool {
		_, ok := r.Record.(*logrecord.BrokerRegistrationChangeRecord)
		return ok
	})
}

func registrationChange(b *image.Broker) *logrecord.BrokerRegistrationChangeRecord {
	r := logrecord.NewBrokerRegistrationChangeRecord()
	r.BrokerId, r.BrokerEpoch = b.ID, b.Epoch
	return r
}

// loseDirs returns the records that take a broker's newly failed log dirs and their replicas offline.
func (c *Controller) loseDirs(i *image.Image, b *image.Broker, offline []wire.UUID) []image.Record {
	online := slices.DeleteFunc(slices.Clone(b.Directories), func(id wire.UUID) bool { return slices.Contains(offline, id) })
	if len(online) == len(b.Directories) {
		return nil
	}
	s := c.changes(i)
	for _, dir := range b.Directories {
		if slices.Contains(offline, dir) {
			s.loseDir(b.ID, dir)
		}
	}
	change := registrationChange(b)
	change.LogDirs = online
	return append(s.records, image.Record{Record: change, Version: 2})
}

// cordon returns a record if the broker's set of cordoned log dirs has changed.
func cordon(b *image.Broker, dirs []wire.UUID) []image.Record {
	unchanged := b.CordonedDirectories != nil && containsAll(dirs, b.CordonedDirectories) &&
		containsAll(b.CordonedDirectories, dirs)
	if dirs == nil || unchanged {
		return nil
	}
	change := registrationChange(b)
	change.CordonedLogDirs = slices.Clone(dirs)
	return []image.Record{{Record: change, Version: 3}}
}
