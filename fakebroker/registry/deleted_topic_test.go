package registry_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// site is a cluster in virtual time, with the ids that its registries have assigned.
type site struct {
	*testing.T
	k   *fakebroker.Cluster
	cl  *client.Client
	adm *admin.Admin

	mu    sync.Mutex
	sizes map[int]int // by id: the size of the schema, which is a fixed
}

func withSite(t *testing.T, test func(*site), opts ...fakebroker.Option) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, append(opts, cheap)...)
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		require.NoError(t, err)
		t.Cleanup(func() { cl.Close() })
		test(&site{T: t, k: k, cl: cl, adm: admin.New(cl), sizes: map[int]int{}})
	})
}

// node is a registry with its log and a client of its own.
type node struct {
	*registry.Registry
	log wiretest.Log
}

func (s *site) start(opts ...client.Option) *node {
	cl, err := client.New(append(opts, client.Cluster(s.k), client.Logger(slog.New(slog.DiscardHandler)))...)
	require.NoError(s, err)
	s.Cleanup(func() { cl.Close() })
	n := &node{}
	n.Registry, err = registry.New(s.Context(), cl, registry.Logger(n.log.Logger(slog.LevelWarn)))
	require.NoError(s, err)
	s.Cleanup(func() { n.Close() })
	return n
}

func fixed(size int) string { return fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, size) }

// register registers a schema, and fails the test if its id was given to another one.
func (s *site) register(n *node, size int) int {
	status, response := call(n, "POST", fmt.Sprintf("/subjects/s%d/versions", size), body(s.T, "AVRO", fixed(size)))
	var out struct{ ID int }
	if status != http.StatusOK || json.Unmarshal([]byte(response), &out) != nil {
		s.Errorf("register: %d %s", status, response)
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if other, taken := s.sizes[out.ID]; taken && other != size {
		s.Errorf("id %d was given to the sizes %d and %d", out.ID, other, size)
	}
	s.sizes[out.ID] = size
	return out.ID
}

func (s *site) knowsAll(n *node) {
	for id, size := range s.sizes {
		_, text := call(n, "GET", fmt.Sprintf("/schemas/ids/%d/schema", id), "")
		require.JSONEq(s, fixed(size), text)
	}
}

func (s *site) do(n *node, method, path, body string) string {
	status, response := call(n, method, path, body)
	require.Equal(s, http.StatusOK, status, response)
	return clock.ReplaceAllString(response, "")
}

func (s *site) deleteTopic() {
	_, err := s.adm.DeleteTopics(s.Context(), "_schemas")
	require.NoError(s, err)
}

func (s *site) createTopic(partitions int) {
	_, err := s.adm.CreateTopics(s.Context(), admin.NewTopic{Name: "_schemas", Partitions: partitions, Replicas: 1})
	require.NoError(s, err)
}

func (s *site) send(key, value string) {
	p, err := producer.New(s.cl)
	require.NoError(s, err)
	defer p.Close()
	_, err = p.Send(s.Context(), producer.Record{Topic: "_schemas", Key: []byte(key), Value: []byte(value)}.To(0))
	require.NoError(s, err)
}

func (s *site) policy() string {
	configs, err := s.adm.DescribeConfigs(s.Context(), admin.TopicConfigs("_schemas"))
	require.NoError(s, err)
	policy, _ := configs[0].Get("cleanup.policy")
	return policy
}

// unnoticed runs change while the registry with the client id "late" waits for a slow fetch.
func (s *site) unnoticed(change func()) {
	slow := s.k.Inject(fault.Fetch().Client("late").Delay(8 * time.Second))
	time.Sleep(6 * time.Second) // the fetch that the broker holds now must end first
	change()
	slow.Remove()
}

func TestTheStateIsWrittenBackToADeletedTopic(t *testing.T) {
	wiretest.LongTest(t)
	stride := wiretest.Effort(t, 2, 1) // the quick sample has each pair of values, but not each triple
	for i, auto := range []string{"true", "false"} {
		for j, partitions := range []int{0, 1, 3} { // of the topic that is created by hand; 0: none
			for k, then := range []string{"write", "wait", "close"} {
				if (i+j+k)%stride != 0 {
					continue
				}
				t.Run(fmt.Sprint(auto, partitions, then), func(t *testing.T) {
					withSite(t, func(s *site) { s.deleteAndRestart(partitions, then) },
						fakebroker.Config("auto.create.topics.enable", auto))
				})
			}
		}
	}
}

func (s *site) deleteAndRestart(partitions int, then string) {
	n := s.start(client.ClientID("late"))
	for size := 1; size <= 3; size++ {
		s.register(n, size)
	}
	s.do(n, "POST", "/subjects/:.blue:s/versions", body(s.T, "AVRO", `"int"`))
	s.do(n, "POST", "/subjects/gone/versions", body(s.T, "AVRO", `"int"`))
	s.do(n, "DELETE", "/subjects/gone", "")
	s.do(n, "DELETE", "/subjects/gone?permanent=true", "")
	s.do(n, "DELETE", "/subjects/s1", "")
	s.do(n, "PUT", "/config/s2", `{"compatibility":"FULL"}`)
	s.do(n, "PUT", "/mode/s3", `{"mode":"READONLY"}`)
	state := func(n *node) (all []string) {
		for _, path := range []string{"/subjects/s1/versions/1?deleted=true", "/config/s2", "/mode/s3", "/contexts",
			"/subjects/:.blue:s/versions/1", "/subjects?deletedOnly=true"} {
			all = append(all, s.do(n, "GET", path, ""))
		}
		return all
	}
	before := state(n)
	if partitions == 0 {
		s.deleteTopic()
	} else {
		s.unnoticed(func() {
			s.deleteTopic()
			s.createTopic(partitions)
		})
	}
	switch then {
	case "write":
		require.Equal(s, 1005, s.register(n, 5))
		require.Equal(s, 1006, s.register(n, 6))
	case "wait":
		time.Sleep(10 * time.Second)
		s.knowsAll(s.start())
		time.Sleep(3 * time.Minute)
	}
	s.knowsAll(n)
	require.NoError(s, n.Close())
	require.Equal(s, 1, strings.Count(n.log.String(), "\n"), n.log.String())
	require.Contains(s, n.log.String(), "has written its schemas back")
	require.Equal(s, "compact", s.policy())

	n = s.start()
	s.knowsAll(n)
	require.Equal(s, before, state(n))
	require.Greater(s, s.register(n, 7), 4)
}

func TestCloseWritesBackToATopicThatAnotherHasJustCreated(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.start(client.ClientID("late"))
		s.register(n, 1)
		s.k.Inject(fault.CreateTopics().Client("late").Delay(100 * time.Millisecond))
		s.deleteTopic()

		closed := make(chan error)
		go func() { closed <- n.Close() }()
		time.Sleep(50 * time.Millisecond)
		s.createTopic(1)

		require.NoError(s, <-closed)
		s.knowsAll(s.start())
	})
}

