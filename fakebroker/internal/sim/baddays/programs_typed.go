//go:build explore

package baddays

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
)

func (p *process) runTyped(ctx context.Context) error {
	reg, err := serde.NewRegistry(serde.URL("http://registry.invalid"), serde.Transport(registry{p.cell}))
	if err != nil {
		return err
	}
	defer reg.Close()
	out, err := producer.New(p.client)
	if err != nil {
		return err
	}
	return reading(func(p *process, ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error {
		return sendAndRead(ctx, out, c, reg, printer(func(line []byte) error {
			return handle(ctx, consumer.Record{Value: line})
		}))
	})(p, ctx)
}

// printer gets the orders that the example prints.
type printer func(line []byte) error

// Write implements io.Writer.
func (p printer) Write(line []byte) (int, error) { return len(line), p(line) }

// avroOrder encodes an order. Its schema gets a new id after a minute, so that the registry is needed in the trouble.
func avroOrder(rec *days.Record) (string, []byte) {
	value := []byte{0, 0, 0, 0, 1}
	if rec.Made > time.Minute {
		value[4] = 2
	}
	text := func(s string) {
		value = binary.AppendVarint(value, int64(len(s)))
		value = append(value, s...)
	}
	text("order-" + rec.ID)
	value = binary.AppendVarint(value, 1999)
	text("EUR")
	return rec.Key, value
}

// registry has the example's schema under each id. It needs no socket, which would stop virtual time.
type registry struct{ cell *Cell }

// RoundTrip implements http.RoundTripper.
func (r registry) RoundTrip(*http.Request) (*http.Response, error) {
	if r.cell.day.registryDown && r.cell.Run.Troubled() {
		return nil, errors.New("the registry refuses connections")
	}
	response := httptest.NewRecorder()
	err := json.NewEncoder(response).Encode(map[string]any{"id": 1, "schema": orderSchema})
	return response.Result(), err
}

// The other types of the program with a Mux.
type (
	// Refund is the value of the second topic.
	Refund struct{ ID string }
	// Payout is the value of the third.
	Payout struct{ ID string }

	typed[V any] = func(context.Context, consumer.TypedRecord[string, V]) error
)

func jsonOrder(rec *days.Record) (string, []byte) {
	return rec.Key, []byte(`{"ID":"order-` + rec.ID + `"}`)
}

func (p *process) runThreeTopics(ctx context.Context) error {
	return p.runMux(ctx, p.client, only[Order](p, "orders"), only[Refund](p, "refunds"), only[Payout](p, "payouts"))
}

// only returns the handler of one topic. A record of another one is never finished.
func only[V any](p *process, topic string) typed[V] {
	return func(ctx context.Context, r consumer.TypedRecord[string, V]) error {
		if r.Raw.Topic != topic {
			return nil
		}
		return p.handle(ctx, r.Raw)
	}
}
