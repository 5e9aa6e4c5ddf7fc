package service

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

var (
	errDatabase = errors.New("the database is down")
	errFlaky    = errors.New("the handler fails for now")
	errPoison   = errors.New("the handler refuses the record")
)

// handler is the business logic of one process.
type handler struct {
	*fixture
	decode        consumer.Decoder[event]
	decodesItself bool // it calls decode, and the typed consumer does not
}

func (p *pod) newHandler() *handler {
	h := &handler{fixture: p.fixture, decode: p.newDecoder()}
	if p.schemas != nil && draw.Chance("handlerDecodes", 0.25) {
		draw.Say("The handler calls Decode itself.")
		h.decodesItself = true
	}
	return h
}

func (h *handler) decodeBeforeCall(topic string, headers consumer.Headers, data []byte) (event, error) {
	if h.decodesItself {
		return event{}, nil
	}
	return h.decode(topic, headers, data)
}

// handleRaw is handle for the ways to read that have no types.
func (h *handler) handleRaw(ctx context.Context, r consumer.Record) error {
	value, err := h.decodeBeforeCall(r.Topic, r.Headers, r.Value)
	if err != nil {
		return err
	}
	return h.handle(ctx, typedRecord{Raw: r, Value: value})
}

func (h *handler) handle(ctx context.Context, r typedRecord) error {
	it := h.itemOf(r.Raw.Headers)
	if err := sleep(ctx, it.work); err != nil {
		return err
	}
	if err := h.attempt(r); err != nil {
		return err
	}
	if !h.pipes() {
		h.checkOrder(it, r.Raw)
		h.settle(it, &it.handled)
	}
	return nil
}

// handleBatch writes a batch in the time of one record. It names the records that fail, or fails as a whole.
func (h *handler) handleBatch(ctx context.Context, batch []typedRecord) error {
	if err := sleep(ctx, h.itemOf(batch[0].Raw.Headers).work); err != nil {
		return err
	}
	failed := consumer.BatchErrors{}
	for i, r := range batch {
		err := h.attempt(r)
		if err == nil {
			continue
		}
		if consumer.IsUnavailable(err) || !draw.Chance("BatchErrors", 0.5) {
			return err
		}
		draw.Say("The handler returns BatchErrors.")
		failed[i] = err
	}

	for i, r := range batch {
		if it := h.itemOf(r.Raw.Headers); failed[i] == nil {
			h.settle(it, &it.handled)
		}
	}
	if len(failed) > 0 {
		return failed
	}
	return nil
}

// attempt is the work for one record. It takes no time but that of the registry.
func (h *handler) attempt(r typedRecord) error {
	if h.decodesItself {
		value, err := h.decode(r.Raw.Topic, r.Raw.Headers, r.Raw.Value)
		if consumer.IsUnavailable(err) {
			return err
		} else if err != nil {
			return consumer.Permanent(err)
		}
		r.Value = value
	}

	it := h.itemOf(r.Raw.Headers)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastCall = h.now()
	if t := h.during(databaseDown); t != nil && (t.how == "Unavailable" || h.marksOutages) {
		return consumer.Unavailable(errDatabase)
	} else if t != nil {
		return errDatabase
	}
	if it.role == wanted && r.Value.ID != int64(it.id) {
		h.out.Add(wrongValues, 1)
	}

	it.calls++
	switch {
	case it.poison && draw.Chance("Permanent", 0.5):
		draw.Say("The handler marks bad records as Permanent.")
		return consumer.Permanent(errPoison)
	case it.poison:
		return errPoison
	case it.calls <= it.failures:
		return errFlaky
	}
	return nil
}

// isWorthRetrying is the decision of a program that retries by itself.
func (h *handler) isWorthRetrying(err error, r consumer.Record) bool {
	return consumer.IsUnavailable(err) || (err != nil && h.itemOf(r.Headers).role == wanted)
}

type keyInPartition struct {
	client.TopicPartition
	key string
}

// checkOrder counts a record that is first handled after a later one of its key. Retry topics and redrives give a
// record another place, so it does not count there.
func (f *fixture) checkOrder(it *item, r consumer.Record) {
	if !f.is("Run", "Records") || it.key == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if it.handled > 0 || it.calls > 1 || r.Offset != it.offset {
		return
	}
	key := keyInPartition{it.topicPartition(), string(it.key)}
	if it.offset < f.newestOffset[key] && !f.hasHadDatabaseOutage() {
		f.out.Add(reordered, 1)
	}
	f.newestOffset[key] = max(f.newestOffset[key], it.offset)
}

func (f *fixture) hasHadDatabaseOutage() bool {
	for _, t := range f.faults {
		if t.kind == databaseDown && t.from <= f.now() {
			return true
		}
	}
	return false
}

// settle notes that the service is done with a record, and counts in which way.
func (f *fixture) settle(it *item, count *int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	*count++
	if !it.settled {
		it.settled, it.settledAt = true, f.now()
		f.lastProgress = f.now()
	}
}
