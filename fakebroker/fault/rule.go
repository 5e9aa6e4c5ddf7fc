package fault

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Rule selects requests and says what happens to them. Each method returns a changed copy. A rule without an action only
// counts.
type Rule struct {
	keys       []wire.Key // none = every API
	except     []wire.Key
	topics     []string
	partitions []int32
	when       []func(Point) bool
	groups     []string
	txns       []string
	client     string
	broker     int32 // 0 = every broker
	after      int   // matching requests to let pass first
	times      int   // requests to affect after those; 0 = all

	delay      time.Duration
	onArrival  func(Point)
	onResponse func(Point)
	respond    func(Point) message.Response
	code       errcode.Code
	applies    bool // despite the code
	drop       bool
	lose       bool
	hang       bool
	late       bool
	lateBy     time.Duration
	lateAfter  int
}

// On selects requests of these kinds, such as wire.KeyEndTxn. They share one count. Without arguments it selects all
// requests.
func On(keys ...wire.Key) Rule { return Rule{keys: slices.Clone(keys)} }

// Any selects all requests.
func Any() Rule { return Rule{} }

// Produce selects the requests that write records.
func Produce() Rule { return On(wire.KeyProduce) }

// Fetch selects the requests that read records.
func Fetch() Rule { return On(wire.KeyFetch) }

// Share selects ShareFetch and ShareAcknowledge, the requests of share consumers. Both can carry acknowledgements.
func Share() Rule { return On(wire.KeyShareFetch, wire.KeyShareAcknowledge) }

// Metadata selects the requests for topics and leaders.
func Metadata() Rule { return On(wire.KeyMetadata) }

// ListOffsets selects the requests for the first, last and other offsets.
func ListOffsets() Rule { return On(wire.KeyListOffsets) }

// InitProducerID selects the first request of idempotent and transactional producers.
func InitProducerID() Rule { return On(wire.KeyInitProducerId) }

// CreateTopics selects the requests that create topics.
func CreateTopics() Rule { return On(wire.KeyCreateTopics) }

// Except leaves out requests of these kinds: Any().Except(wire.KeyApiVersions, wire.KeyMetadata).
func (r Rule) Except(keys ...wire.Key) Rule {
	r.except = append(slices.Clip(r.except), keys...)
	return r
}

// Topic selects requests that name one of the topics. With Error, other topics in the same request are still served if
// the response has an error code for each partition, as for Produce, Fetch, ListOffsets, DeleteRecords and
// OffsetForLeaderEpoch.
//
// Incremental Fetch requests and heartbeats may omit their topics, and then do not match. JoinGroup requests never
// match.
func (r Rule) Topic(names ...string) Rule {
	r.topics = append(slices.Clip(r.topics), names...)
	return r
}

// Partition selects requests that name one of these partitions: of the topics of Topic, or else of any topic. With
// Error, the other partitions are still served in the same cases as other topics. Incremental Fetch requests may omit
// their partitions, and then do not match.
func (r Rule) Partition(indexes ...int32) Rule {
	r.partitions = append(slices.Clip(r.partitions), indexes...)
	return r
}

// When selects the requests for which f returns true. Point.Request returns the request. Several calls must all agree.
// f sees only requests that the rest of the rule selects, and After, Times and Nth count only those that it accepts.
//
// The request waits until f returns. f runs on its own goroutine, also for several connections at once. It may block
// and call the cluster. If it panics, the broker logs an error and closes the connection.
func (r Rule) When(f func(Point) bool) Rule {
	r.when = append(slices.Clip(r.when), f)
	return r
}

// Group selects requests that name one of the consumer groups.
func (r Rule) Group(ids ...string) Rule {
	r.groups = append(slices.Clip(r.groups), ids...)
	return r
}

// TransactionalID selects requests that name one of the transactional ids.
func (r Rule) TransactionalID(ids ...string) Rule {
	r.txns = append(slices.Clip(r.txns), ids...)
	return r
}

// Client selects requests with this client id.
func (r Rule) Client(id string) Rule {
	r.client = id
	return r
}

// Broker selects requests to one broker of a cluster. Without it the rule applies to all of them, and they share one count.
func (r Rule) Broker(id int32) Rule {
	r.broker = id
	return r
}

// OnlyAt returns the broker that Broker has selected, or 0. The cluster uses it.
func (r Rule) OnlyAt() int32 { return r.broker }

// After ignores the first n matching requests.
func (r Rule) After(n int) Rule {
	r.after = n
	return r
}

// Times applies the rule to n requests. Without it, the rule applies until it is removed.
func (r Rule) Times(n int) Rule {
	r.times = n
	return r
}

// Nth applies the rule only to the n-th matching request. The first is 1.
func (r Rule) Nth(n int) Rule { return r.After(n - 1).Times(1) }

// Error responds with an error code. The broker does not apply the request.
func (r Rule) Error(code errcode.Code) Rule {
	r.code = code
	r.applies = false
	return r
}

// ApplyThenError applies the request, and then responds with an error code. Kafka does that when it has written
// records, but cannot replicate them in time. It is the same as Error for Fetch, ListOffsets,
// DeleteRecords, OffsetForLeaderEpoch and the requests of Share.
func (r Rule) ApplyThenError(code errcode.Code) Rule {
	r.code = code
	r.applies = true
	return r
}

// Respond sends the response that f returns, unchanged. The broker does not apply the request. If f returns nil, the
// rule goes on as without Respond. f runs like the function of When, after Delay and OnArrival. It does not run with
// DropConnection, Hang or Late.
//
// The response must be of the request's API, and set only fields that Point.Version has. Otherwise the broker logs an
// error and closes the connection.
func (r Rule) Respond(f func(Point) message.Response) Rule {
	r.respond = f
	return r
}

