package consumer

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The headers of a dead letter, behind the record's own. They have the names that Apache Kafka's brokers use for dead
// letters of share groups (KIP-1191); values are text.
const (
	HeaderDeadTopic     = "__dlq.errors.topic"
	HeaderDeadPartition = "__dlq.errors.partition"
	HeaderDeadOffset    = "__dlq.errors.offset"
	HeaderDeadGroup     = "__dlq.errors.group"
	HeaderDeadCount     = "__dlq.errors.delivery.count"
	HeaderDeadMessage   = "__dlq.errors.message"
)

// HeaderDeadTimestamp has the timestamp of the failed record, in milliseconds since 1970. The dead letter itself has the time of
// the failure, so that retention counts from then. Dead letters of share groups lack this header.
const HeaderDeadTimestamp = "__dlq.errors.timestamp"

// maxDeadMessage bounds the error's text in a dead letter.
const maxDeadMessage = 1000

// deadLetter writes a record to the dead-letter topic and waits until it is there: key, value and headers as they were.
func (e *engine) deadLetter(ctx context.Context, r *Record, attempts int, cause error) error {
	text := cause.Error()
	if len(text) > maxDeadMessage {
		text = text[:maxDeadMessage]
	}
	dead := producer.Record{Topic: e.run.DeadLetter, Key: r.Key, Value: r.Value, Headers: slices.Clip(r.Headers)}
	for _, h := range [...][2]string{
		{HeaderDeadTopic, r.Topic}, {HeaderDeadPartition, strconv.Itoa(int(r.Partition))}, {HeaderDeadOffset, strconv.FormatInt(r.Offset, 10)},
		{HeaderDeadGroup, e.g.cfg.ID}, {HeaderDeadCount, strconv.Itoa(attempts)}, {HeaderDeadMessage, text},
	} {
		dead.Headers = append(dead.Headers, producer.Header{Key: h[0], Value: []byte(h[1])})
	}
	if !r.Timestamp.IsZero() {
		dead.Headers = append(dead.Headers, producer.Header{Key: HeaderDeadTimestamp, Value: strconv.AppendInt(nil, r.Timestamp.UnixMilli(), 10)})
	}
	_, err := e.run.Producer.Send(ctx, dead)
	if e.ownProducer && (errors.Is(err, producer.ErrRecordTooLarge) || errors.Is(err, errcode.MessageTooLarge)) {
		return e.largeLetter(ctx, dead)
	}
	return err
}

// largeLetter writes a dead letter that the defaults of a producer do not allow. The record may have come in a compressed batch, and
// gzip is the codec that every service takes. Only the topic limits its size then.
func (e *engine) largeLetter(ctx context.Context, dead producer.Record) error {
	p, err := producer.New(e.g.c.cl, producer.MaxRequestSize(math.MaxInt32), producer.BufferMemory(math.MaxInt32), producer.Compression(producer.Gzip))
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, dead)
	_ = p.Shutdown(ctx) // it can only repeat the error of Send
	return err
}
