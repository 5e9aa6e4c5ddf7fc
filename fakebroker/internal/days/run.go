package days

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// Service is the program that lives through a day.
type Service struct {
	// Cluster has options for the cluster, such as further topics.
	Cluster []fakebroker.Option
	// Operator has options for the day's own clients.
	Operator []client.Option
	// Topics get the traffic. Most trouble is at the first; the last is the one that may be missing.
	Topics []string
	// Output is the topic that a consumer writes its results to, if there is one.
	Output string
	// Produces means that the service gets the traffic from Run.Offers, and writes it.
	Produces bool
	// Coordinated means that it has a group or a transactional id.
	Coordinated bool
	// Message returns the form of a record in Kafka.
	Message func(*Record) producer.Record
	// Run is one process from its start to its end. It returns when ctx ends.
	Run func(context.Context, *Process) error
	// Restart is the time between the end of a process and the start of the next. 0: ten seconds.
	Restart time.Duration
	// Foreign means that the day knows nothing of the service's code. It then finds out which topics the service writes
	// to, and when it is busy.
	Foreign bool
	// Log gets a line for each event of the day. It may be nil.
	Log func(string)
}

// Run is one day of one service. Its times count from the end of New.
type Run struct {
	Day     Day
	Service *Service
	Cluster *fakebroker.Cluster
	// Offers has the bursts for a service that produces.
	Offers chan []*Record

	// Read these when Live has returned.
	Began, Ended time.Duration // the trouble
	Records      []*Record
	Processes    []*Process
	Deployed     time.Duration // when the deploy started the new process of a foreign service
	Replaced     time.Duration // when it stopped the old one
	TrafficEnded time.Duration
	Outputs      []Output // of a foreign service
	Lacking      string   // the result of Day.Lacks
	strays       []string // see Strays

	t      *testing.T
	ctx    context.Context
	start  time.Time
	admin  *admin.Admin
	feeder *producer.Producer
	topics map[string]fakebroker.TopicSpec

	troubled atomic.Bool
	quiet    atomic.Bool  // one partition gets no records
	missing  atomic.Bool  // the last topic does not exist
	added    atomic.Int32 // partitions of the first topic
	killIn   atomic.Int32 // so many calls of Done from now, a process is killed; none is if that is 0 or less
	database database
	pod      atomic.Pointer[pod]
	newest   atomic.Pointer[Process]
	running  sync.WaitGroup // the processes

	mu sync.Mutex // protects Records, their fields, Processes and strays
}

// operator is the client id, user and transactional id of the day's own client.
const operator = "ottla-days"

// IdleCheaply has settings that clients cannot see, and that spare most of the CPU of a cluster with little traffic.
var IdleCheaply = fakebroker.Properties(map[string]string{
	"offsets.topic.num.partitions":                  "1",
	"transaction.state.log.num.partitions":          "1",
	"share.coordinator.state.topic.num.partitions":  "1",
	"metadata.max.idle.interval.ms":                 "0",
	"replica.fetch.wait.max.ms":                     "5000",
	"replica.high.watermark.checkpoint.interval.ms": "60000",
})

// KafkasGroupDelay delays the first rebalance of a classic group as Apache Kafka does. It belongs to the pauses that a
// service has in production.
var KafkasGroupDelay = fakebroker.Config("group.initial.rebalance.delay.ms", "3000")

// Quiet hides from a cluster whether its test has failed, so that it prints no report.
type Quiet struct{ fakebroker.TB }

// New starts the cluster of a day. Call it inside testing/synctest.
func New(t *testing.T, d Day, s *Service) *Run {
	r := &Run{Day: d, Service: s, Offers: make(chan []*Record, 1000), t: t, ctx: t.Context()}
	r.Cluster = fakebroker.Start(Quiet{t}, slices.Concat([]fakebroker.Option{IdleCheaply, KafkasGroupDelay}, s.Cluster, d.Cluster,
		[]fakebroker.Option{r.complete})...)
	t.Cleanup(func() { _ = r.Cluster.Kill(context.Background()) }) // faster than a clean stop

	cl := r.Client()
	r.admin = admin.New(cl)
	var err error
	r.feeder, err = producer.New(cl, producer.DeliveryTimeout(time.Hour), producer.BufferMemory(1<<30))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.feeder.Abandon)

	if d.Prepare != nil {
		d.Prepare(r)
	}
	if s.Foreign {
		// Without latency, a client that retries at once would stop virtual time, and so the end of the trouble.
		r.Cluster.Net().Delay(latency, fakebroker.Clients)
	}
	r.start = time.Now()
	return r
}

// latency is that of the network between the cluster and a foreign service.
const latency = time.Millisecond

// complete adds what the day needs to the settings of the service.
func (r *Run) complete(s *fakebroker.Settings) {
	if s.Brokers >= 3 {
		fakebroker.Config("default.replication.factor", "3")(s)
		fakebroker.Config("min.insync.replicas", "2")(s)
	}
	if len(s.Users) > 0 {
		fakebroker.User(operator, operator)(s)
	}
	for _, name := range r.Service.Topics {
		if !slices.ContainsFunc(s.Topics, func(t fakebroker.TopicSpec) bool { return t.Name == name }) {
			fakebroker.Topic(name, 3)(s)
		}
	}
	r.topics = map[string]fakebroker.TopicSpec{}
	for _, t := range s.Topics {
		r.topics[t.Name] = t
	}
}

