package letter

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Writer produces letters, and waits for their acknowledgements.
type Writer struct {
	cl  *client.Client
	p   *producer.Producer
	own bool // p was not passed in by the application, so its size limits may be bypassed
}

// NewWriter returns a Writer that uses p. If p is nil it makes a producer, which takes records of any size.
func NewWriter(cl *client.Client, p *producer.Producer) (w Writer, err error) {
	w = Writer{cl: cl, p: p, own: p == nil}
	if w.own {
		w.p, err = producer.New(cl)
	}
	return w, err
}

// Close closes the producer that NewWriter has made. A letter that is still in flight was abandoned: its record is not
// committed, and will be read again.
func (w Writer) Close() {
	if w.own {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = w.p.Shutdown(ctx)
	}
}

// Write sends records and waits for all of them. It returns one error for each.
func (w Writer) Write(ctx context.Context, list []producer.Record) []error {
	errs := w.sendAll(ctx, list)
	for i, err := range errs {
		if w.own && (errors.Is(err, producer.ErrRecordTooLarge) || errors.Is(err, errcode.MessageTooLarge)) {
			errs[i] = w.large(ctx, list[i])
		}
	}
	return errs
}

// TimedOut reports whether Write has given up waiting for the brokers. A topic that does not exist is no such case.
func TimedOut(err error) bool {
	return errors.Is(err, producer.ErrDeliveryTimeout) || errors.Is(err, producer.ErrBufferFull) ||
		(client.Retriable(err) && !errors.Is(err, client.ErrUnknownTopic))
}

func (w Writer) sendAll(ctx context.Context, list []producer.Record) []error {
	errs := make([]error, len(list))
	if len(list) == 1 && !w.isLarge(list[0]) {
		_, errs[0] = w.p.Send(ctx, list[0])
		return errs
	}
	results := make([]chan error, len(list))
	for i, r := range list {
		if w.isLarge(r) {
			errs[i] = producer.ErrRecordTooLarge
			continue
		}
		results[i] = make(chan error, 1)
		errs[i] = w.p.Submit(ctx, r, func(_ producer.Ack, err error) { results[i] <- err })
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

// isLarge reports whether r must skip the Writer's own producer, which would log it as failed.
func (w Writer) isLarge(r producer.Record) bool {
	return w.own && len(r.Key)+len(r.Value) > w.p.Config().MaxRequestSize
}

// large writes a record that exceeds the producer's default size limit, so that only the topic's limit applies. It
// compresses, because the record may have come in a compressed batch. Every service supports gzip.
func (w Writer) large(ctx context.Context, r producer.Record) error {
	p, err := producer.New(w.cl, producer.MaxRequestSize(math.MaxInt32), producer.BufferMemory(math.MaxInt32),
		producer.Compression(producer.Gzip))
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, r)
	_ = p.Shutdown(ctx) // it can only repeat the error of Send
	return err
}
