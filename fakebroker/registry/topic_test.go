package registry_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Two registries write to one subject at once. Each schema gets an id and a version of its own, and a registry that starts later knows
// them all.
func TestRegistriesShareATopic(t *testing.T) {
	const each = 5
	k := fakebroker.Start(t)
	one, two := registry.Start(t, k, registry.Compatibility("NONE")), registry.Start(t, k, registry.Compatibility("NONE"))
	ids, versions := map[int]bool{}, map[int]bool{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for i, r := range []*registry.Server{one, two, one, two} {
		all.Go(func() {
			for n := range each {
				status, body := call(r, "POST", "/subjects/s/versions", fmt.Sprintf(`{"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":%d}"}`, 1+i*each+n))
				var out struct{ ID, Version int }
				if status != 200 || json.Unmarshal([]byte(body), &out) != nil {
					t.Errorf("%d %s", status, body)
					return
				}
				mu.Lock()
				ids[out.ID], versions[out.Version] = true, true
				mu.Unlock()
			}
		})
	}
	all.Wait()
	require.Len(t, ids, 4*each)
	require.Len(t, versions, 4*each)
	for _, r := range []*registry.Server{one, two, registry.Start(t, k)} {
		// When a registry responds to a write, it has applied all earlier writes.
		status, _ := call(r, "PUT", "/config/other", `{"compatibility":"NONE"}`)
		require.Equal(t, 200, status)
		_, body := call(r, "GET", "/subjects/s/versions", "")
		require.Equal(t, 4*each, strings.Count(body, ",")+1)
	}
}

// An id that was given away stays with its schema, also when that is gone and a registry reads what compaction has left of the topic.
func TestNoIDIsUsedTwice(t *testing.T) {
	k := fakebroker.Start(t)
	r := registry.Start(t, k)
	do := func(r *registry.Server, method, path, body string) string {
		status, answer := call(r, method, path, body)
		require.Equal(t, 200, status, answer)
		return answer
	}
	do(r, "POST", "/subjects/s/versions", `{"schema":"\"string\""}`)
	do(r, "DELETE", "/subjects/s", "")
	do(r, "DELETE", "/subjects/s?permanent=true", "")
	written, err := k.TopicRecords(t.Context(), "_schemas", 1)
	require.NoError(t, err)
	last := map[string][]byte{}
	for _, record := range written {
		last[string(record.Key)] = record.Value
	}
	compacted := fakebroker.Start(t, func(s *fakebroker.Settings) {
		s.Topics = []fakebroker.TopicSpec{{Name: "_schemas", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}}
	})
	cl, err := client.New(client.Cluster(compacted))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	for key, value := range last {
		if value != nil {
			_, err := p.Send(t.Context(), producer.Record{Topic: "_schemas", Key: []byte(key), Value: value})
			require.NoError(t, err)
		}
	}
	require.Contains(t, do(registry.Start(t, compacted), "POST", "/subjects/s/versions", `{"schema":"\"long\""}`), `"id":2,`)
}

func TestCloseEndsAWriteThatWaitsForTheCluster(t *testing.T) {
	for _, written := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			k, quiet := fakebroker.Start(t), slog.New(slog.DiscardHandler)
			cl, err := client.New(client.Cluster(k), client.CloseTimeout(200*time.Millisecond), client.Logger(quiet))
			require.NoError(t, err)
			defer cl.Close()
			r, err := registry.New(t.Context(), cl, registry.Logger(quiet))
			require.NoError(t, err)
			if written {
				call(r, "PUT", "/config", `{"compatibility":"FULL"}`)
			}
			require.NoError(t, k.Stop(t.Context()))
			statuses := make([]int, 4) // the first write runs, and the others wait for it
			var writing sync.WaitGroup
			for i := range statuses {
				writing.Go(func() { statuses[i], _ = call(r, "PUT", "/config", `{"compatibility":"NONE"}`) })
			}
			time.Sleep(time.Second)
			began := time.Now()
			r.Close()
			writing.Wait()
			require.Less(t, time.Since(began), time.Second)
			require.Equal(t, []int{503, 503, 503, 503}, statuses)
			for _, method := range []string{"GET", "PUT"} {
				status, _ := call(r, method, "/config", `{"compatibility":"NONE"}`)
				require.Equal(t, 503, status, "%s after Close", method)
			}
		})
	}
}

func TestARegistryWorksAgainAfterALongOutage(t *testing.T) {
	wiretest.LongTest(t)
	faults := map[string][]int32{"kill all": nil, "pause all": nil, "kill two": {1, 2}}
	for fault, brokers := range wiretest.QuickCases(t, faults, "pause all", "kill two") {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, quiet := fakebroker.Start(t, fakebroker.Brokers(3), cheap), slog.New(slog.DiscardHandler)
				cl, err := client.New(client.Cluster(k), client.Logger(quiet))
				require.NoError(t, err)
				defer cl.Close()
				r, err := registry.New(t.Context(), cl, registry.Logger(quiet))
				require.NoError(t, err)
				defer r.Close()
				call(r, "POST", "/subjects/a/versions", `{"schema":"\"string\""}`)
				down, up := k.Kill, k.Restart
				if fault == "pause all" {
					down, up = k.Pause, k.Resume
				}
				require.NoError(t, down(t.Context(), brokers...))
				time.Sleep(3 * time.Minute)
				status, body := call(r, "GET", "/schemas/ids/1", "")
				require.Equal(t, 200, status, body)
				require.NoError(t, up(t.Context(), brokers...))
				time.Sleep(20 * time.Second)
				status, body = call(r, "POST", "/subjects/b/versions", `{"schema":"\"int\""}`)
				require.Equal(t, 200, status, body)
				require.Contains(t, body, `"id":2`)
			})
		})
	}
}
