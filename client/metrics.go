package client

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// Metrics has the metrics of a client and of its producers and consumers. The fields up to ThrottledBy are totals since
// the client was created. Those from Connections on are current values. Latencies cover the whole life of the client.
//
// This package depends on no metrics library. The modules client/promkafka and client/otelkafka are adapters for
// Prometheus and OpenTelemetry. With another library, read Metrics when it collects its values. These are
// OpenTelemetry's names:
//
//	messaging.client.sent.messages       SentRecords + SendErrors, the latter with error.type
//	messaging.client.consumed.messages   FetchedRecords
//	messaging.client.operation.duration  SendLatency, FetchLatency, CommitLatency
type Metrics struct {
	SentRecords int64        // acknowledged records
	SentBytes   int64        // bytes of acknowledged batches, after compression
	SendErrors  int64        // records that have failed, for whatever reason
	SendRetries int64        // records sent again, counted for each retry
	SendLatency LatencyStats // of Produce requests, from the write to the response

	FetchedRecords int64
	FetchedBytes   int64        // bytes of batches, compressed
	FetchErrors    int64        // partition errors in Fetch responses, retriable or not
	FetchLatency   LatencyStats // of fetch requests, the broker's wait for data included
	RecordRetries  int64        // records that the handler of consumer.Run, a pipe or a stream.App got again
	DeadLetters    int64        // records that consumer.Run, a pipe or a stream.App wrote to a dead-letter topic

	Rebalances         int64        // finished, of all group members on this client
	RebalancesLastHour int64        // of them, within the last 60 minutes: the rate
	RebalanceTime      LatencyStats // from the moment a member had to rejoin until it had its assignment
	Commits            int64        // successful offset commits
	CommitErrors       int64        // offset commits that failed after all retries
	CommitLatency      LatencyStats // of commits that succeeded, retries included

	Requests        int64         // written, every kind
	RequestErrors   int64         // attempts that ended without a response
	RequestRetries  int64         // further attempts by Client.Request
	BytesOut        int64         // on all sockets, headers included
	BytesIn         int64         // likewise
	Dials           int64         // finished attempts to connect
	DialErrors      int64         // of those, the failed ones, including TLS and authentication
	MetadataUpdates int64         // Metadata responses that were applied
	Throttled       time.Duration // total throttle time from brokers
	Blocked         time.Duration // time that Send and Submit waited for buffer memory

	// ThrottledBy is Throttled for each quota, such as "producer_byte_rate". See ThrottleEvent.Quota.
	ThrottledBy map[string]time.Duration

	Connections   int64          // up now
	BufferedBytes int64          // held by producers, not yet acknowledged
	BudgetUsed    int64          // of Config.MemoryBudget
	BudgetLimit   int64          // zero for none
	Lag           []PartitionLag // of partitions being consumed, sorted
	StreamTasks   []StreamTask   // of the applications of package txn/stream that run on this client, sorted
	Waits         []Wait         // work that does not move, oldest first

	// Topics has the counters for each topic and group, sorted. After 500 rows, further ones count in the topic
	// "(other)".
	Topics []TopicMetrics
}

// TopicMetrics has the metrics of one topic and one group. The fields count as those of [Metrics] do.
type TopicMetrics struct {
	Topic string
	Group string // of the consumers, or the stream application; empty for producers

	SentRecords, SentBytes, SendErrors         int64
	FetchedRecords, RecordRetries, DeadLetters int64

	HandlerCalls int64         // by consumer.Run and RunBatches; a batch counts for the topic of its first record
	HandlerTime  time.Duration // of those calls
	Assigned     int64         // partitions that are being read, to within 5 s

	// SkippedRecords counts the offsets that the group has passed unread, because retention had deleted its position. A
	// jump of one offset does not count, because that may be the marker of a transaction.
	SkippedRecords int64
	// RefusedCalls counts those of HandlerCalls that have returned consumer.Busy. It is 0 for pipes and
	// Consumer.Wrap, which treat that as an outage.
	RefusedCalls int64
}

// StreamTask has the metrics of one task of a stream application. They are those of stream.Status.
type StreamTask struct {
	Application string
	Task        int32
	Restoring   int64 // offsets of changelogs that are still to be read; at least 1 until the task runs
	Lag         int64 // offsets of inputs and repartition topics that are not processed
	Dropped     int64 // total of the records that came late, had no key, or failed in this process
	Rows        int64 // of its state, timers included
	Bytes       int64 // of the keys and values of those rows
	OutOfOrder  int64 // total of the records whose results may be wrong, or differ in a replay, in this process
}

