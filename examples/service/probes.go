package main

import (
	"net/http"

	"github.com/ottla-kafka/ottla/client"
)

// ready fails while no broker responds, or the consumer cannot read. Rebalances, dead letters
// and a database that is down do not fail it: the service can take orders as ever.
func ready(cl *client.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := cl.Ready(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// live fails for what a restart may cure, such as a handler that hangs. An outage of Kafka or of the database restarts
// no instance.
func live(cl *client.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := cl.Live(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}
