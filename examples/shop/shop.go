package main

import (
	"time"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// Order is written when it is placed, and again when it is paid. Its key is the customer.
type Order struct {
	ID    string
	Cents int64
	Paid  bool
}

// Customer is a row of the table of customers.
type Customer struct{ Country string }

// Sale is a paid order of a known customer.
type Sale struct {
	Country string
	Cents   int64
}

func shop() *stream.App {
	app := stream.New("shop", stream.DeadLetter("shop-dead"))
	orders := stream.From[string, Order](app, "orders")
	customers := stream.From[string, Customer](app, "customers").Table("customers")

	sales := stream.Join(orders, customers, func(o Order, c *Customer) (Sale, bool) {
		if c == nil || !o.Paid {
			return Sale{}, false
		}
		return Sale{c.Country, o.Cents}, true
	})
	byCountry := stream.KeyBy(sales, "by-country", func(s Sale) string { return s.Country })
	hourly := stream.Windows{Size: time.Hour, Grace: time.Minute, Idle: time.Minute}
	stream.Window(byCountry, "revenue", hourly, func(sum int64, s Sale) int64 { return sum + s.Cents }).To("revenue")

	byID := stream.KeyBy(orders, "by-id", func(o Order) string { return o.ID })
	stream.Process(byID, "unpaid", remind).To("reminders")
	return app
}

func remind(r stream.Record[string, Order], s *stream.State[Order], emit func(Order)) error {
	switch {
	case s.Woke:
		emit(s.Value)
		s.Value = Order{}
	case r.Value.Paid:
		*s = stream.State[Order]{} // deletes state and timer
	default:
		s.Value, s.Wake = r.Value, r.Time.Add(30*time.Minute)
	}
	return nil
}
