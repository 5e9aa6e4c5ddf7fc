package pauses

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/pauses"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var libraries = []pauses.Library{pauses.Group, pauses.Classic, pauses.Share, pauses.Pipe, pauses.Stream, franz, saramaLibrary}

// settle is how long the groups rest before an event: long enough for Ottla's heartbeats to reach their slowest pace.
const settle = 25 * time.Second

type kafka struct {
	*testing.T
	nodes    *brokers.Cluster
	adm      *admin.Admin
	services []*pauses.Service
}

func startKafka(t *testing.T) *kafka {
	nodes, err := brokers.OnDisk{Dir: t.TempDir(), Nodes: 3, DefaultGroups: true}.StartKafka(t.Context())
	require.NoError(t, err)
	t.Cleanup(nodes.Stop)
	topics, err := nodes.Connect(t.Context(), nil)
	require.NoError(t, err)
	defer topics.Close()
	cl, err := client.New(client.Seeds(nodes.Addr))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })

	k := &kafka{T: t, nodes: nodes, adm: admin.New(cl)}
	for i, lib := range libraries {
		s := &pauses.Service{T: t, Name: fmt.Sprint("in-", i), Seeds: []string{nodes.Addr}, Library: lib,
			Dial: new(net.Dialer).DialContext}
		require.NoError(t, topics.Create(t.Context(), s.Name, pauses.Partitions))
		if lib.Reader != nil {
			require.NoError(t, topics.Create(t.Context(), s.Output(), pauses.Partitions))
		}
		_, err := k.adm.AlterConfigs(t.Context(),
			admin.ConfigChange{Resource: admin.GroupConfigs(s.Name), Name: "share.auto.offset.reset", Value: "earliest"})
		require.NoError(t, err)
		k.services = append(k.services, s)
	}
	return k
}

// together calls f for all services at once.
func (k *kafka) together(f func(i int, s *pauses.Service)) {
	var all sync.WaitGroup
	for i, s := range k.services {
		all.Go(func() { f(i, s) })
	}
	all.Wait()
}

// silence returns an event that freezes a node.
func (k *kafka) silence() pauses.Deploy {
	const length = 45 * time.Second
	var once sync.Once
	return pauses.Deploy{Name: "a broker's host goes silent", Length: length, Happen: func(*pauses.Service) {
		once.Do(func() {
			quorum, err := k.adm.DescribeQuorum(k.Context())
			require.NoError(k, err)
			pid := k.nodes.Nodes[quorum.Leader%3].PID() // of the node after the controller
			require.NoError(k, syscall.Kill(pid, syscall.SIGSTOP))
			time.Sleep(length)
			require.NoError(k, syscall.Kill(pid, syscall.SIGCONT))
		})
	}}
}

// inTurn returns a result for each library, and leaves each group with three members again. The libraries take turns,
// so that none waits for a processor because of another's deploy. Each group settles during the others' turns.
func (k *kafka) inTurn(event pauses.Deploy, delay time.Duration) []pauses.Result {
	var results []pauses.Result
	for _, s := range k.services {
		results = append(results, s.Measure(delay, event.Length, event.Happen))
		s.Resize(3)
	}
	return results
}

// atOnce returns a result for each library, of an event that hits the cluster.
func (k *kafka) atOnce(event pauses.Deploy, delay time.Duration) []pauses.Result {
	k.electPreferred()
	results := make([]pauses.Result, len(k.services))
	k.together(func(i int, s *pauses.Service) { results[i] = s.Measure(delay, event.Length, event.Happen) })
	return results
}

func TestKafka(t *testing.T) {
	rounds := wiretest.Amount(t, 0)
	if rounds == 0 {
		t.Skip("it measures real time: set OTTLA_EFFORT to a number of rounds, on a quiet machine")
	}
	k := startKafka(t)
	k.together(func(_ int, s *pauses.Service) { s.Start() })
	defer k.together(func(_ int, s *pauses.Service) { s.Stop() })
	time.Sleep(settle)
	k.together(func(_ int, s *pauses.Service) { s.Feed(time.Minute) }) // the brokers compile their code

	head := []string{"the longest wait, in seconds"}
	for _, lib := range libraries {
		head = append(head, lib.Name)
	}
	fmt.Printf("| %s |\n|%s\n", strings.Join(head, " | "), strings.Repeat("---|", len(head)))
	for row := range len(pauses.Deploys) + 1 {
		byLibrary := make([][]pauses.Result, len(libraries))
		measure := k.inTurn
		if row == len(pauses.Deploys) {
			measure = k.atOnce
		}

		var name string
		for round := range rounds {
			event := append(slices.Clone(pauses.Deploys), k.silence())[row]
			name = event.Name
			for i, r := range measure(event, time.Second+time.Duration(round)*1150*time.Millisecond) {
				byLibrary[i] = append(byLibrary[i], r)
			}
		}
		line := []string{name}
		for _, results := range byLibrary {
			line = append(line, cell(results))
		}
		fmt.Printf("| %s |\n", strings.Join(line, " | "))
	}
}

// electPreferred gives a node that was silent its partitions back, and waits until the groups have settled.
func (k *kafka) electPreferred() {
	time.Sleep(settle / 2)
	var all []admin.TopicPartition
	for _, s := range k.services {
		for p := range int32(pauses.Partitions) {
			all = append(all, admin.TopicPartition{Topic: s.Name, Partition: p})
		}
	}
	_, err := k.adm.ElectLeaders(k.Context(), admin.PreferredElection, all...)
	require.NoError(k, err)
	time.Sleep(settle / 2)
}

func cell(results []pauses.Result) string {
	var longest []float64
	repeated, missing := 0, 0
	for _, r := range results {
		longest = append(longest, r.Longest.Seconds())
		repeated += r.Repeated
		missing += r.Missing
	}
	slices.Sort(longest)
	text := fmt.Sprintf("%.2f", longest[len(longest)/2])
	if repeated+missing > 0 {
		text += fmt.Sprintf(" (%d repeated, %d lost)", repeated, missing)
	}
	return text
}
