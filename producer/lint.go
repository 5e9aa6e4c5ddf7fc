package producer

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Lint returns warnings about settings that are valid but probably mistakes. New logs them.
func (c *Config) Lint() []string {
	out := append([]string(nil), c.warnings...)
	warn := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	surprising := !c.Idempotence && !c.idempotenceExplicit && c.Acks != AcksNone // another setting has turned it off
	if surprising && c.Retries > 0 {
		warn("retries may write records twice, because idempotence is off (acks=%s)", c.Acks)
	}
	if surprising && c.MaxInFlight > 1 {
		warn("without idempotence (acks=%s), each partition has one batch in flight to keep its order, not %d: "+
			"a distant broker takes records more slowly than with the defaults", c.Acks, c.MaxInFlight)
	}
	if c.Acks == AcksNone {
		warn("acks=0: lost records go unnoticed, and offsets are unknown")
	}
	if c.DeliveryTimeout < 10*time.Second {
		warn("delivery.timeout.ms is %s: a broker takes longer to restart, and records are lost then", c.DeliveryTimeout)
	}
	if c.Linger > c.DeliveryTimeout/2 {
		warn("linger.ms (%s) takes more than half of delivery.timeout.ms (%s)", c.Linger, c.DeliveryTimeout)
	}
	if c.BatchSize > c.MaxRequestSize {
		warn("batch.size %d is larger than max.request.size %d: full batches exceed the limit for requests", c.BatchSize, c.MaxRequestSize)
	}
	if int64(c.BatchSize)*2 > c.BufferMemory {
		warn("buffer.memory %d holds fewer than two batches of batch.size %d: Send and Submit wait for each batch", c.BufferMemory, c.BatchSize)
	}
	if lo, hi, _ := c.Compression.wire().Levels(); c.CompressionLevel != 0 && lo > hi {
		warn("a compression level is set, but compression.type %s has no levels", c.Compression)
	}
	return out
}

// String returns the settings by their Java names, one on each line.
func (c Config) String() string {
	var b strings.Builder
	line := func(key string, value any) { fmt.Fprintf(&b, "%s=%v\n", key, value) }
	line("acks", c.Acks)
	line("enable.idempotence", c.Idempotence)
	line("retries", c.Retries)
	line("max.in.flight.requests.per.connection", c.MaxInFlight)
	line("linger.ms", c.Linger.Milliseconds())
	line("batch.size", c.BatchSize)
	line("max.request.size", c.MaxRequestSize)
	line("buffer.memory", c.BufferMemory)
	line("max.block.ms", c.MaxBlock.Milliseconds())
	line("delivery.timeout.ms", c.DeliveryTimeout.Milliseconds())
	line("request.timeout.ms", c.RequestTimeout.Milliseconds())
	line("retry.backoff.ms", c.RetryBackoff.Milliseconds())
	line("retry.backoff.max.ms", c.RetryBackoffMax.Milliseconds())
	line("compression.type", c.Compression)
	if lo, hi, def := c.Compression.wire().Levels(); lo <= hi {
		if c.Compression == Zstd {
			def = 1 // see compress.DefaultLevel
		}
		line("compression."+string(c.Compression)+".level", cmp.Or(c.CompressionLevel, def))
	}
	line("partitioner.ignore.keys", c.IgnoreKeys)
	line("partitioner.adaptive.partitioning.enable", c.Adaptive)
	line("partitioner.availability.timeout.ms", c.AvailabilityTimeout.Milliseconds())
	line("partitioner.rack.aware", c.RackAware)
	line("key.serializer", c.keyFormat)
	line("value.serializer", c.valueFormat)
	return b.String()
}
