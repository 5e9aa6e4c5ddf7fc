// Command inorder posts the records of the topic events to an API, in the order of each key. A record that fails is
// tried again after 1, 2, 4 seconds and so on. Meanwhile only its key waits, also across restarts and rebalances. Retry
// topics (see the example retries) would let later records of the key overtake it.
//
// The topic inorder-failed gets the records that have failed eight times. inorder-dead gets those for which the key's
// queue has no room. The API may get a record twice, because a transaction covers only Kafka.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

func main() {
	url := flag.String("url", "http://localhost:8000/events", "where to post the records")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second)) // it applies to each Close
	if err != nil {
		log.Fatal(err)
	}

	err = inOrder(post(*url)).Run(ctx, cl)
	if err == context.Cause(ctx) { // only a signal; errors.Is would also hide a last commit that has failed
		err = nil
	}
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}

func post(url string) sender {
	api := &http.Client{Timeout: 2 * time.Second} // well below the 10 s that a transaction may take
	return func(ctx context.Context, event string) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(event))
		if err != nil {
			return err
		}
		resp, err := api.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode/100 != 2 {
			return errors.New(resp.Status)
		}
		return nil
	}
}
