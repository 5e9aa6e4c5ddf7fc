package producer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// Properties takes the settings of a Java producer, such as "linger.ms". It skips the keys for the client and for other
// packages, so you can pass the same map to the Properties option of each package. [client.ReadProperties] reads the
// map from a file. New rejects invalid values and keys that look mistyped. Keys that belong to other software are
// ignored with a warning. KEYS.md in this package's directory lists all keys.
func Properties(properties map[string]string) Option {
	return func(c *Config) {
		c.problems = append(c.problems, seam.Apply(allKeys, c, properties)...)
		c.warnings = append(c.warnings, seam.Ignored(properties)...)
		c.chooseLevel()
	}
}

var keys = seam.Table[Config]{
	// Delivery.
	{Key: "acks", Default: "all", Doc: "how many replicas must have a record", Option: "Acks", Apply: applyAcks},
	{Key: "enable.idempotence", Default: "true", Doc: "retries neither duplicate nor reorder records", Option: "Idempotent", Apply: applyIdempotence},
	{Key: "retries", Default: "2147483647", Doc: "how often a record is sent again", Field: func(c *Config) any { return &c.Retries }},
	{Key: "max.in.flight.requests.per.connection", Default: "5", Option: "Config.MaxInFlight",
		Apply: applyMaxInFlight,
		Doc:   "how many requests to one broker may wait for a response; if unset, a long link gets more full ones"},
	{Key: "delivery.timeout.ms", Default: "120000", Doc: "how long the producer tries to send a record",
		Field: func(c *Config) any { return &c.DeliveryTimeout }},
	{Key: "request.timeout.ms", Default: "30000", Doc: "limit for one request", Field: func(c *Config) any { return &c.RequestTimeout }},
	{Key: "retry.backoff.ms", Default: "100", Doc: "wait before the first retry", Field: func(c *Config) any { return &c.RetryBackoff }},
	{Key: "retry.backoff.max.ms", Default: "1000", Doc: "longest wait before a retry", Field: func(c *Config) any { return &c.RetryBackoffMax }},
	{Key: "transactional.id", Default: "(null)", Refuse: "is for transactions: use txn.New with txn.Properties, or leave it out"},
	{Key: "transaction.timeout.ms", Default: "60000", Refuse: "is for transactions: use txn.New with txn.Properties"},
	{Key: "transaction.two.phase.commit.enable", Default: "false", Refuse: "is not supported (two-phase commit, KIP-939): leave it out"},

	// Batches and their records.
	{Key: "linger.ms", Default: "5", Doc: "how long a batch waits for more records", Field: func(c *Config) any { return &c.Linger }},
	{Key: "batch.size", Default: "16384", Option: "BatchSize", Apply: applyBatchSize,
		Doc: "size of a full batch in bytes, before compression; if unset, batches grow to at most 1 MB under a backlog, as the link allows"},
	{Key: "max.request.size", Default: "1048576", Doc: "largest request, and largest record before compression, in bytes",
		Field: func(c *Config) any { return &c.MaxRequestSize }},
	{Key: "buffer.memory", Default: "33554432", Doc: "how many bytes of records may wait for their acknowledgement",
		Field: func(c *Config) any { return &c.BufferMemory }},
	{Key: "buffer.memory.allocation.strategy", Default: "full", Accept: []string{"incremental"},
		Refuse: "has no effect here: leave it out"},
	{Key: "max.block.ms", Default: "60000", Doc: "how long Send and Submit wait for buffer space and for the topic's metadata",
		Field: func(c *Config) any { return &c.MaxBlock }},
	{Key: "compression.type", Default: "none", Doc: "codec for batches", Option: "Compression", Apply: applyCodec},
	levelKey(Gzip), levelKey(LZ4), levelKey(Zstd),
	{Key: "metadata.max.idle.ms", Default: "300000", Refuse: "is always 5 minutes: leave it out"},
	{Key: "interceptor.classes", Default: "", Refuse: "names Java classes: write an Interceptor and use producer.Intercept"},
	{Key: "key.serializer", Default: "(required)", Doc: "how Any encodes keys", Differs: "bytes: Send and Submit take bytes, and only Any uses this key",
		Option: "Any", Apply: applyFormat(func(c *Config) *format { return &c.keyFormat })},
	{Key: "value.serializer", Default: "(required)", Doc: "how Any encodes values", Differs: "bytes: Send and Submit take bytes, and only Any uses this key",
		Option: "Any", Apply: applyFormat(func(c *Config) *format { return &c.valueFormat })},

	// Partitions.
	{Key: "partitioner.class", Default: "(null)", Doc: "how the partition of a record is chosen", Option: "Partitioner", Apply: applyPartitioner},
	{Key: "partitioner.ignore.keys", Default: "false", Doc: "spread records with a key like those without one",
		Field: func(c *Config) any { return &c.IgnoreKeys }},
	{Key: "partitioner.adaptive.partitioning.enable", Default: "true",
		Doc: "send fewer records without a key to slow brokers", Field: func(c *Config) any { return &c.Adaptive }},
	{Key: "partitioner.availability.timeout.ms", Default: "0",
		Doc:   "avoid partitions whose broker has accepted nothing for this long; 0 is 3 s if adaptive",
		Field: func(c *Config) any { return &c.AvailabilityTimeout }},
	{Key: "partitioner.rack.aware", Default: "false", Doc: "prefer partitions whose leader is in client.rack",
		Field: func(c *Config) any { return &c.RackAware }},
}

