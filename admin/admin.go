package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Admin manages a cluster: topics, configurations, offsets, groups and transactions. New makes one. Its methods may be
// called from any goroutine.
type Admin struct {
	cl   *client.Client
	open context.Context // ends with Close
	end  context.CancelFunc

	skipOffline bool
}

// New returns an Admin on a client. It does no I/O.
func New(cl *client.Client) *Admin {
	a := &Admin{cl: cl}
	a.open, a.end = context.WithCancel(context.Background())
	return a
}

// SkipOffline returns an Admin whose calls do not wait for a partition without a leader. Its row gets
// LEADER_NOT_AVAILABLE at once, so the rows of the other partitions are not delayed. Close ends both Admins.
func (a *Admin) SkipOffline() *Admin {
	skipping := *a
	skipping.skipOffline = true
	return &skipping
}

// Client returns the client that New was given.
func (a *Admin) Client() *client.Client { return a.cl }

// Close ends running calls; later calls fail. Their errors match client.ErrClosed. Close does not close the client, and
// always returns nil. You need not call it: an Admin holds no resources of its own.
func (a *Admin) Close() error {
	a.end()
	return nil
}

// errClosed is the cause of calls that Close ends.
var errClosed error = closedError{}

type closedError struct{}

func (closedError) Error() string { return "admin is closed" }

// Is matches client.ErrClosed, so callers need not tell a closed Admin from a closed client.
func (closedError) Is(target error) bool { return target == client.ErrClosed }

// untilClosed returns a context that ends with ctx or with Close, and a function that releases it.
func (a *Admin) untilClosed(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	if a.open.Err() != nil {
		cancel(errClosed) // AfterFunc is asynchronous, and nothing may be sent
	}
	stop := context.AfterFunc(a.open, func() { cancel(errClosed) })
	return ctx, func() { stop(); cancel(nil) }
}

// request sends a request with the client's retries. If the broker returned an error code, the response comes with the
// error.
func request[R message.Response](ctx context.Context, a *Admin, to client.Target, req message.Request) (R, error) {
	ctx, done := a.untilClosed(ctx)
	defer done()
	resp, err := a.cl.Request(ctx, to, req)
	r, ok := resp.(R)
	if err == nil && !ok {
		err = fmt.Errorf("%v: the client returned %T", req.Key(), resp)
	}
	return r, tooOld(err, req.Key(), 0)
}

// once sends a request to one broker without retries, in version least or later. It uses the metadata connection, where
// no Fetch can delay it.
func once[R message.Response](ctx context.Context, a *Admin, broker int32, least int16, req message.Request) (R, error) {
	return onceBy[R](ctx, a, route{broker: broker, purpose: seam.Metadata, least: least}, req)
}

// route is the connection for a request, and the bounds of its version. If most is zero, there is no upper bound.
type route struct {
	broker      int32
	purpose     seam.Purpose
	least, most int16
}

// onceBy is once on any connection.
func onceBy[R message.Response](ctx context.Context, a *Admin, by route, req message.Request) (R, error) {
	var none R
	call := &seam.Call{Key: req.Key(), MinVersion: by.least, MaxVersion: by.most, Append: req.AppendTo}
	reply, err := seam.IssueAndWait(ctx, a.cl, by.broker, by.purpose, call)
	if err != nil {
		return none, tooOld(err, req.Key(), by.least)
	}
	resp, err := seam.Answer(req, reply)
	if err != nil {
		return none, &client.OpError{Op: req.Key().String(), Broker: a.cl.BrokerName(by.broker), Partition: -1, Attempts: 1,
			Err: err}
	}
	return resp.(R), nil
}

// brokerTimeoutMs returns the timeout_ms field of a request: how long the broker may wait for a change to complete. It
// is shorter than the client's timeout, so that the response with the result of each row still arrives.
func (a *Admin) brokerTimeoutMs(ctx context.Context) int32 {
	left := a.cl.Config().RequestTimeout
	if end, ok := ctx.Deadline(); ok {
		left = min(left, time.Until(end))
	}
	return int32(max(left*9/10/time.Millisecond, 1))
}

// TopicPartition names one partition. The other packages use the same type.
type TopicPartition = client.TopicPartition

// sortedPartitions returns the keys of m by topic and number.
func sortedPartitions[V any](m map[TopicPartition]V) []TopicPartition {
	return slices.SortedFunc(maps.Keys(m), TopicPartition.Compare)
}

// byPartition returns the values of m in the order of sortedPartitions.
func byPartition[V any](m map[TopicPartition]V) []V {
	var values []V
	for _, tp := range sortedPartitions(m) {
		values = append(values, m[tp])
	}
	return values
}

// sortBy sorts a list by a key of its elements.
func sortBy[T any, K cmp.Ordered](list []T, key func(T) K) {
	sortFunc(list, func(x, y T) int { return cmp.Compare(key(x), key(y)) })
}

// sortFunc is slices.SortFunc, which Go would compile again for each type of row: over a third of this package's code.
func sortFunc[T any](list []T, compare func(x, y T) int) {
	sort.Slice(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}

// text returns "" for null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// clamp32 saturates n to 32 bits. The broker then rejects an absurd value, instead of accepting one that has wrapped
// around.
func clamp32(n int) int32 { return int32(min(max(n, math.MinInt32), math.MaxInt32)) }

// clamp16 does the same for 16 bits.
func clamp16(n int) int16 { return int16(min(max(n, math.MinInt16), math.MaxInt16)) }

// leftOut returns the error of a row that is missing from the broker's response.
func leftOut(op, what string) error {
	return &Error{Op: op, What: what, Code: errcode.UnknownServerError, Message: "the broker's response does not mention it"}
}