// DropConnection closes the connection. The broker does not apply the request.
func (r Rule) DropConnection() Rule {
	r.drop = true
	return r
}

// LoseResponse applies the request, and closes the connection instead of responding. The client cannot know whether its
// request succeeded.
func (r Rule) LoseResponse() Rule {
	r.lose = true
	return r
}

// Late closes the connection now and applies the request after d. That simulates a request that arrives after the
// client has reconnected and moved on. If the broker stops first, the request is lost.
func (r Rule) Late(d time.Duration) Rule {
	r.late, r.lateBy = true, d
	return r
}

// LateAfter is like Late, but counts requests instead of time. The broker applies the request after it has responded to
// n more requests of the same client. The requests that open a connection do not count.
func (r Rule) LateAfter(n int) Rule {
	r.late, r.lateAfter = true, n
	return r
}

// OnArrival calls f before the broker applies the request. The request waits until f returns. f runs on its own goroutine
// and may do anything: close the client, crash the cluster, inject another rule.
func (r Rule) OnArrival(f func(Point)) Rule {
	r.onArrival = f
	return r
}

// OnAnswer calls f after the broker has applied the request and before it sends the response. The response waits until
// f returns. f may do anything, as with OnArrival.
func (r Rule) OnAnswer(f func(Point)) Rule {
	r.onResponse = f
	return r
}

// Delay waits before the broker applies the request, or before the other action of the rule.
func (r Rule) Delay(d time.Duration) Rule {
	r.delay = d
	return r
}

// Hang never responds. The broker does not apply the request. The connection stays open.
func (r Rule) Hang() Rule {
	r.hang = true
	return r
}

// String returns the rule in words.
func (r Rule) String() string {
	var b strings.Builder
	if len(r.keys) == 0 {
		b.WriteString("any request")
	}
	b.WriteString(names(r.keys, " or "))
	for _, list := range []struct {
		what string
		ids  []string
	}{{"topic", r.topics}, {"group", r.groups}, {"transactional id", r.txns}} {
		if len(list.ids) > 0 {
			fmt.Fprintf(&b, " %s %s", list.what, strings.Join(list.ids, ","))
		}
	}
	if len(r.partitions) > 0 {
		fmt.Fprintf(&b, " partitions %v", r.partitions)
	}
	if len(r.when) > 0 {
		b.WriteString(" when a function agrees")
	}
	if len(r.except) > 0 {
		b.WriteString(" except " + names(r.except, ","))
	}
	if r.client != "" {
		fmt.Fprintf(&b, " client %q", r.client)
	}
	if r.broker != 0 {
		fmt.Fprintf(&b, " at broker %d", r.broker)
	}
	if r.after > 0 {
		fmt.Fprintf(&b, " after %d", r.after)
	}
	if r.times > 0 {
		fmt.Fprintf(&b, " times %d", r.times)
	}
	b.WriteString(":")
	if r.delay > 0 {
		fmt.Fprintf(&b, " delay %v", r.delay)
	}
	if r.onArrival != nil {
		b.WriteString(" call on arrival")
	}
	if r.onResponse != nil {
		b.WriteString(" call on answer")
	}
	if r.respond != nil {
		b.WriteString(" call for a response")
	}
	switch {
	case r.late && r.lateAfter > 0:
		fmt.Fprintf(&b, " drop connection, apply after %d more", r.lateAfter)
	case r.late:
		fmt.Fprintf(&b, " drop connection, apply %v later", r.lateBy)
	case r.hang:
		b.WriteString(" hang")
	case r.drop:
		b.WriteString(" drop connection")
	case r.lose:
		b.WriteString(" lose response")
	case r.applies && r.code != errcode.None:
		b.WriteString(" apply, then error " + r.code.Name())
	case r.code != errcode.None:
		b.WriteString(" error " + r.code.Name())
	}
	return b.String()
}

func names(keys []wire.Key, sep string) string {
	list := make([]string, len(keys))
	for i, k := range keys {
		list[i] = k.String()
	}
	return strings.Join(list, sep)
}

func (r *Rule) matches(p *Point) bool {
	if (len(r.keys) > 0 && !slices.Contains(r.keys, p.Key)) || slices.Contains(r.except, p.Key) {
		return false
	}
	otherClient := r.client != "" && r.client != p.ClientID
	otherBroker := r.broker != 0 && r.broker != p.Broker
	if otherClient || otherBroker {
		return false
	}
	named := oneOf(r.topics, p.Topics) && oneOf(r.groups, p.Groups) && oneOf(r.txns, p.TransactionalIDs)
	return named && (len(r.partitions) == 0 || r.namesPartition(p))
}

func (r *Rule) namesPartition(p *Point) bool {
	if p.Topics == nil || p.Partitions == nil {
		return false
	}
	topics := r.topics
	if len(topics) == 0 {
		topics = p.Topics()
	}
	selected := func(index int32) bool { return slices.Contains(r.partitions, index) }
	return slices.ContainsFunc(topics, func(t string) bool { return slices.ContainsFunc(p.Partitions(t), selected) })
}

// oneOf reports whether a request names one of wanted. If wanted is empty, it returns true without calling named.
func oneOf(wanted []string, named func() []string) bool {
	if len(wanted) == 0 {
		return true
	}
	return named != nil && slices.ContainsFunc(named(), func(n string) bool { return slices.Contains(wanted, n) })
}
