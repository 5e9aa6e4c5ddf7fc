package main

import (
	"fmt"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// ready fails while no broker responds, or the consumer cannot read. Rebalances, dead letters
// and a database that is down do not fail it: the service can take orders as ever.
func ready(c *consumer.Consumer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if h := c.Client().Health(r.Context()); !h.OK {
			http.Error(w, fmt.Sprintln(h.Err, h.LastError, h.Problems), http.StatusServiceUnavailable)
		}
	}
}

// live fails for what a restart may cure: a call of the handler has hung for longer than a Send can wait. An outage of
// Kafka or of the database restarts no instance.
func live(c *consumer.Consumer) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if h := c.Health(); h.Stuck > 200*time.Second && h.Outage == 0 {
			http.Error(w, fmt.Sprint("no record was done for ", h.Stuck), http.StatusServiceUnavailable)
		}
	}
}
