package stream_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// smallShop is the shop with other durations, and with all results in the topic "results".
type smallShop struct {
	windows stream.Windows
	remind  time.Duration
	before  func() // is called before each call of a handler; may be nil
}

func (s smallShop) app(opts ...stream.Option) *stream.App {
	pause := func() {
		if s.before != nil {
			s.before()
		}
	}
	app := stream.New("shop", append(opts, stream.DeadLetter("shop-dead"))...)
	orders := stream.From[string, Order](app, "orders")
	customers := stream.From[string, Customer](app, "customers").Table("customers")
	sales := stream.Join(orders, customers, func(o Order, c *Customer) (Sale, bool) {
		if pause(); c == nil || !o.Paid {
			return Sale{}, false
		}
		return Sale{c.Country, o.Cents}, true
	})
	byCountry := stream.KeyBy(sales, "by-country", func(s Sale) string { return s.Country })
	stream.Window(byCountry, "revenue", s.windows, func(sum int64, s Sale) int64 { return sum + s.Cents }).To("results")
	byID := stream.KeyBy(orders, "by-id", func(o Order) string { return o.ID })
	stream.Process(byID, "unpaid", func(r stream.Record[string, Order], state *stream.State[Order], emit func(Order)) error {
		pause()
		err := remind(r, state, emit)
		if !state.Wake.IsZero() {
			state.Wake = r.Time.Add(s.remind)
		}
		return err
	}).To("results")
	return app
}

// input is a record of the shop: an Order or a Customer.
type input struct {
	customer string
	value    any
	at       time.Time
	written  time.Time // when a live record was acknowledged
}

func (in input) topic() string {
	if _, ok := in.value.(Order); ok {
		return "orders"
	}
	return "customers"
}

// results is the shop as a plain loop, for input in the order of its times. It gives the results of the windows that
// have ended by a time. either has the reminders whose payment was made in time, but written too late.
func (s smallShop) results(inputs []input, until time.Time) (lines, either []string) {
	type window struct {
		country string
		start   time.Time
	}
	countries, sums, unpaid := map[string]string{}, map[window]int64{}, map[string]input{}
	reminder := func(in input) string { return in.value.(Order).ID + "=" + string(bytesOf(in.value)) }
	for _, in := range inputs {
		switch v := in.value.(type) {
		case Customer:
			countries[in.customer] = v.Country
		case Order:
			if !v.Paid {
				unpaid[v.ID] = in
				continue
			}
			if country, known := countries[in.customer]; known {
				size := s.windows.Size.Milliseconds()
				sums[window{country, time.UnixMilli(in.at.UnixMilli() / size * size).UTC()}] += v.Cents
			}
			if order, ok := unpaid[v.ID]; ok && in.at.Before(order.at.Add(s.remind)) {
				if delete(unpaid, v.ID); !in.written.Before(order.at.Add(s.remind)) {
					either = append(either, reminder(order))
				}
			}
		}
	}
	for w, sum := range sums {
		if end := w.start.Add(s.windows.Size); !end.After(until) {
			lines = append(lines, w.country+"="+string(bytesOf(stream.Windowed[int64]{Start: w.start, End: end, Value: sum})))
		}
	}
	for _, in := range unpaid {
		lines = append(lines, reminder(in))
	}
	slices.Sort(lines)
	return lines, either
}

var countries = []string{"de", "fr", "it", "jp", "us"}

// shopper makes the values of a shop's input.
type shopper struct {
	intN      func(int) int
	customers int
	orders    int
	unpaid    []input
}

func (s *shopper) next() input {
	customer := fmt.Sprint("c", s.intN(s.customers))
	switch n := s.intN(10); {
	case n < 2:
		return input{customer: customer, value: Customer{countries[s.intN(len(countries))]}}
	case n < 6 && len(s.unpaid) > 0:
		i := len(s.unpaid) - 1 - s.intN(min(len(s.unpaid), 8))
		in := s.unpaid[i]
		s.unpaid = slices.Delete(s.unpaid, i, i+1)
		order := in.value.(Order)
		order.Paid = true
		return input{customer: in.customer, value: order}
	}
	s.orders++
	s.unpaid = append(s.unpaid, input{customer: customer, value: Order{ID: fmt.Sprint("o", s.orders), Cents: int64(1 + s.intN(1000))}})
	return s.unpaid[len(s.unpaid)-1]
}
