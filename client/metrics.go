package client

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// Metrics has the metrics of a client and of its producers and consumers. Counters and latency statistics cover the
// whole time since the client was created, except for RebalancesLastHour. The fields from Connections to Waits are
// current values.
//
// This package depends on no metrics library. The modules client/promkafka and client/otelkafka are adapters for
// Prometheus and OpenTelemetry. With another library, call [Client.Metrics] whenever that library collects its values.
// OpenTelemetry's metric names correspond to these fields:
//
//	messaging.client.sent.messages       SentRecords + SendErrors (SendErrors with the attribute error.type)
//	messaging.client.consumed.messages   FetchedRecords
//	messaging.client.operation.duration  SendLatency, FetchLatency, CommitLatency
type Metrics struct {
	SentRecords int64        // acknowledged records
	SentBytes   int64        // bytes of acknowledged batches, after compression
	SendErrors  int64        // records that have failed, for whatever reason
	SendRetries int64        // records sent again; a record counts once for each retry
	SendLatency LatencyStats // latency of Produce requests, from the write to the response

	FetchedRecords int64
	FetchedBytes   int64        // bytes of fetched batches, before decompression
	FetchErrors    int64        // partition errors in Fetch responses, retriable or not
	FetchLatency   LatencyStats // latency of Fetch requests, including the broker's wait for data
	RecordRetries  int64        // records that were retried by consumer.Run, a pipe (such as txn.Session.Pipe) or a stream.App
	DeadLetters    int64        // records that consumer.Run, a pipe or a stream.App wrote to a dead-letter topic

	Rebalances         int64        // completed rebalances of all group members on this client
	RebalancesLastHour int64        // rebalances completed within the last 60 minutes
	RebalanceTime      LatencyStats // time from when a member had to rejoin until it had its assignment
	Commits            int64        // successful offset commits
	CommitErrors       int64        // offset commits that failed after all retries
	CommitLatency      LatencyStats // latency of successful commits, including retries

	Requests        int64         // requests of any kind that were written
	RequestErrors   int64         // attempts that ended without a response
	RequestRetries  int64         // retries by Client.Request
	BytesOut        int64         // bytes written to all sockets, including headers
	BytesIn         int64         // bytes read from all sockets, including headers
	Dials           int64         // completed attempts to connect, successful or not
	DialErrors      int64         // failed attempts to connect, including TLS and authentication failures
	MetadataUpdates int64         // Metadata responses that were applied
	Throttled       time.Duration // total throttle time from brokers
	Blocked         time.Duration // time that Send and Submit waited for buffer memory

	// ThrottledBy breaks Throttled down by quota, such as "producer_byte_rate". See ThrottleEvent.Quota.
	ThrottledBy map[string]time.Duration

	Connections   int64          // connections that are open now
	BufferedBytes int64          // bytes held by producers and not yet acknowledged
	BudgetUsed    int64          // bytes of Config.MemoryBudget that are in use
	BudgetLimit   int64          // Config.MemoryBudget, and what a derived one has grown by; zero if there is no limit
	Lag           []PartitionLag // lag of each partition being consumed, sorted
	StreamTasks   []StreamTask   // tasks of the txn/stream applications that run on this client, sorted
	Waits         []Wait         // work that is making no progress, oldest first

	// Topics has the counters for each topic and group, sorted. Once there are 500 entries, further topics and groups
	// are counted under the topic "(other)".
	Topics []TopicMetrics
}

// TopicMetrics has the metrics of one topic and one group. Fields with the same name as in [Metrics] have the same
// meaning.
type TopicMetrics struct {
	Topic string
	Group string // the consumer group or stream application; empty for producers

	SentRecords, SentBytes, SendErrors         int64
	FetchedRecords, RecordRetries, DeadLetters int64

	HandlerCalls int64         // handler calls by consumer.Run and RunBatches; a batch counts for the topic of its first record
	HandlerTime  time.Duration // total duration of those calls
	Assigned     int64         // partitions that are being read; may be up to 5 s out of date

	// SkippedRecords counts the offsets that the group had to skip, because retention deleted their records before the
	// group read them. A jump of a single offset is not counted, because that offset may be a transaction marker.
	SkippedRecords int64
	// RefusedCalls counts the handler calls that returned consumer.Busy. They are included in HandlerCalls. Pipes (such
	// as txn.Session.Pipe) and Consumer.Wrap treat Busy as an outage, so their calls are not counted here.
	RefusedCalls int64
}

// StreamTask has the metrics of one task of a stream application. stream.Status reports the same values.
type StreamTask struct {
	Application string
	Task        int32
	Restoring   int64 // changelog offsets left to read before the state is restored; at least 1 until the task runs
	Lag         int64 // offsets of input and repartition topics that are not yet processed
	Dropped     int64 // records that arrived late, had no key, or failed; counted only in this process
	Rows        int64 // rows in the task's state, including timers
	Bytes       int64 // size of the keys and values of those rows
	OutOfOrder  int64 // out-of-order records, whose results may be wrong or differ in a replay; counted only in this process
}

// PartitionLag is how far a consumer is behind the end of a partition, in offsets.
type PartitionLag struct {
	Topic     string
	Partition int32
	Lag       int64
	Group     string // the consumer's group; empty if it has none
	// Age is how long the consumer has known about the oldest unprocessed record, accurate to 5 s. The record itself
	// may be older.
	Age time.Duration

	// SetAside is the number of unprocessed records that the option consumer.SetAside is holding in memory. SetAsideAge
	// is how long the consumer has known about the oldest of them. These records are ignored when Age is computed.
	SetAside    int64
	SetAsideAge time.Duration
}

// LatencyStats summarizes a set of durations. Quantiles are accurate to about 10 %.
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

// Metrics returns a snapshot of the metrics. The counters are read one at a time while work continues, so related
// counters may not add up exactly.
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
