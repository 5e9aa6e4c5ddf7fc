package consumer

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The headers of a dead letter, after the record's own. They have the names that Apache Kafka's brokers use for dead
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

// letterPrefix is the prefix of all headers that describe a failure.
const letterPrefix = "__dlq.errors."

// letter builds the dead letter of a record. It keeps key, value and headers, and appends headers that describe the
// failure.
func letter(r *Record, topic, group string, attempts int, cause error) producer.Record {
	text := cause.Error()
	if len(text) > maxDeadMessage {
		text = text[:maxDeadMessage]
	}
	dead := producer.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: slices.Clip(r.Headers)}
	for _, h := range [...][2]string{
		{HeaderDeadTopic, r.Topic}, {HeaderDeadPartition, strconv.Itoa(int(r.Partition))}, {HeaderDeadOffset, strconv.FormatInt(r.Offset, 10)},
		{HeaderDeadGroup, group}, {HeaderDeadCount, strconv.Itoa(attempts)}, {HeaderDeadMessage, text},
	} {
		dead.Headers = append(dead.Headers, producer.Header{Key: h[0], Value: []byte(h[1])})
	}
	if !r.Timestamp.IsZero() {
		dead.Headers = append(dead.Headers, numberHeader(HeaderDeadTimestamp, r.Timestamp.UnixMilli()))
	}
	return dead
}

func init() {
	hooks.Letter = func(r any, topic, group string, attempts int, cause error) producer.Record {
		return letter(r.(*Record), topic, group, attempts, cause)
	}
}

func numberHeader(key string, n int64) producer.Header {
	return producer.Header{Key: key, Value: strconv.AppendInt(nil, n, 10)}
}

// headerNumber parses a header as a decimal number. It returns -1 if the header is missing or invalid.
func headerNumber(h Headers, key string) int64 {
	n, err := strconv.ParseInt(string(h.Get(key)), 10, 64)
	if err != nil {
		return -1
	}
	return max(n, -1)
}

// failureHeaders returns the headers that describe the record's latest failure, or nil. Earlier headers of the same
// names belong to the record itself: a consumer of dead letters can fail, too.
func failureHeaders(h Headers) Headers {
	for i := range slices.Backward(h) {
		if h[i].Key == HeaderDeadTopic {
			return h[i:]
		}
	}
	return nil
}

// original restores the failed record from a dead letter. Partition and Offset are -1 if the headers lack them. ok is
// false if the headers name no topic.
func original(r Record) (was Record, ok bool) {
	about := failureHeaders(r.Headers)
	was = r
	if !wire.ValidTopicName(string(about.Get(HeaderDeadTopic))) {
		return was, false
	}
	was.Topic = string(about.Get(HeaderDeadTopic))
	was.LeaderEpoch = -1
	was.claim = nil
	was.Partition, was.Offset = int32(min(headerNumber(about, HeaderDeadPartition), math.MaxInt32-1)), headerNumber(about, HeaderDeadOffset)
	if ms := headerNumber(about, HeaderDeadTimestamp); ms >= 0 {
		was.Timestamp = time.UnixMilli(ms)
	}
	was.Headers = slices.Clip(r.Headers[:len(r.Headers)-len(about)])
	for _, h := range about {
		if !strings.HasPrefix(h.Key, letterPrefix) { // added by an interceptor of the producer
			was.Headers = append(was.Headers, h)
		}
	}
	if len(was.Headers) == 0 {
		was.Headers = nil
	}
	return was, true
}

// letterWriter produces dead letters and retry records, and waits for their acknowledgements.
type letterWriter struct {
	cl  *client.Client
	p   *producer.Producer
	own bool // p was not passed in by the application, so its size limits may be bypassed
}

// write sends records and waits for all of them. It returns one error for each.
func (w letterWriter) write(ctx context.Context, list []producer.Record) []error {
	errs := sendAll(ctx, w.p, list)
	for i, err := range errs {
		if w.own && (errors.Is(err, producer.ErrRecordTooLarge) || errors.Is(err, errcode.MessageTooLarge)) {
			errs[i] = w.large(ctx, list[i])
		}
	}
	return errs
}

func sendAll(ctx context.Context, p *producer.Producer, list []producer.Record) []error {
	errs := make([]error, len(list))
	if len(list) == 1 {
		_, errs[0] = p.Send(ctx, list[0])
		return errs
	}
	results := make([]chan error, len(list))
	for i, r := range list {
		results[i] = make(chan error, 1)
		errs[i] = p.Submit(ctx, r, func(_ producer.Ack, err error) { results[i] <- err })
	}
	for i := range list {
		if errs[i] == nil {
			select {
			case errs[i] = <-results[i]:
			case <-ctx.Done():
				errs[i] = context.Cause(ctx)
			}
		}
	}
	return errs
}

// large writes a record that exceeds the producer's default size limit, so that only the topic's limit applies. It
// compresses, because the record may have come in a compressed batch. Every service supports gzip.
func (w letterWriter) large(ctx context.Context, r producer.Record) error {
	p, err := producer.New(w.cl, producer.MaxRequestSize(math.MaxInt32), producer.BufferMemory(math.MaxInt32), producer.Compression(producer.Gzip))
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, r)
	_ = p.Shutdown(ctx) // it can only repeat the error of Send
	return err
}
