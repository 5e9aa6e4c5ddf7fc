package shapes

import (
	"fmt"
	"math/rand/v2"
)

// Order is the value of the shape Orders.
type Order struct {
	ID       string `json:"id" avro:"id"`
	Customer int32  `json:"customer" avro:"customer"`
	Items    []Item `json:"items" avro:"items"`
}

// Item is a part of an Order.
type Item struct {
	SKU      string `json:"sku" avro:"sku"`
	Title    string `json:"title" avro:"title"`
	Quantity int32  `json:"quantity" avro:"quantity"`
}

// Sum implements Document.
func (o Order) Sum() uint64 {
	sum := uint64(o.Customer) + uint64(len(o.ID))
	for _, item := range o.Items {
		sum += uint64(item.Quantity) + uint64(len(item.Title))
	}
	return sum
}

func newOrder(random *rand.Rand, word func() string, size int) []byte {
	b := fmt.Appendf(nil, `{"id":"%016x","customer":%d,"items":[`, random.Uint64(), random.IntN(1e6))
	for len(b) < size-40 {
		b = fmt.Appendf(b, `{"sku":"SKU-%05d","title":"%s %s","quantity":%d},`,
			random.IntN(50_000), word(), word(), 1+random.IntN(5))
	}
	return append(b[:len(b)-1], "]}"...)
}
