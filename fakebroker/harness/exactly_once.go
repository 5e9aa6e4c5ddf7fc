package harness

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// TB is the part of testing.TB that CheckExactlyOnce needs.
type TB interface {
	Helper()
	Context() context.Context
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
}

// CheckExactlyOnce fails the test unless a pipeline has processed each record exactly once. It reads topics in and out as a
// read_committed consumer, from the start to the end, and checks that:
//
//   - the result of each record of in is in out once, and nothing else is there
//   - the results of records with the same key are in order, in each partition
//   - no transaction is open in out
//   - the group, if you name one, has committed all of in
//
// A record and its result must have the same value; Identity, ByKey, ByHeader, OutIdentity and Expect change that. Call
// CheckExactlyOnce when the pipeline has finished. It waits only for open transactions and for the group, as long as Within
// says.
//
// k is the cluster: a *fakebroker.Cluster, or Seeds("localhost:9092") for a running one.
func CheckExactlyOnce(tb TB, k client.ClusterSource, in, out string, opts ...Option) {
	tb.Helper()
	o := options(opts)
	cl, err := client.New(append([]client.Option{client.Cluster(k)}, o.client...)...)
	if err != nil {
		tb.Fatalf("CheckExactlyOnce: %v", err)
	}
	ctx := context.WithoutCancel(tb.Context()) // it may be called from a cleanup
	defer func() { _ = cl.Shutdown(ctx) }()
	r, err := exactlyOnce(ctx, cl, in, out, o)
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		tb.Fatalf("CheckExactlyOnce: %v", err)
	}
	tb.Logf("CheckExactlyOnce: %s → %s: %s", in, out, r)
}

// ExactlyOnce is CheckExactlyOnce for programs. The error is about reading the topics; the Result holds what was found.
func ExactlyOnce(ctx context.Context, cl *client.Client, in, out string, opts ...Option) (*Result, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return exactlyOnce(ctx, cl, in, out, options(opts))
}

// Option is an option of CheckExactlyOnce, EveryCrash and the workloads.
type Option func(*settings)

type settings struct {
	inID    func(consumer.Record) string
	outID   func(consumer.Record) string
	expand  func(consumer.Record) []string
	group   string
	within  time.Duration
	ordered bool
	queue   string // a share group
	client  []client.Option
	points  int
	output  bool // see AwaitOutput

	duplicates, errors bool // a workload allows them
}

func options(opts []Option) *settings {
	value := func(r consumer.Record) string { return string(r.Value) }
	s := &settings{inID: value, outID: value, within: 30 * time.Second, ordered: true}
	for _, o := range opts {
		if o != nil {
			o(s)
		}
	}
	return s
}

// ByKey compares records by their keys instead of their values.
func ByKey() Option { return Identity(func(r consumer.Record) string { return string(r.Key) }) }

// ByHeader compares records by a header. If the header occurs several times, the last one counts.
func ByHeader(name string) Option {
	return Identity(func(r consumer.Record) string { return string(r.Headers.Get(name)) })
}

// Identity compares records of both topics by the text that f returns.
func Identity(f func(consumer.Record) string) Option {
	return func(s *settings) { s.inID, s.outID = f, f }
}

// OutIdentity compares records of out by the text that f returns: the identity of the input record.
func OutIdentity(f func(consumer.Record) string) Option {
	return func(s *settings) { s.outID = f }
}

// Expect returns the identities that an input record leads to in out: none if it is filtered out, several if it is split.
func Expect(f func(in consumer.Record) []string) Option {
	return func(s *settings) { s.expand = f }
}

// Group also checks that a group has committed all records of in.
func Group(id string) Option { return func(s *settings) { s.group = id } }

// ShareGroup replaces Group for a pipeline that reads a queue. A queue delivers at least once and in any order, so results may be
// repeated. None may be missing.
func ShareGroup(id string) Option { return func(s *settings) { s.queue, s.ordered = id, false } }

// Within sets how long to wait for open transactions and for the group. The default is 30 s.
func Within(d time.Duration) Option { return func(s *settings) { s.within = d } }

// AnyOrder accepts results in any order.
func AnyOrder() Option { return func(s *settings) { s.ordered = false } }

// Client adds options for the client that reads the topics, such as TLS and authentication.
func Client(opts ...client.Option) Option {
	return func(s *settings) { s.client = append(s.client, opts...) }
}

// Seeds names a running cluster by its bootstrap servers (host:port), for CheckExactlyOnce.
func Seeds(addrs ...string) client.ClusterSource { return seeds(addrs) }

type seeds []string

// Addrs implements client.ClusterSource.
func (s seeds) Addrs() []string { return s }

// DialContext implements client.ClusterSource.
func (s seeds) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, network, addr)
}

// Result is the result of ExactlyOnce.
type Result struct {
	In, Out    int   // records that consumers with read_committed get
	Lost       int   // missing results
	Duplicates int   // repeated results
	Unexpected int   // records in out without a record in in
	Reordered  int   // results before that of an earlier record with the same key
	Open       int   // partitions of out with an open transaction
	Left       int64 // records of in that the group has not committed

	findings []string
	repeats  bool // duplicates are no failure
}

// maxFindings is the most differences of one kind that are described.
const maxFindings = 5

// Err returns nil if everything was processed exactly once, otherwise an error with the differences.
func (r *Result) Err() error {
	duplicatesOK := r.Duplicates == 0 || r.repeats
	if r.Lost+r.Unexpected+r.Reordered+r.Open == 0 && duplicatesOK && r.Left == 0 {
		return nil
	}
	details := strings.Join(r.findings, "\n  ")
	if r.Lost > 0 && r.Out > 0 && r.Unexpected == r.Out {
		details += "\n  hint: no output matches an input; by default values are compared, so if the pipeline changes them, " +
			"pass harness.ByKey, ByHeader or OutIdentity"
	}
	return fmt.Errorf("not exactly once: %s\n  %s", r, details)
}

// String returns the result in one line.
func (r *Result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "in %d · out %d · duplicates %d · lost %d", r.In, r.Out, r.Duplicates, r.Lost)
	for _, more := range []struct {
		n    int64
		what string
	}{{int64(r.Unexpected), "unexpected"}, {int64(r.Reordered), "reordered"},
		{int64(r.Open), "partitions with an open transaction"}, {r.Left, "not committed by the group"}} {
		if more.n > 0 {
			fmt.Fprintf(&b, " · %s %d", more.what, more.n)
		}
	}
	return b.String()
}

// finding increments count, and describes the first few findings of that kind.
func (r *Result) finding(count *int, format string, args ...any) {
	*count++
	if *count <= maxFindings {
		r.findings = append(r.findings, fmt.Sprintf(format, args...))
	}
}
