// Command table serves the newest price of each article from a compacted topic:
//
//	ottla topics create prices --config cleanup.policy=compact
//	echo 'book:{"Cents":1200}' | ottla produce prices -k :
//	curl localhost:8090/prices/book
package main

import (
	"context"
	"encoding/json"
	"log"
	"net/http"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Price is the value of a record.
type Price struct{ Cents int64 }

// prices returns when the table is loaded. The table follows its topic until the client is closed.
func prices(ctx context.Context, cl *client.Client) (http.HandlerFunc, error) {
	table, err := consumer.NewTable(ctx, cl, "prices", consumer.String, consumer.JSON[Price])
	if err != nil {
		return nil, err
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if price, ok := table.Get(r.PathValue("article")); ok {
			_ = json.NewEncoder(w).Encode(price)
		} else {
			http.NotFound(w, r)
		}
	}, nil
}

func main() {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	handler, err := prices(context.Background(), cl)
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("GET /prices/{article}", handler)
	log.Fatal(http.ListenAndServe("localhost:8090", nil))
}
