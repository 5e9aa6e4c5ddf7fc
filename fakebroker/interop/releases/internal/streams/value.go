package streams

import (
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

type (
	record = stream.Record[string, value]
	values = stream.Stream[string, value]
	table  = stream.Table[string, value]
)

// value is the value of all streams and tables. It is an event of an order, or is computed from such events.
type value struct {
	ID                     int // of its newest event
	Order, Customer, State int
	N, Sum                 int64 // of the events that went into it; results are compared by these
	Stamp                  int64 `json:",omitempty"` // the event's time by its producer's clock, in milliseconds
	Bad                    bool  `json:",omitempty"` // the application refuses it
}

// field says what the key of a record is.
type field string

const (
	byOrder    field = "order"
	byCustomer field = "customer"
	byState    field = "state"

	// Only inputs have these keys. They are not in the value, so state needs a KeyBy first.
	byEvent    field = "event"
	byProducer field = "producer"
	byNothing  field = "nothing"
	byMixed    field = "mixed" // after a Merge of different keys
)

func (f field) isInValue() bool { return f == byOrder || f == byCustomer || f == byState }

// of returns the key of a value. The field must be in the value.
func (f field) of(v value) string {
	switch f {
	case byOrder:
		return strconv.Itoa(v.Order)
	case byCustomer:
		return strconv.Itoa(v.Customer)
	}
	return strconv.Itoa(v.State)
}

// total returns the value of an aggregate, whose fields follow from its key.
func total(key string, n, sum int64) value {
	number, _ := strconv.Atoi(key) // field.of wrote it
	return value{Order: number, Customer: number / 2, State: int(n % states), N: n, Sum: sum}
}

// add is an aggregate that does not depend on the order.
func add(a, v value) value {
	if a.ID > v.ID {
		a, v = v, a
	}
	v.N += a.N
	v.Sum += a.Sum
	return v
}

// epoch is when a synctest bubble begins. All times of a scenario are durations since then; a backlog is before it.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func now() time.Duration { return time.Since(epoch) }

func sleepUntil(t time.Duration) { time.Sleep(t - now()) }

// must is for the calls that set a scenario up. If one fails, the run counts as a crash.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