// allKeys adds librdkafka's key "partitioner". Ignoring it would send keys to other partitions than the file asks for.
var allKeys = slices.Concat(keys,
	seam.Table[Config]{{Key: "partitioner", Default: "murmur2_random", Accept: []string{"murmur2"},
		Refuse: "is librdkafka's key, and only murmur2_random is the default here: use producer.Partitioner, " +
			"with partition.Librdkafka for consistent_random"}})

// levelKey returns the property for the level of a codec.
func levelKey(codec Codec) seam.Property[Config] {
	_, _, def := codec.wire().Levels()
	p := seam.Property[Config]{
		Key: "compression." + string(codec) + ".level", Default: fmt.Sprint(def),
		Doc: "level for " + string(codec), Option: "CompressionLevel", Apply: applyLevel(codec),
	}
	if codec == Zstd {
		p.Differs = "1: it takes less CPU for a few percent more bytes. Unless a level is set, batches below 32 KiB get 3"
	}
	return p
}

func applyAcks(c *Config, v string) error {
	switch v {
	case "all", "-1":
		c.Acks = AcksAll
	case "1":
		c.Acks = AcksLeader
	case "0":
		c.Acks = AcksNone
	default:
		return fmt.Errorf("must be all, -1, 1 or 0")
	}
	return nil
}

func applyBatchSize(c *Config, v string) error {
	n, err := strconv.Atoi(v)
	if err != nil {
		return fmt.Errorf("must be a whole number")
	}
	BatchSize(n)(c)
	return nil
}

func applyCodec(c *Config, v string) error {
	if v == "uncompressed" {
		return fmt.Errorf("is for topics and brokers: use none")
	}
	if !slices.Contains(codecs, Codec(v)) {
		return fmt.Errorf("must be none, gzip, snappy, lz4 or zstd")
	}
	c.Compression = Codec(v)
	return nil
}

// applyLevel stores the level of one codec. chooseLevel picks among them when all keys have been read.
func applyLevel(codec Codec) func(*Config, string) error {
	return func(c *Config, v string) error {
		n, err := strconv.Atoi(v)
		if err != nil {
			return fmt.Errorf("must be a whole number")
		}
		if err := codec.checkLevel(n); err != nil {
			return err
		}
		if n == 0 { // zstd's name for its own default; in CompressionLevel it would mean "not set"
			_, _, n = codec.wire().Levels()
		}
		c.levels[codec.wire()] = n
		return nil
	}
}

// chooseLevel sets CompressionLevel from the property for the codec in use. The others wait for a later Compression.
func (c *Config) chooseLevel() {
	if level := &c.levels[c.Compression.wire()]; *level != 0 {
		c.CompressionLevel, *level = *level, 0
	}
}

func applyMaxInFlight(c *Config, v string) error {
	n, err := strconv.Atoi(v)
	if err != nil {
		return fmt.Errorf("must be a whole number")
	}
	c.MaxInFlight = n
	c.maxInFlightSet = true
	return nil
}

func applyIdempotence(c *Config, v string) error {
	on, err := strconv.ParseBool(strings.ToLower(v))
	if err != nil {
		return fmt.Errorf("must be true or false")
	}
	Idempotent(on)(c)
	return nil
}

const clientsPackage = "org.apache.kafka.clients.producer."

// applyPartitioner accepts the class names of Kafka's partitioners, and short names such as "random".
func applyPartitioner(c *Config, v string) error {
	name := strings.TrimPrefix(v, "class ")
	switch strings.TrimPrefix(strings.TrimPrefix(name, clientsPackage), "internals.") {
	case "RoundRobinPartitioner", "roundrobin":
		c.Partitioner = partition.RoundRobin()
	case "random":
		c.Partitioner = partition.Random
	case "default", "(null)", "":
		c.Partitioner = partition.Default
	case "DefaultPartitioner", "BuiltInPartitioner":
		return fmt.Errorf("was removed in Kafka 4.0 (KIP-794): leave partitioner.class out, the default does the same")
	case "UniformStickyPartitioner":
		return fmt.Errorf("was removed in Kafka 4.0 (KIP-794): leave partitioner.class out, and set partitioner.ignore.keys=true")
	default:
		return fmt.Errorf("names a Java class that is not part of Kafka: write a partition.Partitioner and use producer.Partitioner")
	}
	return nil
}

// serializers maps the class names of Kafka's serializers to formats.
var serializers = map[string]format{
	"ByteArraySerializer": "bytes", "ByteBufferSerializer": "bytes", "BytesSerializer": "bytes",
	"StringSerializer": "string", "ShortSerializer": "int16", "IntegerSerializer": "int32", "LongSerializer": "int64",
	"FloatSerializer": "float32", "DoubleSerializer": "float64", "BooleanSerializer": "bool", "UUIDSerializer": "uuid",
	"VoidSerializer": "void",
}

const serializationPackage = "org.apache.kafka.common.serialization."

// applyFormat accepts the class names of Kafka's serializers, and the keys of formats.
func applyFormat(field func(*Config) *format) func(*Config, string) error {
	return func(c *Config, v string) error {
		name := strings.TrimPrefix(strings.TrimPrefix(v, "class "), serializationPackage)
		if f, ok := serializers[name]; ok {
			*field(c) = f
			return nil
		}
		if formats[format(v)] != nil {
			*field(c) = format(v)
			return nil
		}
		if seam.RegistryClass(name) {
			*field(c) = format(name)
			c.warnings = append(c.warnings,
				"Send and Submit write bytes as they are, because "+format(name).unsupported().Error())
			return nil
		}
		if name == "ListSerializer" {
			return fmt.Errorf("is not supported: write an Encoder and use NewTyped")
		}
		return fmt.Errorf("names a Java class that is not part of Kafka: write an Encoder and use NewTyped")
	}
}
