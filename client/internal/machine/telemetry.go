package machine

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Telemetry decides when a client sends GetTelemetrySubscriptions and PushTelemetry (KIP-714).
//
//	Begin --> get subscription --no metrics wanted--> get it again after the interval
//	           |  <--the subscription has changed-----+
//	           +--metrics wanted--> push, every interval
//
// A non-retriable error stops it.
type Telemetry struct {
	Rand backoff.Rand

	subscription message.GetTelemetrySubscriptionsResponse // the latest one; it has the client instance id
	pushing      bool                                      // the next request is a push
	due          time.Time                                 // zero: never
}

const (
	// telemetryDelay keeps the first request from delaying the first records. A program that exits sooner sends none.
	telemetryDelay = time.Second
	// telemetryInterval is the interval if the broker has not given one.
	telemetryInterval = 5 * time.Minute
	// telemetryRetry is the wait after a request without a response.
	telemetryRetry = time.Minute
	// minTelemetryInterval is the shortest interval that the client accepts. Brokers have the same limit.
	minTelemetryInterval = 100 * time.Millisecond
)

// Begin schedules the first request, once a broker that supports telemetry is connected.
func (t *Telemetry) Begin(now time.Time) { t.due = now.Add(telemetryDelay) }

// Due is when the next request has to be sent; zero for never.
func (t *Telemetry) Due() time.Time { return t.due }

// Pushing reports whether the next request is PushTelemetry, and not GetTelemetrySubscriptions.
func (t *Telemetry) Pushing() bool { return t.pushing }

// Subscription returns the latest subscription. Its ClientInstanceId is zero before the first response.
func (t *Telemetry) Subscription() *message.GetTelemetrySubscriptionsResponse { return &t.subscription }

// Wants reports whether the subscription includes a metric.
func (t *Telemetry) Wants(name string) bool {
	return slices.ContainsFunc(t.subscription.RequestedMetrics, func(prefix string) bool {
		return prefix == "*" || strings.HasPrefix(name, prefix)
	})
}

// Asked handles the result of GetTelemetrySubscriptions. err may be the response's error code.
func (t *Telemetry) Asked(now time.Time, resp *message.GetTelemetrySubscriptionsResponse, err error) {
	if err != nil {
		t.failed(now, err)
		return
	}
	t.subscription, t.pushing = *resp, len(resp.RequestedMetrics) > 0
	wait := t.interval()
	if t.pushing { // so that clients that began together do not push together
		wait = time.Duration(float64(wait) * (0.5 + t.Rand.Float64()))
	}
	t.due = now.Add(wait)
}

// Pushed handles the result of PushTelemetry.
func (t *Telemetry) Pushed(now time.Time, err error) {
	if err != nil {
		t.failed(now, err)
		return
	}
	t.due = now.Add(t.interval())
}

func (t *Telemetry) interval() time.Duration {
	if t.subscription.PushIntervalMs <= 0 {
		return telemetryInterval
	}
	return max(time.Duration(t.subscription.PushIntervalMs)*time.Millisecond, minTelemetryInterval)
}

func (t *Telemetry) failed(now time.Time, err error) {
	var code errcode.Code
	switch {
	case !errors.As(err, &code):
		t.Postponed(now)
	case t.pushing && (code == errcode.UnknownSubscriptionId || code == errcode.UnsupportedCompressionType):
		t.pushing, t.due = false, now
	case code == errcode.ThrottlingQuotaExceeded || code == errcode.TelemetryTooLarge || code.Retriable():
		t.due = now.Add(t.interval())
	default:
		t.pushing, t.due = false, time.Time{}
	}
}

// Postponed schedules a retry when there was no connection or no response.
func (t *Telemetry) Postponed(now time.Time) { t.due = now.Add(min(t.interval(), telemetryRetry)) }

// End stops telemetry after the terminating push.
func (t *Telemetry) End() { t.pushing, t.due = false, time.Time{} }
