package console_test

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
)

// A program of its own serves a console. In a test, Start does all of this in one line.
func ExampleNew() {
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	k, err := fakebroker.New(fakebroker.Topic("orders", 6))
	must(err)
	defer k.Close()
	cl, err := client.New(client.Cluster(k)) // or any Kafka: client.Seeds("localhost:9092")
	must(err)
	defer cl.Close()
	c, err := console.New(cl, console.ReadOnly())
	must(err)
	srv := httptest.NewServer(c) // or http.ListenAndServe("localhost:8080", c)
	defer srv.Close()
	defer c.Close() // first, to end the streams of open pages

	res, err := http.Get(srv.URL + "/api/topics")
	must(err)
	defer res.Body.Close()
	var topics []struct {
		Name       string
		Partitions []struct{ Leader int }
	}
	must(json.NewDecoder(res.Body).Decode(&topics))
	fmt.Println(topics[0].Name, len(topics[0].Partitions))
	// Output: orders 6
}

func TestStartServesUntilTheTestEnds(t *testing.T) {
	var url string
	t.Run("orders", func(t *testing.T) {
		url = console.Start(t, fakebroker.Start(t, fakebroker.Topic("orders", 6))).URL
		res, err := http.Get(url + "/topics/orders")
		require.NoError(t, err)
		res.Body.Close()
		require.Equal(t, 200, res.StatusCode)
	})
	_, err := http.Get(url)
	require.Error(t, err)
}
