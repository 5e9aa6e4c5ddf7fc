package server

import (
	"context"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Load is how busy a broker is. fakebroker.BrokerMetrics explains the fields.
type Load struct {
	ID                            int32
	Uptime                        time.Duration
	HandlerIdle                   float64
	NetworkIdle                   float64
	RequestQueue, ControllerQueue int
	MetadataRecords               int64
	Commits                       int64
	CommitTime                    time.Duration
}

// Load returns how busy the broker is.
func (b *Broker) Load() Load {
	uptime, handling, sending := b.Metrics().Busy()
	l := Load{ID: b.opts.NodeID, Uptime: uptime, RequestQueue: b.sockets.Queued(),
		MetadataRecords: b.driver.Read() - b.firstRead}
	idle := func(busy time.Duration, threads string) float64 {
		return max(0, 1-float64(busy)/float64(max(1, l.Uptime))/float64(b.Config().Int(threads)))
	}
	l.HandlerIdle, l.NetworkIdle = idle(handling, "num.io.threads"), idle(sending, "num.network.threads")
	l.ControllerQueue, l.Commits, l.CommitTime = b.driver.Load()
	return l
}

// A Voter is a controller as the active controller sees it.
type Voter struct {
	ID        int32
	Lag       int64     // the number of metadata records that it lacks
	LastFetch time.Time // zero if it has not fetched from this controller
}

// Voters returns the voters if this node is the active controller. It gives up after a second, because the disk may
// hang.
func (b *Broker) Voters(ctx context.Context) (all []Voter) {
	if b.driver.Quorum().Leader().LeaderID != b.opts.NodeID {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	req := message.NewDescribeQuorumRequest()
	req.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: storage.MetadataTopic,
		Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	resp, _ := async.Wait(ctx, func(done func(message.Response)) {
		b.driver.Submit(req, func(resp message.Response, _ error) { done(resp) })
	})
	quorum, ok := resp.(*message.DescribeQuorumResponse)
	if !ok {
		return nil
	}
	voters, end := quorum.Topics[0].Partitions[0].CurrentVoters, int64(0)
	for _, v := range voters {
		end = max(end, v.LogEndOffset)
	}
	for _, v := range voters {
		one := Voter{ID: v.ReplicaId, Lag: end - max(0, v.LogEndOffset)}
		if v.LastFetchTimestamp >= 0 {
			one.LastFetch = time.UnixMilli(v.LastFetchTimestamp)
		}
		all = append(all, one)
	}
	return all
}

func (b *Broker) reportLoad(ctx context.Context, p *prometheus.Page) {
	const raft = "kafka_server_raft_metrics_"
	l, own := b.Load(), []string{"broker", b.meta.NodeName()}
	p.Gauge("kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent",
		"Share of the time since the start that handlers were idle.", l.HandlerIdle, own...)
	p.Gauge("kafka_network_socketserver_networkprocessoravgidlepercent",
		"Share of the time since the start that no responses were written.", l.NetworkIdle, own...)
	p.Gauge("kafka_network_requestchannel_requestqueuesize", "Requests that wait for a handler.",
		float64(l.RequestQueue), own...)
	p.Gauge("kafka_controller_controllereventmanager_eventqueuesize", "Requests that wait for the controller.",
		float64(l.ControllerQueue), own...)
	p.Counter(raft+"records_total", "Metadata records that this node has read.", float64(l.MetadataRecords), own...)
	p.Summary(raft+"commit_latency", "Time from the append of metadata to its commit, in ms.", l.Commits,
		milliseconds(l.CommitTime), own...)
	for _, v := range b.Voters(ctx) {
		labels := append([]string{"voter", strconv.Itoa(int(v.ID))}, own...)
		p.Gauge(raft+"voter_lag", "Metadata records that a controller lacks.", float64(v.Lag), labels...)
		if !v.LastFetch.IsZero() {
			p.Gauge(raft+"voter_last_fetch_seconds_ago", "Time since a controller has fetched.",
				time.Since(v.LastFetch).Seconds(), labels...)
		}
	}
}
