package main

import (
	"fmt"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// ready fails while Kafka does not respond, or the consumer has a problem, such as a missing topic or a halted partition. It does not
// fail during a rebalance, when the service can take orders as ever.
func ready(c *consumer.Consumer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if h := c.Client().Health(r.Context()); !h.OK {
			http.Error(w, fmt.Sprintln(h.Err, h.LastError, h.Problems), http.StatusServiceUnavailable)
		}
	}
}

// live fails for what a restart may cure: records wait, and no handler has finished one for two minutes. It sends no
// request, so an outage of Kafka restarts no idle instance. Nor does an outage that the handler reports as Unavailable.
func live(c *consumer.Consumer) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if h := c.Health(); h.Stuck > 2*time.Minute && h.Outage == 0 {
			http.Error(w, fmt.Sprint("no record was done for ", h.Stuck), http.StatusServiceUnavailable)
		}
	}
}
