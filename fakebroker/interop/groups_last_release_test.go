package interop

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// A service that sets only its group and its topic is deployed from the last release to this tree, and rolled back. The
// same steps with only the last release show how many records may repeat. The members choose no protocol, so a broker
// without KIP-848 gives them the classic one.
func TestAGroupSurvivesADeployFromTheLastReleaseAndARollback(t *testing.T) {
	long(t)
	t.Parallel()
	released := buildWithLastRelease(t, "member")
	present := filepath.Join(t.TempDir(), "member")
	out, err := exec.Command("go", "build", "-o", present, "./peers/testdata/member").CombinedOutput()
	require.NoError(t, err, "%s", out)

	classicOnly := startSmallKafka(t, []string{"group.version=0"}, nil)
	for protocol, addr := range map[admin.GroupType]string{admin.ConsumerGroup: kafkaAddr, admin.ClassicGroup: classicOnly.addr} {
		t.Run(string(protocol), func(t *testing.T) {
			allowed := newRollout(t, addr, protocol, "released").deployAndRollBack(released, released)
			repeats := newRollout(t, addr, protocol, "mixed").deployAndRollBack(released, present)
			assert.LessOrEqual(t, repeats, allowed, "repeated records")

			// Bad records make this tree commit lists, which the last release has to read.
			for name, from := range map[string]string{"mixed-bad": released, "present-bad": present} {
				r := newRollout(t, addr, protocol, name)
				r.badEvery = 499
				repeats = r.deployAndRollBack(from, present)
				if from == present {
					assert.LessOrEqual(t, repeats, allowed, "repeated records beside bad ones")
				}
			}
		})
	}
}

const (
	rolloutPods = 2
	// Each partition has a history. The last one gets no other record, so only the group's start keeps its history unread.
	rolloutPartitions = 7
	rolloutHistory    = 10 * rolloutPartitions
)

// rollout is a group of processes on a topic with steady input. A record's value is "old" in the history, and otherwise
// its number.
type rollout struct {
	*testing.T
	cl       *client.Client
	addr     string
	protocol admin.GroupType
	name     string // of the group and the topic
	pods     []*rolloutPod
	badEvery int // one record in so many has the value "bad" instead; zero for none

	mu       sync.Mutex
	handled  map[string]int // by value
	replayed int            // records of the history that were handled by a pod that has replaced another
}

type rolloutPod struct {
	*process
	handled atomic.Int64
}

func newRollout(t *testing.T, addr string, protocol admin.GroupType, name string) *rollout {
	r := &rollout{T: t, cl: newClient(t, addr), addr: addr, protocol: protocol, name: "rollout-" + name, handled: map[string]int{}}
	createTopic(t, r.cl, admin.NewTopic{Name: r.name, Partitions: rolloutPartitions, Replicas: 1})
	createTopic(t, r.cl, admin.NewTopic{Name: r.name + "-dead", Partitions: 1, Replicas: 1})
	return r
}

// deployAndRollBack checks that no record is lost, and returns how many were repeated.
func (r *rollout) deployAndRollBack(from, to string) (repeats int) {
	p, err := producer.New(r.cl)
	require.NoError(r, err)
	defer p.Close()
	for i := range rolloutHistory {
		record := producer.Record{Topic: r.name, Value: []byte("old")}
		require.NoError(r, p.Submit(r.Context(), record.To(int32(i%rolloutPartitions)), nil))
	}
	require.NoError(r, p.Flush(r.Context()))

	for range rolloutPods {
		r.pods = append(r.pods, r.start(from, false))
	}
	r.awaitCommitted(rolloutHistory)

	writing, stopWriting := context.WithCancel(r.Context())
	defer stopWriting()
	written := make(chan int, 1)
	go func() { written <- r.write(writing, p) }()
	r.replacePods(to)
	r.replacePods(from)
	stopWriting()
	records := <-written

	r.awaitCommitted(rolloutHistory + records)
	for _, pod := range r.pods {
		require.NoError(r, pod.stop(), "%s", pod.log)
	}

	assert.Zero(r, r.replayed, "records of the history that a later pod has handled")
	bad := 0
	for i := range records {
		if r.isBad(i) {
			bad++
			continue
		}
		times := r.handled[fmt.Sprint(i)]
		require.NotZero(r, times, "record %d of %d is lost", i, records)
		repeats += times - 1
	}
	ends, err := admin.New(r.cl).ListOffsets(r.Context(), admin.Latest, admin.TopicPartition{Topic: r.name + "-dead"})
	require.NoError(r, err)
	require.GreaterOrEqual(r, ends[0].Offset, int64(bad), "dead letters")
	r.Logf("%s: %d records, %d repeated; %d bad, %d dead letters", r.name, records, repeats, bad, ends[0].Offset)
	return repeats
}

func (r *rollout) isBad(n int) bool { return r.badEvery > 0 && n%r.badEvery == 3 }

func (r *rollout) start(binary string, replaces bool) *rolloutPod {
	pod := new(rolloutPod)
	cmd := exec.Command(binary, r.addr, r.name)
	cmd.Stdout = &lineWriter{tell: func(value string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.handled[value]++
		pod.handled.Add(1)
		if replaces && value == "old" {
			r.replayed++
		}
	}}
	var err error
	pod.process, err = launch(cmd)
	require.NoError(r, err)
	r.Cleanup(pod.kill)
	return pod
}

// replacePods is a rolling update of Kubernetes: an old pod stops once a new one works.
func (r *rollout) replacePods(binary string) {
	for i, old := range r.pods {
		pod := r.start(binary, true)
		eventually(r, "the new pod handles records", func() bool { return pod.handled.Load() >= 50 })
		r.requireProtocol()
		require.NoError(r, old.stop(), "%s", old.log)
		r.pods[i] = pod
	}
}

func (r *rollout) requireProtocol() {
	groups, err := admin.New(r.cl).DescribeGroups(r.Context(), r.name)
	require.NoError(r, err)
	require.Equal(r, r.protocol, groups[0].Type)
}

// write submits about 500 records a second until ctx is canceled, and returns how many.
func (r *rollout) write(ctx context.Context, p *producer.Producer) (records int) {
	stored := func(_ producer.Ack, err error) { assert.NoError(r, err) }
	for ; ctx.Err() == nil; records++ {
		record := producer.Record{Topic: r.name, Value: fmt.Append(nil, records)}
		if r.isBad(records) {
			record.Value = []byte("bad")
		}
		assert.NoError(r, p.Submit(context.Background(), record.To(int32(records%(rolloutPartitions-1))), stored))
		time.Sleep(2 * time.Millisecond)
	}
	return records
}

// awaitCommitted waits until the group's offsets add up to a number of records.
func (r *rollout) awaitCommitted(records int) {
	eventually(r, fmt.Sprint("the group has committed ", records, " records"), func() bool {
		found, err := admin.New(r.cl).ListGroupOffsets(r.Context(), r.name)
		require.NoError(r, err)
		var sum int64
		for _, o := range found {
			sum += o.Offset
		}
		return sum == int64(records)
	})
}
