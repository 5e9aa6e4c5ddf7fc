// A user's test with Ottla's client and broker. The script .ci/build-cost compares its build with that of ../kfake.
package orders

import (
	"testing"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestAnOrderArrives(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")}); err != nil {
		t.Fatal(err)
	}
	c, err := consumer.New(cl, consumer.Group("shop"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	if err != nil {
		t.Fatal(err)
	}
	for r, err := range c.Records(t.Context()) {
		if err != nil || string(r.Value) != "book" {
			t.Fatalf("read %q with error %v", r.Value, err)
		}
		return
	}
	t.Fatal("read nothing")
}
