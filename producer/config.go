package producer

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/producer/partition"
)

// RequiredAcks is how many replicas must have a record before it counts as written (acks).
type RequiredAcks int16

// The values of acks.
const (
	AcksAll    RequiredAcks = -1 // all in-sync replicas
	AcksNone   RequiredAcks = 0  // none: the broker sends no response, so offsets are -1 and lost records go unnoticed
	AcksLeader RequiredAcks = 1  // the leader alone
)

// String returns the value as Kafka writes it: all, 1 or 0.
func (a RequiredAcks) String() string {
	switch a {
	case AcksAll:
		return "all"
	case AcksNone:
		return "0"
	case AcksLeader:
		return "1"
	}
	return "invalid"
}

// Config has the settings of a producer. The defaults are those of Apache Kafka 4, except where a field's comment says
// otherwise. Most programs use the options instead, such as [Linger]. A custom option, func(c *producer.Config), can
// set any field. The parentheses in each field's comment give the Java property and the default.
type Config struct {
	// Acks is how many replicas must have a record (acks, all).
	Acks RequiredAcks
	// Idempotence numbers the batches, so that a retry neither duplicates nor reorders records (enable.idempotence,
	// true). As in Kafka, it is turned off if Acks, Retries or MaxInFlight conflict with it. With Idempotent(true),
	// such a conflict is an error instead.
	Idempotence bool
	// Retries limits how many times a record is sent again (retries, no limit). Prefer DeliveryTimeout for limiting
	// retries.
	Retries int
	// MaxInFlight is how many requests to one broker may wait for a response (max.in.flight.requests.per.connection,
	// 5).
	//
	// If you keep the default, the producer may have up to 32 requests in flight when it has full requests to send.
	// That maintains throughput to a broker with high latency, such as a distant one or one on object storage. If you
	// change this field or set the property, the limit is strict.
	//
	// Without Idempotence, each partition has only one batch in flight, so retries keep the order. The Java producer
	// can reorder records in that case.
	MaxInFlight int

	// Linger is how long a batch waits for more records (linger.ms, 5 ms). Send skips that wait if the partition's
	// leader has no request in flight.
	Linger time.Duration
	// BatchSize is the size in bytes at which a batch is full, before compression (batch.size, 16384). A larger record
	// gets a batch of its own. By default the size adapts to the connection; see the option BatchSize.
	BatchSize int
	// MaxRequestSize is the largest request in bytes, and the largest record before compression (max.request.size, 1 MiB).
	MaxRequestSize int
	// BufferMemory is how many bytes of records may wait for their acknowledgement (buffer.memory, 32 MiB). If
	// client.MemoryBudget is set, these bytes also count toward that budget.
	BufferMemory int64

	// MaxBlock is how long Send and Submit wait for buffer space and for the topic's metadata (max.block.ms, 60 s). The
	// wait also ends when ctx is done.
	MaxBlock time.Duration
	// DeliveryTimeout is how long the producer tries to send a record (delivery.timeout.ms, 120 s). If Linger +
	// RequestTimeout is longer than 120 s, the default is that sum.
	DeliveryTimeout time.Duration
	// RequestTimeout limits one request (request.timeout.ms). The default is the client's RequestTimeout. If
	// RequestTimeout is 30 s and you set DeliveryTimeout to less than Linger + 30 s, RequestTimeout is lowered to
	// DeliveryTimeout - Linger.
	RequestTimeout time.Duration
	// RetryBackoff is the wait before the first retry. It doubles with each retry, up to RetryBackoffMax (retry.backoff.ms,
	// retry.backoff.max.ms). The defaults are the client's.
	RetryBackoff, RetryBackoffMax time.Duration

	// Compression is the codec for batches (compression.type, none).
	Compression Codec
	// CompressionLevel is the level of that codec. Zero selects the default, which is -1 for gzip, 9 for lz4 and 1 for
	// zstd (compression.gzip.level, compression.lz4.level, compression.zstd.level). For zstd batches smaller than
	// 32 KiB, the default is 3 instead. Java uses level 3 for all zstd batches.
	CompressionLevel int

	// Partitioner chooses the partition of a record (partitioner.class, partition.Default).
	Partitioner partition.Partitioner
	// IgnoreKeys partitions all records as if they had no key (partitioner.ignore.keys, false).
	IgnoreKeys bool
	// Adaptive sends fewer keyless records to partitions whose broker is slow
	// (partitioner.adaptive.partitioning.enable, true).
	Adaptive bool
	// AvailabilityTimeout keeps keyless records away from a partition whose broker has accepted nothing for this long
	// (partitioner.availability.timeout.ms, 0). Zero means 3 s if Adaptive is on. If Adaptive is off, zero means that
	// no partition is avoided.
	AvailabilityTimeout time.Duration
	// RackAware makes keyless records prefer partitions whose leader is in the client's rack (partitioner.rack.aware,
	// false).
	RackAware bool

	// Interceptors see each record before it is sent, and later see its result.
	Interceptors []Interceptor

	keyFormat, valueFormat format // of Any (key.serializer, value.serializer)
	idempotenceExplicit    bool
	batchSizeSet           bool     // by the option or the property, perhaps to the default
	maxInFlightSet         bool     // likewise
	concurrentBrokers      bool     // set by ObjectStorage
	stopOnFailure          bool     // set by StopOnFailure
	requestSizeBefore      int      // the MaxRequestSize that ObjectStorage has replaced; 0 if the program has set it since
	levels                 [5]int   // by the codec's number; from Properties, which has a key for each
	problems               []error  // errors of options, for Validate to report
	warnings               []string // about properties that are ignored
}

// DefaultConfig returns the settings that [New] starts with.
func DefaultConfig() Config {
	return Config{
		Acks:            AcksAll,
		Idempotence:     true,
		Retries:         math.MaxInt32,
		MaxInFlight:     defaultMaxInFlight,
		Linger:          5 * time.Millisecond,
		BatchSize:       defaultBatchSize,
		MaxRequestSize:  1 << 20,
		BufferMemory:    32 << 20,
		MaxBlock:        60 * time.Second,
		DeliveryTimeout: defaultDeliveryTimeout,
		RequestTimeout:  defaultRequestTimeout,
		RetryBackoff:    100 * time.Millisecond,
		RetryBackoffMax: time.Second,
		Compression:     None,
		Partitioner:     partition.Default,
		Adaptive:        true,
		keyFormat:       "bytes",
		valueFormat:     "bytes",
	}
}

const (
	defaultDeliveryTimeout = 120 * time.Second
	defaultRequestTimeout  = 30 * time.Second
	defaultMaxInFlight     = 5
	defaultBatchSize       = 16384
	defaultTxnBatchSize    = 256 << 10 // of package txn
)

// grows reports whether the producer chooses the size of batches. With acks=0, a batch that is too large for its topic
// would be lost unnoticed.
func (c *Config) grows(transactional bool) bool {
	isDefault := c.BatchSize == defaultBatchSize || (transactional && c.BatchSize == defaultTxnBatchSize)
	return isDefault && !c.batchSizeSet && c.Acks != AcksNone
}

// maxFullInFlight is how many full requests to one broker may wait for a response: the whole default buffer.
const maxFullInFlight = 32

// fillsLinks reports whether the producer chooses how many full requests are in flight.
func (c *Config) fillsLinks() bool { return c.MaxInFlight == defaultMaxInFlight && !c.maxInFlightSet }
