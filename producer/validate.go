package producer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// Validate returns all errors in the settings, each as a [*client.FieldError]. New calls it.
//
// Validate also adjusts defaults that conflict with your settings:
//
//   - As in Kafka, it turns Idempotence off if another setting conflicts with it, unless you have enabled it
//     explicitly.
//   - It raises the default [DeliveryTimeout] if that is shorter than Linger + RequestTimeout.
//   - It lowers the default RequestTimeout of 30 s if you have set DeliveryTimeout to less than Linger + 30 s.
func (c *Config) Validate() error {
	errs := append([]error(nil), c.problems...)
	bad := func(key string, value any, format string, args ...any) {
		errs = append(errs, &client.FieldError{Key: key, Value: fmt.Sprint(value), Reason: fmt.Sprintf(format, args...)})
	}
	c.reconcile(bad)
	c.validateSizes(bad)
	c.validateTimes(bad)
	if !slices.Contains(codecs, c.Compression) {
		bad("compression.type", c.Compression, "must be none, gzip, snappy, lz4 or zstd")
	} else if err := c.Compression.checkLevel(c.CompressionLevel); err != nil && c.CompressionLevel != 0 {
		bad("compression."+string(c.Compression)+".level", c.CompressionLevel, "%v", err)
	}
	for _, in := range c.Interceptors {
		if in == nil {
			bad("Config.Interceptors", "", "has a nil interceptor")
		}
	}
	if c.Partitioner == nil {
		bad("partitioner.class", "", "is nil; leave it out for partition.Default")
	}
	return errors.Join(errs...)
}

type reportFunc func(key string, value any, format string, args ...any)

// reconcile handles settings that conflict with idempotence, as Kafka does. They are errors if idempotence was enabled
// explicitly. Otherwise they disable it.
func (c *Config) reconcile(bad reportFunc) {
	switch c.Acks {
	case AcksAll, AcksNone, AcksLeader:
	default:
		bad("acks", int(c.Acks), "must be all (-1), 1 or 0")
	}
	if c.stopOnFailure && c.Acks == AcksNone {
		bad("acks", c.Acks, "hides failed records, so StopOnFailure cannot work; set acks=all")
	}
	conflict := func(key string, value any, need string) {
		if c.idempotenceExplicit {
			bad(key, value, "idempotence needs %s; set it, or enable.idempotence=false", need)
		} else {
			c.Idempotence = false
		}
	}
	if !c.Idempotence {
		return
	}
	if c.Acks != AcksAll {
		conflict("acks", c.Acks, "acks=all")
	}
	if c.Retries == 0 {
		conflict("retries", "0", "retries above 0")
	}
	if c.MaxInFlight > 5 {
		conflict("max.in.flight.requests.per.connection", c.MaxInFlight, "5 or less, the number of batches a broker remembers")
	}
}

func (c *Config) validateSizes(bad reportFunc) {
	if c.Retries < 0 {
		bad("retries", c.Retries, "must not be negative")
	}
	if c.MaxInFlight < 1 {
		bad("max.in.flight.requests.per.connection", c.MaxInFlight, "must be at least 1")
	}
	if c.BatchSize < 0 {
		bad("batch.size", c.BatchSize, "must not be negative; 0 puts every record in a batch of its own")
	}
	if c.MaxRequestSize < 0 {
		bad("max.request.size", c.MaxRequestSize, "must not be negative")
	}
	if c.BufferMemory < 0 {
		bad("buffer.memory", c.BufferMemory, "must not be negative")
	}
}

func (c *Config) validateTimes(bad reportFunc) {
	notNegative := func(key string, d time.Duration) {
		if d < 0 {
			bad(key, d, "must not be negative")
		}
	}
	notNegative("linger.ms", c.Linger)
	notNegative("max.block.ms", c.MaxBlock)
	notNegative("delivery.timeout.ms", c.DeliveryTimeout)
	notNegative("request.timeout.ms", c.RequestTimeout)
	notNegative("retry.backoff.ms", c.RetryBackoff)
	notNegative("partitioner.availability.timeout.ms", c.AvailabilityTimeout)
	if c.RequestTimeout == 0 {
		bad("request.timeout.ms", "0s", "must be more than zero")
	}
	if c.RetryBackoffMax < c.RetryBackoff {
		bad("retry.backoff.max.ms", c.RetryBackoffMax, "must be at least retry.backoff.ms, which is %s", c.RetryBackoff)
	}

	switch least := c.Linger + c.RequestTimeout; {
	case c.DeliveryTimeout >= least:
	case c.DeliveryTimeout == defaultDeliveryTimeout:
		c.DeliveryTimeout = least
	case c.RequestTimeout == defaultRequestTimeout && c.DeliveryTimeout > c.Linger:
		c.RequestTimeout = c.DeliveryTimeout - c.Linger
	default:
		bad("delivery.timeout.ms", c.DeliveryTimeout,
			"must be at least linger.ms + request.timeout.ms, which is %s + %s", c.Linger, c.RequestTimeout)
	}
}
