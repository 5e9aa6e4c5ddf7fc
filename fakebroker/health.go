package fakebroker

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// Health is the state of a cluster in numbers. Cluster.Metrics has the requests, and Cluster.WriteMetrics both for Prometheus.
type Health struct {
	// Controller is the broker that is the active controller; 0 if there is none.
	Controller int32
	// Partitions is the number of partitions. UnderReplicated ones have a replica that is out of sync. Offline ones have no leader
	// that runs.
	Partitions, UnderReplicated, Offline int
	// These count Events since the cluster started.
	ControllerElections, LeaderElections, ISRShrinks, ISRExpansions int64
	// Voters are the controllers as the active one sees them. It is empty if that one does not answer.
	Voters []VoterHealth
	// Brokers are those that run.
	Brokers []BrokerHealth
}

// VoterHealth says how well a controller follows the active one.
type VoterHealth struct {
	ID        int32
	Lag       int64     // the number of metadata records that it lacks
	LastFetch time.Time // zero if it has not fetched from this controller
}

// BrokerHealth says how busy a broker has been since it started. Divide a count by Uptime for its rate.
type BrokerHealth struct {
	ID     int32
	Uptime time.Duration
	// HandlerIdle is the share of the time that the num.io.threads handlers had nothing to do, from 0 to 1.
	HandlerIdle float64
	// NetworkIdle is the same for writing answers, as if num.network.threads did that.
	NetworkIdle float64
	// RequestQueue is the number of requests that wait for a handler. ControllerQueue is the number that wait for the controller.
	RequestQueue, ControllerQueue int
	// MetadataRecords is the number of metadata records that the broker has read since it started.
	MetadataRecords int64
	// Commits is the number of changes that it has committed as the active controller. CommitTime is the sum of their latencies.
	Commits    int64
	CommitTime time.Duration
}

// Health returns the state of the cluster in numbers: elections, replicas that are out of sync, the controllers, queues.
func (k *Cluster) Health(ctx context.Context) (Health, error) {
	h := k.journal.health()
	err := k.any(ctx, func(ctx context.Context, s *server.Broker) error {
		for _, v := range s.Voters(ctx) {
			h.Voters = append(h.Voters, VoterHealth(v))
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return Health{}, err
	}
	h.Controller = k.Controller()
	k.each(nil, func(s *server.Broker) { h.Brokers = append(h.Brokers, BrokerHealth(s.Load())) })
	for t := range k.newest().Topics() {
		for _, p := range t.Partitions {
			if h.Partitions++; len(p.ISR) < len(p.Replicas) {
				h.UnderReplicated++
			}
			if p.Leader == image.NoLeader || k.settings.several() && k.runningBroker(p.Leader) == nil {
				h.Offline++
			}
		}
	}
	return h, nil
}

// health returns the numbers of events.
func (j *journal) health() Health {
	j.mu.Lock()
	defer j.mu.Unlock()
	return Health{ControllerElections: j.counts[ControllerElected], LeaderElections: j.counts[LeaderElected],
		ISRShrinks: j.counts[ISRShrank], ISRExpansions: j.counts[ISRExpanded]}
}
