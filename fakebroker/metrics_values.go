package fakebroker

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// Metrics is the state of a cluster in numbers. Cluster.WriteMetrics writes it for Prometheus.
type Metrics struct {
	// Controller is the broker that is the active controller; 0 if there is none.
	Controller int32
	// Partitions is the number of partitions. UnderReplicated ones have a replica that is out of sync. Offline ones have no leader
	// that runs.
	Partitions, UnderReplicated, Offline int
	// These count Events since the cluster started.
	ControllerElections, LeaderElections, ISRShrinks, ISRExpansions int64
	// Voters are the controllers as the active one sees them. It is empty if that one does not respond.
	Voters []VoterMetrics
	// Brokers are those that run.
	Brokers []BrokerMetrics
	// Requests has an entry for each API that these brokers have served since they started.
	Requests []APIMetrics
}

// VoterMetrics says how well a controller follows the active one.
type VoterMetrics struct {
	ID        int32
	Lag       int64     // the number of metadata records that it lacks
	LastFetch time.Time // zero if it has not fetched from this controller
}

// BrokerMetrics says how busy a broker has been since it started. Divide a count by Uptime for its rate.
type BrokerMetrics struct {
	ID     int32
	Uptime time.Duration
	// HandlerIdle is the share of the time that the num.io.threads handlers had nothing to do, from 0 to 1.
	HandlerIdle float64
	// NetworkIdle is the same for writing responses, as if num.network.threads threads did that.
	NetworkIdle float64
	// RequestQueue is the number of requests that wait for a handler. ControllerQueue is the number that wait for the controller.
	RequestQueue, ControllerQueue int
	// MetadataRecords is the number of metadata records that the broker has read since it started.
	MetadataRecords int64
	// Commits is the number of changes that it has committed as the active controller. CommitTime is the sum of their latencies.
	Commits    int64
	CommitTime time.Duration
}

// Metrics returns the state of the cluster in numbers: elections, replicas that are out of sync, the controllers, queues and requests.
// If brokers are named, Brokers and Requests are only about those.
func (k *Cluster) Metrics(ctx context.Context, brokers ...int32) (Metrics, error) {
	if _, err := k.named(brokers); err != nil {
		return Metrics{}, err
	}
	h := k.journal.counted()
	err := atAny(ctx, k, func(ctx context.Context, s *server.Broker) error {
		h.Voters = nil
		for _, v := range s.Voters(ctx) {
			h.Voters = append(h.Voters, VoterMetrics(v))
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return Metrics{}, err
	}
	h.Controller, h.Requests = k.Controller(), k.apiMetrics(brokers)
	eachServer(k, brokers, func(s *server.Broker) { h.Brokers = append(h.Brokers, BrokerMetrics(s.Load())) })
	for t := range newestImage(k).Topics() {
		for _, p := range t.Partitions {
			h.Partitions++
			if len(p.ISR) < len(p.Replicas) {
				h.UnderReplicated++
			}
			if p.Leader == image.NoLeader || (k.settings.several() && k.runningBroker(p.Leader) == nil) {
				h.Offline++
			}
		}
	}
	return h, nil
}

// counted returns the numbers of events.
func (j *journal) counted() Metrics {
	j.mu.Lock()
	defer j.mu.Unlock()
	return Metrics{ControllerElections: j.counts[ControllerElected], LeaderElections: j.counts[LeaderElected],
		ISRShrinks: j.counts[ISRShrank], ISRExpansions: j.counts[ISRExpanded]}
}
