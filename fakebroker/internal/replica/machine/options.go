package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// NoBroker stands where a broker id could: a partition without a leader.
const NoBroker int32 = -1

// AnyEpoch is the broker epoch of a request that names none. It is not checked.
const AnyEpoch int64 = -1

// Options belong to one broker. All its partitions and fetchers share them.
type Options struct {
	ID int32 // of this broker
	// BrokerEpoch returns the epoch of this broker's registration, AnyEpoch if it has none yet.
	BrokerEpoch func() int64
	// Broker returns what the newest metadata image says about a broker.
	Broker func(id int32) Broker

	LagTimeMax time.Duration // replica.lag.time.max.ms

	FetchWaitMax          time.Duration // replica.fetch.wait.max.ms
	FetchMinBytes         int32         // replica.fetch.min.bytes
	FetchMaxBytes         int32         // replica.fetch.max.bytes: of one partition
	FetchResponseMaxBytes int32         // replica.fetch.response.max.bytes: of all together
	FetchBackoff          time.Duration // replica.fetch.backoff.ms
	FirstBackoff          time.Duration // after the first error; it doubles with the next ones, up to FetchBackoff
	FetchTimeout          time.Duration // replica.socket.timeout.ms
	// Throttled reports whether this broker must not fetch a partition now, because
	// follower.replication.throttled.replicas lists it and follower.replication.throttled.rate is exceeded. nil
	// throttles nothing.
	Throttled func(k Key) bool
}

// FirstBackoff is a broker's Options.FirstBackoff. Apache Kafka always waits for the whole replica.fetch.backoff.ms.
// But the first errors usually mean only that a broker has just started, or lacks the newest metadata.
const FirstBackoff = 20 * time.Millisecond

// DefaultOptions returns Apache Kafka's times and sizes.
func DefaultOptions() Options {
	return Options{LagTimeMax: 30 * time.Second, FetchWaitMax: 500 * time.Millisecond, FetchMinBytes: 1, FetchMaxBytes: 1 << 20,
		FetchResponseMaxBytes: 10 << 20, FetchBackoff: time.Second, FirstBackoff: FirstBackoff, FetchTimeout: 30 * time.Second}
}

// backoff returns the exponential backoff after *fails consecutive errors, and counts this one.
func (o *Options) backoff(fails *int) time.Duration {
	pause := wait.Backoff{First: max(o.FirstBackoff, time.Millisecond), Most: o.FetchBackoff}.After(*fails + 1)
	if pause < o.FetchBackoff {
		*fails++
	}
	return pause
}

// Broker is one broker in the metadata image.
type Broker struct {
	Epoch    int64 // of its registration
	Known    bool  // it is registered
	Fenced   bool
	Stopping bool // it is in a controlled shutdown
	Rack     string
}

// Log is the part of *storage.Log that the machines read. Its methods do no I/O, because the driver opens the log
// first.
type Log interface {
	LogStartOffset() int64
	LogEndOffset() int64
	HighWatermark() int64
	LatestEpoch() int32 // -1 if there is none
	EndOffsetForEpoch(epoch int32) storage.EpochEnd
	Compaction() storage.Compaction
}
