package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

func bill(ctx context.Context, c *consumer.Consumer, api payments) error {
	return c.Run(ctx, api.charge, consumer.GracePeriod(20*time.Second),
		consumer.RetryTopic("billing-retry-1m", time.Minute),
		consumer.RetryTopic("billing-retry-1h", time.Hour),
		consumer.DeadLetter("billing-dead"))
}

type payments struct {
	http *http.Client
	url  string
}

// charge posts one order. Its error says what Run should do.
func (p payments) charge(ctx context.Context, r consumer.Record) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, bytes.NewReader(r.Value))
	if err != nil {
		return err
	}
	req.Header.Set("Idempotency-Key", fmt.Sprint(r.TopicPartition(), "@", r.Offset)) // the same in each attempt
	resp, err := p.http.Do(req)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return consumer.Unavailable(err) // no order can reach the API
	}
	if err != nil {
		return err // a timeout may be due to this order alone
	}
	defer resp.Body.Close()

	seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After")) // without it, the usual delay applies
	err = consumer.RetryAfter(errors.New(resp.Status), time.Duration(seconds)*time.Second)
	switch resp.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return nil
	case http.StatusTooManyRequests:
		return consumer.Busy(err) // one worker pauses, and the others continue
	case http.StatusUnauthorized, http.StatusServiceUnavailable:
		return consumer.Unavailable(err) // all orders wait
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return consumer.Permanent(err) // a dead letter at once
	}
	// This order waits in the next retry topic. Without a health check, that is also the choice for 502 and 504.
	return err
}