func TestRegistriesThatWriteAtOnceSurviveDeletions(t *testing.T) {
	wiretest.LongTest(t)
	for seed := range wiretest.Amount(t, wiretest.Effort(t, 4, 40)) {
		withSite(t, func(s *site) { s.writeBesideDeletions(uint64(seed), 1+seed/2%2) }, fakebroker.Brokers(1+2*(seed%2)))
	}
}

// writeBesideDeletions runs two registries, of which one or both write. The topic is deleted at any moment.
func (s *site) writeBesideDeletions(seed uint64, writers int) {
	nodes := []*node{s.start(), s.start()}
	var writing sync.WaitGroup
	for i, n := range nodes[:writers] {
		writing.Go(func() {
			pauses := rand.New(rand.NewPCG(seed, uint64(i)))
			for size := range 10 {
				time.Sleep(time.Duration(pauses.IntN(4)) * 200 * time.Millisecond)
				s.register(n, 1+i*10+size)
			}
		})
	}
	pauses := rand.New(rand.NewPCG(seed, 2))
	for range 4 {
		time.Sleep(time.Duration(pauses.IntN(5)) * 200 * time.Millisecond)
		s.adm.DeleteTopics(s.Context(), "_schemas") // fails if it is still missing
		if pauses.IntN(3) == 0 {
			time.Sleep(5 * time.Second) // until the registries write again
		}
	}
	writing.Wait()
	time.Sleep(10 * time.Second)
	require.Len(s, s.sizes, 10*writers)
	for _, n := range append(nodes, s.start()) {
		s.knowsAll(n)
	}
}

