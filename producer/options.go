package producer

import (
	"time"

	"github.com/ottla-kafka/ottla/producer/partition"
)

// Option changes the settings of a producer. Options run in order, so a later option overrides an earlier one. You can
// also pass your own function as an option:
//
//	producer.New(cl, func(c *producer.Config) { c.MaxBlock = time.Second })
type Option func(*Config)

// apply runs the options in order, and skips nil ones.
func (c *Config) apply(opts []Option) {
	for _, o := range opts {
		if o != nil {
			o(c)
		}
	}
}

// Acks sets how many replicas must have a record before it counts as written (acks). The default is [AcksAll].
func Acks(a RequiredAcks) Option { return func(c *Config) { c.Acks = a } }

// Idempotent sets whether the producer prevents duplicates when it retries (enable.idempotence). It is on by default,
// unless another setting conflicts with it. With Idempotent(true), [New] returns an error for such a conflict.
func Idempotent(on bool) Option {
	return func(c *Config) { c.Idempotence, c.idempotenceExplicit = on, true }
}

// Linger sets how long a batch waits for more records (linger.ms). The default is 5 ms.
func Linger(d time.Duration) Option { return func(c *Config) { c.Linger = d } }

// BatchSize sets the size in bytes at which a batch is full (batch.size).
//
// Without this option, the batch size adapts to the connection. A batch is ready to send at 16384 bytes, but keeps
// growing while its broker is busy. It can reach 240 KiB, or 960 KiB if the round trip to the broker is long. If the
// connection has low bandwidth, a large batch is split before it is sent.
//
// The size does not adapt if you set this option, even to 16384, or change the field [Config.BatchSize]. It does not
// adapt with [AcksNone] either.
func BatchSize(bytes int) Option {
	return func(c *Config) { c.BatchSize, c.batchSizeSet = bytes, true }
}

// BufferMemory sets how many bytes of records may wait for their acknowledgement (buffer.memory). The default is
// 32 MiB. When the buffer is full, [Producer.Send] and [Producer.Submit] wait (backpressure).
func BufferMemory(bytes int64) Option { return func(c *Config) { c.BufferMemory = bytes } }

// MaxRequestSize sets the maximum size of a request, and therefore of a record, in bytes (max.request.size). The
// default is 1 MiB. The topic's max.message.bytes limits records too. For Azure Event Hubs use
// MaxRequestSize(1_000_000), because that service closes the connection if a request exceeds 1,046,528 bytes.
func MaxRequestSize(bytes int) Option {
	return func(c *Config) { c.MaxRequestSize, c.requestSizeBefore = bytes, 0 }
}

// DeliveryTimeout sets how long the producer tries to send a record (delivery.timeout.ms). The default is 2 minutes.
func DeliveryTimeout(d time.Duration) Option { return func(c *Config) { c.DeliveryTimeout = d } }

// Compression sets the codec for batches (compression.type). The default is None. A string works too:
// producer.Compression("zstd").
func Compression(codec Codec) Option {
	return func(c *Config) {
		c.Compression = codec
		if c.CompressionLevel == 0 {
			c.chooseLevel() // earlier Properties may have had a level for this codec
		}
	}
}

// CompressionLevel sets the level of the codec that [Compression] chose (compression.gzip.level, compression.lz4.level,
// compression.zstd.level). Zero selects the default; see [Config.CompressionLevel].
func CompressionLevel(level int) Option { return func(c *Config) { c.CompressionLevel = level } }

// Partitioner sets how the partition of a record is chosen (partitioner.class). The default is [partition.Default].
func Partitioner(p partition.Partitioner) Option { return func(c *Config) { c.Partitioner = p } }

// Intercept adds an interceptor. Interceptors run in the order in which they were added.
func Intercept(i Interceptor) Option {
	return func(c *Config) { c.Interceptors = append(c.Interceptors, i) }
}

// LowLatency sends each record immediately (linger 0).
func LowLatency() Option {
	return func(c *Config) { c.Linger = 0 }
}

// HighThroughput sends large, compressed batches: linger 20 ms, batches up to 512 KiB, lz4, 64 MiB of buffer.
func HighThroughput() Option {
	return func(c *Config) {
		c.Linger = 20 * time.Millisecond
		c.BatchSize = 512 << 10
		c.BufferMemory = 64 << 20
		c.Compression = LZ4 // at its default level, which is the fast one
	}
}

// ObjectStorage is for brokers that have a high write latency but process many requests at once, such as those of
// WarpStream and AutoMQ. Normally, a new producer sends little data at a time until it has measured the connection's
// bandwidth. With this option, it sends full batches from the start.
//
// The option also sets [MaxRequestSize] to 16 MiB and [BufferMemory] to 128 MiB. If [client.MemoryBudget] is less than
// 128 MiB, it still limits the buffer. The 16 MiB applies only to requests: a single record keeps its previous size
// limit, 1 MiB by default. To allow larger records, set MaxRequestSize yourself.
//
// Do not use this option with Apache Kafka, which processes one request per connection at a time. When a Kafka broker
// becomes slow, or a backlog saturates the connection, this option makes new records wait much longer.
func ObjectStorage() Option {
	return func(c *Config) {
		c.concurrentBrokers = true
		c.requestSizeBefore = c.expectedRecordSize()
		c.MaxRequestSize = objectStorageRequestSize
		c.BufferMemory = 128 << 20
	}
}

const objectStorageRequestSize = 16 << 20

// expectedRecordSize is seam.ExpectedRecordSize.
func (c *Config) expectedRecordSize() int {
	if c.requestSizeBefore > 0 && c.MaxRequestSize == objectStorageRequestSize {
		return c.requestSizeBefore
	}
	return c.MaxRequestSize
}

// Durable is for records that must survive long outages. It sets [AcksAll], Idempotent(true), unlimited retries, and a
// [DeliveryTimeout] of ten minutes. The topic's min.insync.replicas sets how many replicas must be in sync.
func Durable() Option {
	return func(c *Config) {
		c.Acks = AcksAll
		c.Idempotence, c.idempotenceExplicit = true, true
		c.Retries = DefaultConfig().Retries
		c.DeliveryTimeout = 10 * time.Minute
	}
}