// Client returns a client that quotas, slow requests and expired logins spare. It closes with the test.
func (r *Run) Client(opts ...client.Option) *client.Client {
	opts = append(opts, client.ReconnectBackoff(time.Second, 5*time.Second)) // cheaper in an outage
	opts = append(opts, client.Cluster(r.Cluster), client.ClientID(operator), client.Logger(nil), client.Jitter(1))
	opts = append(opts, r.Service.Operator...)
	if authenticates(r.Service) {
		opts = append(opts, client.SASL(sasl.Plain(sasl.User(operator, operator))))
	}
	cl, err := client.New(opts...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// The parts of a day.
const (
	serviceStart  = 2 * time.Second
	beforeTrouble = time.Minute
	afterTrouble  = 2 * time.Minute
	// ToCatchUp is how long the day waits for progress after the traffic. It is above metadata.max.age.ms.
	ToCatchUp = 6 * time.Minute
	// toBegin is that time for a foreign service that has done no record yet. It may delay all, or collect long batches.
	toBegin = time.Hour
)

// Live runs the day. After the traffic it waits until no record is open, or the service has stalled.
func (r *Run) Live(open func(*Record) bool) {
	time.AfterFunc(serviceStart, func() { r.pod.Store(r.newPod()) })
	var traffic sync.WaitGroup
	feeding, stopFeeding := context.WithCancel(r.ctx)
	traffic.Go(func() { r.feed(feeding) })

	time.Sleep(time.Second) // keeps the trouble and the deploy away from the moment of a burst
	if !r.Day.AtStart {
		time.Sleep(beforeTrouble)
		r.observe()
	}
	if r.Lacking == "" {
		r.liveTrouble()
		time.Sleep(afterTrouble)
	}

	stopFeeding()
	traffic.Wait()
	r.TrafficEnded = r.Now()
	r.catchUp(open)
	r.pod.Load().stop()
	r.awaitProcesses()
}

// catchUp waits for the open records. The speed of a foreign service is its own affair, so the wait starts again
// whenever it has finished one.
func (r *Run) catchUp(open func(*Record) bool) {
	left, since := len(r.Select(open)), r.Now()
	for left > 0 && r.Now()-since < r.stallTimeout() {
		time.Sleep(interval)
		before := left
		left = len(r.Select(open))
		if left < before && r.Service.Foreign {
			since = r.Now()
		}
	}
}

// stallTimeout returns how long a service may finish no record. A foreign one that waits on purpose has shown that
// with its first record, and gets that time in addition.
func (r *Run) stallTimeout() time.Duration {
	if !r.Service.Foreign {
		return ToCatchUp
	}
	timeout, firstDone := toBegin, time.Duration(math.MaxInt64)
	r.update(func() {
		for _, rec := range r.Records {
			if rec.Times > 0 && rec.Done < firstDone {
				timeout, firstDone = ToCatchUp+rec.Done-rec.Made, rec.Done
			}
		}
	})
	return timeout
}

// observe notes what a foreign service does while all is well. One with long batches gets the time for its first.
func (r *Run) observe() {
	if r.Service.Foreign {
		isDone := func(rec *Record) bool { return rec.Times > 0 }
		for limit := r.Now() + Length; r.Now() < limit && len(r.Select(isDone)) == 0; {
			time.Sleep(interval)
		}
		r.Outputs = r.findOutputs()
	}
	if r.Day.Lacks != nil {
		r.Lacking = r.Day.Lacks(r)
	}
}

// liveTrouble returns when the trouble and the deploy are over.
func (r *Run) liveTrouble() {
	var deploy sync.WaitGroup
	if r.Day.Deploy {
		deploy.Go(r.deploy)
	}
	r.log("the trouble begins")
	r.Began = r.Now()
	r.troubled.Store(true)
	r.Day.Trouble(r)
	r.troubled.Store(false)
	r.Ended = r.Now()
	r.log("the trouble ends")
	deploy.Wait()
}

func (r *Run) log(format string, args ...any) {
	if r.Service.Log != nil {
		r.Service.Log(fmt.Sprintf("after %s, ", r.Now().Round(time.Millisecond)) + fmt.Sprintf(format, args...))
	}
}

// Now returns the time of the day.
func (r *Run) Now() time.Duration { return time.Since(r.start) }

// Troubled reports whether the trouble lasts.
func (r *Run) Troubled() bool { return r.troubled.Load() }

// must fails the test if the day itself cannot do what it should.
func (r *Run) must(err error) (ok bool) {
	if err != nil {
		r.t.Errorf("the day %s cannot take place: %v", r.Day.Name, err)
	}
	return err == nil
}

func (r *Run) lastTopic() string { return r.Service.Topics[len(r.Service.Topics)-1] }