func TestAnIDThatNoRunningRegistryHasReadIsNotAssignedAgain(t *testing.T) {
	withSite(t, func(s *site) {
		early, late := s.start(), s.start(client.ClientID("late"))
		s.register(late, 1)
		const inContext = "/subjects/:.blue:s/versions"
		s.unnoticed(func() {
			s.register(early, 2)
			require.Contains(s, s.do(early, "POST", inContext, body(s.T, "AVRO", `"int"`)), `"id":1,`)
			require.NoError(s, early.Close())
			s.deleteTopic()
		})
		require.Equal(s, 1002, s.register(late, 3))
		require.Contains(s, s.do(s.start(), "POST", inContext, body(s.T, "AVRO", `"long"`)), `"id":1001,`)
	})
}

func TestTheTopicIsDeletedAgainWhileItIsRestored(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.start()
		s.register(n, 1)
		s.k.Inject(fault.Produce().Times(1).Delay(5 * time.Second))
		s.deleteTopic()
		time.Sleep(3 * time.Second)
		s.deleteTopic()
		time.Sleep(10 * time.Second)
		require.Equal(s, "compact", s.policy())
		s.knowsAll(s.start())
		require.NotContains(s, n.log.String(), "refuses all requests")
	})
}

func TestALateRegistryDoesNotUndoTheWorkOfAnother(t *testing.T) {
	withSite(t, func(s *site) {
		early, late := s.start(), s.start(client.ClientID("late"))
		s.register(late, 1)
		s.do(late, "POST", "/subjects/gone/versions", body(s.T, "AVRO", `"int"`))
		time.Sleep(time.Second)
		s.unnoticed(func() {
			s.deleteTopic()
			s.register(early, 2)
			s.do(early, "DELETE", "/subjects/gone", "")
			s.do(early, "DELETE", "/subjects/gone?permanent=true", "")
		})
		s.register(late, 3)
		for _, n := range []*node{late, s.start()} {
			require.Equal(s, `["s1","s2","s3"]`, s.do(n, "GET", "/subjects?deleted=true", ""))
		}
	})
}

func TestARegistryStopsIfANewOneHasUsedItsIDs(t *testing.T) {
	withSite(t, func(s *site) {
		late := s.start(client.ClientID("late"))
		for size := 1; size <= 3; size++ {
			s.register(late, size)
		}
		var fresh *node
		s.unnoticed(func() {
			s.deleteTopic()
			fresh = s.start()
			s.do(fresh, "POST", "/subjects/other/versions", body(s.T, "AVRO", `"int"`))
		})
		time.Sleep(time.Minute)
		status, response := call(late, "GET", "/schemas/ids/1", "")
		require.Equal(s, http.StatusInternalServerError, status)
		require.Contains(s, response, "another registry has given id 1 to another schema")
		require.Equal(s, 1, strings.Count(late.log.String(), "\n"), late.log.String())
		require.Equal(s, 1004, s.register(fresh, 4))
	})
}

func TestATopicWithOtherDataIsLeftAlone(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.start(client.ClientID("late"))
		s.register(n, 1)
		s.unnoticed(func() {
			s.deleteTopic()
			s.createTopic(1)
			s.send("order", "7")
		})
		time.Sleep(time.Minute)
		status, response := call(n, "GET", "/subjects", "")
		require.Equal(s, http.StatusInternalServerError, status)
		require.Contains(s, response, "has other data (partition 0, offset 0)")
		_, err := registry.New(s.Context(), s.cl)
		require.ErrorContains(s, err, "has other data")
		require.Equal(s, "delete", s.policy())

		s.deleteTopic()
		time.Sleep(time.Minute)
		require.Equal(s, 1002, s.register(n, 2))
		s.knowsAll(s.start())
	})
}

// An earlier release created the deleted topic with the cluster's defaults, and gave id 2 to every later schema.
func TestATopicWithOneIDForTwoSchemasOpens(t *testing.T) {
	withSite(t, func(s *site) {
		s.createTopic(3)
		for size := 2; size <= 3; size++ {
			s.send(fmt.Sprintf(`{"keytype":"SCHEMA","subject":"s%d","version":1,"magic":1}`, size),
				fmt.Sprintf(`{"subject":"s%d","version":1,"id":2,"schema":%q,"deleted":false}`, size, fixed(size)))
		}
		n := s.start()
		require.Contains(s, n.log.String(), "is now compact")
		require.Contains(s, n.log.String(), "one id to several schemas")
		require.Equal(s, "compact", s.policy())
		require.Equal(s, `["s2","s3"]`, s.do(n, "GET", "/subjects", ""))
		for range 2 {
			require.Equal(s, 3, s.register(n, 2))
			require.Equal(s, 4, s.register(n, 3))
		}
		s.knowsAll(n)
	})
}
