package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// quotes is the client of the API.
type quotes struct {
	http *http.Client
	url  string
}

type quote struct{ Cents int64 }

// price gets a quote for one order. A retry, a crash or a rebalance can repeat the call, so it has an idempotency key.
func (q quotes) price(ctx context.Context, o order) (cents int64, err error) {
	body, err := json.Marshal(o)
	if err != nil {
		return 0, consumer.Permanent(err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, q.url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", fmt.Sprintf("%x", sha256.Sum256(body))) // o.ID may be invalid in a header
	resp, err := q.http.Do(req)
	if err != nil {
		return 0, q.errorOfCall(ctx, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return 0, q.errorOfStatus(ctx, resp)
	}
	var result quote
	err = json.NewDecoder(resp.Body).Decode(&result)
	return result.Cents, err
}

// errorOfCall tells Session.Transform what to do about a request without a response. One order can cause a timeout, and
// must not stop the others. But if the whole API hangs, good orders must not use up their attempts.
func (q quotes) errorOfCall(ctx context.Context, err error) error {
	op, ok := errors.AsType[*net.OpError](err)
	noConnection := ok && op.Op == "dial"
	if noConnection || (errors.Is(err, context.DeadlineExceeded) && !q.isUp(ctx)) {
		return consumer.Unavailable(err) // all orders wait
	}
	return err
}

// isUp is a health check. Any status will do, except those that a load balancer sends for an API that is down.
func (q quotes) isUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // the handler's time may be up
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, q.url, http.NoBody)
	if err != nil {
		return false
	}
	resp, err := q.http.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false
	}
	return true
}

// errorOfStatus tells Session.Transform what to do about a failed request.
func (q quotes) errorOfStatus(ctx context.Context, resp *http.Response) error {
	err := fmt.Errorf("the quote API responds with %s", resp.Status)
	seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After")) // without it, the usual delay applies
	err = consumer.RetryAfter(err, time.Duration(seconds)*time.Second)
	switch resp.StatusCode {
	case http.StatusTooManyRequests:
		return consumer.Busy(err) // one worker pauses, and the others continue
	case http.StatusUnauthorized, http.StatusServiceUnavailable:
		return consumer.Unavailable(err) // all orders wait
	case http.StatusBadGateway, http.StatusGatewayTimeout: // the cause is this order, or an API that is down
		if !q.isUp(ctx) {
			return consumer.Unavailable(err)
		}
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return consumer.Permanent(err) // a dead letter at once
	}
	return err // this order is retried, and the later output of its partition waits
}

// standIn replaces the API. Each item costs 12.50.
func standIn(w http.ResponseWriter, r *http.Request) {
	var o order
	if err := json.NewDecoder(r.Body).Decode(&o); err != nil || o.Count < 1 {
		http.Error(w, "an order needs a positive Count", http.StatusUnprocessableEntity)
		return
	}
	_ = json.NewEncoder(w).Encode(quote{1250 * o.Count})
}