// PartitionLag is how far a consumer is behind the end of a partition, in offsets.
type PartitionLag struct {
	Topic     string
	Partition int32
	Lag       int64
	Group     string // of the consumer; empty if it has none
	// Age is how long the consumer has known of the oldest record that is not done, to within 5 s. The record itself may be older.
	Age time.Duration

	// SetAside is how many of those records consumer.SetAside keeps in memory. SetAsideAge is Age for them, and Age itself
	// leaves them out.
	SetAside    int64
	SetAsideAge time.Duration
}

// LatencyStats sums up durations. Quantiles are exact to about 10 %.
type LatencyStats struct {
	Count         int64
	Sum, Mean     time.Duration
	P50, P99, Max time.Duration
}

// traffic has the counters of the client itself. Producers and consumers count in a core.Meter.
type traffic struct {
	requests, requestErrors        atomic.Int64
	bytesOut, bytesIn              atomic.Int64
	dials, dialErrors, connections atomic.Int64
	metadataUpdates                atomic.Int64
	throttles                      throttles
}

// Metrics takes a snapshot. Counters are read one by one, so sums may differ by what happens meanwhile.
func (c *Client) Metrics() Metrics {
	m, own := &c.meter, &c.traffic
	used, limit := c.budget.Used()
	out := Metrics{
		SentRecords: m.SentRecords.Load(), SentBytes: m.SentBytes.Load(), SendErrors: m.SendErrors.Load(),
		SendRetries: m.SendRetries.Load(), SendLatency: LatencyStats(m.SendLatency.Stats()),
		FetchedRecords: m.FetchedRecords.Load(), FetchedBytes: m.FetchedBytes.Load(),
		RecordRetries: m.RecordRetries.Load(), DeadLetters: m.DeadLetters.Load(),
		FetchErrors: m.FetchErrors.Load(), FetchLatency: LatencyStats(m.FetchLatency.Stats()),
		RebalancesLastHour: m.LastHour(), RebalanceTime: LatencyStats(m.RebalanceTime.Stats()),
		Commits: m.Commits.Load(), CommitErrors: m.CommitErrors.Load(), CommitLatency: LatencyStats(m.CommitLatency.Stats()),
		Requests: own.requests.Load(), RequestErrors: own.requestErrors.Load(), RequestRetries: m.RequestRetries.Load(),
		BytesOut: own.bytesOut.Load(), BytesIn: own.bytesIn.Load(),
		Dials: own.dials.Load(), DialErrors: own.dialErrors.Load(), MetadataUpdates: own.metadataUpdates.Load(),
		Blocked:     time.Duration(m.BlockedNanos.Load()),
		Connections: own.connections.Load(), BufferedBytes: m.Buffered.Load(),
		BudgetUsed: used, BudgetLimit: limit,
	}
	out.Throttled, out.ThrottledBy = own.throttles.snapshot()
	out.Rebalances = out.RebalanceTime.Count
	for _, l := range m.Lags() {
		out.Lag = append(out.Lag, PartitionLag(l))
	}
	slices.SortFunc(out.Lag, func(a, b PartitionLag) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Group, b.Group))
	})
	out.StreamTasks = streamTasks(m.Tasks())
	out.Waits = c.waits.public()
	for _, t := range core.TopicsOf(m) {
		out.Topics = append(out.Topics, TopicMetrics{Topic: t.Topic, Group: t.Group,
			SentRecords: t.SentRecords.Load(), SentBytes: t.SentBytes.Load(), SendErrors: t.SendErrors.Load(),
			FetchedRecords: t.FetchedRecords.Load(), RecordRetries: t.RecordRetries.Load(),
			DeadLetters: t.DeadLetters.Load(), HandlerCalls: t.HandlerCalls.Load(),
			HandlerTime: time.Duration(t.HandlerNanos.Load()), Assigned: t.Assigned.Load(),
			SkippedRecords: t.SkippedRecords.Load(), RefusedCalls: t.RefusedCalls.Load()})
	}
	return out
}

// streamTasks lists each task once, with its highest values. Two workers have it while one has yet to notice its loss.
func streamTasks(all []core.StreamTask) (list []StreamTask) {
	for _, t := range all {
		i, found := slices.BinarySearchFunc(list, StreamTask(t), func(a, b StreamTask) int {
			return cmp.Or(cmp.Compare(a.Application, b.Application), cmp.Compare(a.Task, b.Task))
		})
		if !found {
			list = slices.Insert(list, i, StreamTask(t))
			continue
		}
		s := &list[i]
		s.Restoring = max(s.Restoring, t.Restoring)
		s.Lag = max(s.Lag, t.Lag)
		s.Dropped = max(s.Dropped, t.Dropped)
		s.OutOfOrder = max(s.OutOfOrder, t.OutOfOrder)
		s.Rows, s.Bytes = max(s.Rows, t.Rows), max(s.Bytes, t.Bytes)
	}
	return list
}
