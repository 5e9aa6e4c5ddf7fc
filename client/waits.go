package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/property"
	"github.com/ottla-kafka/ottla/client/internal/waits"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Wait describes work that has made no progress for 3 s or more. [Health] and [Metrics] list the waits of a client.
//
// The client logs a warning when a wait has lasted for 15 s. It repeats the warning once a minute, and logs again when
// the wait is over. Waits with the same Cause share one warning. A failure to connect, a missing topic and a missing
// ACL on a topic are logged without the 15 s delay. Failed records are also logged without a delay, but at most once a
// minute for each cause.
type Wait struct {
	// Role is the component that is waiting: "connection", "request", "producer", "member", "consumer", "transaction",
	// "stream" or "journal".
	Role      string
	Broker    string // such as "broker 1 (10.0.0.7:9092)"; empty if no single broker is concerned
	Group     string // the group, transactional id, stream application or journal; may be empty
	Topic     string // may be empty
	Partition int32  // set only with Topic; -1 for the whole topic
	Since     time.Time
	// Cause classifies Err, for use as a metric label. It is the name of the error code that a broker has sent, such as
	// "NOT_ENOUGH_REPLICAS", or one of the following values. More values may be added.
	//
	//	connection, tls, login   the client cannot connect to a broker, or has lost the connection
	//	no-response              a broker does not respond in time
	//	quota                    a broker throttles the client
	//	slow                     work progresses, but too slowly, and nothing has failed
	//	rebalance                a member waits for the other members, or for its own handlers to finish
	//	open-transaction         another producer's transaction blocks a partition
	//	session-ended            a txn.Session has ended but is not closed, and a call on it failed in the last minute
	//	processing               a handler hangs, the program is not reading records, or a fetch is waiting for memory
	//	handler                  a handler returns errors
	//	outage                   another system is down, such as a database or the schema registry
	//	busy                     the rate limit of another system slows processing down; see consumer.Busy
	//	schema                   the schema of a record does not fit the program's type
	//	key                      an unfinished record blocks its key, while consumer.SetAside lets other keys continue
	//	chosen                   the program is waiting on purpose, as with Pause or a retry topic; this is never logged
	//	other                    see Err
	Cause string
	Err   error  // the error of the last attempt, or a description of what the work is waiting for; never nil
	Hint  string // what to check; may be empty
}

// waitsEvery is how often the log is compared with the table of waits.
const waitsEvery = time.Second

// waitTable is the table of waits of a client, with its log.
type waitTable struct {
	waits.Table
	c       *Client
	log     waits.Log
	logging sync.Once
}

func (t *waitTable) init(c *Client) {
	t.c = c
	t.Connections = t.ofLinks
	t.Classify = classify
	t.log.To = c.log
	t.log.SimilarTopic = func(name string) string {
		ctx, cancel := context.WithTimeout(c.ctx, waitsEvery)
		defer cancel()
		return similarTopic(ctx, c, name)
	}
}

// startLogging keeps the log up to date, from the first connection until the client is closed.
func (t *waitTable) startLogging() {
	t.logging.Do(func() {
		t.c.life.Go(func() {
			began := time.Now()
			for pause := waitsEvery; t.c.sleep(t.c.ctx, pause); {
				now := time.Now()
				list := t.List(now)
				t.log.Update(now, list)
				pause = waitsEvery * time.Duration(min(1+len(list)/200, 5)) // thousands of partitions may be paused
				pause -= time.Since(began) % waitsEvery                     // so that one wake-up also serves watchFailovers
			}
		})
	})
}

func (t *waitTable) public() (list []Wait) {
	all := t.List(time.Now())
	list = slices.Grow(list, len(all))
	for _, w := range all {
		list = append(list, Wait(w))
	}
	return list
}

// warn logs a warning at most once a minute.
func (t *waitTable) warn(message string, args ...any) { t.log.Warn(time.Now(), 0, message, args) }

var errSlow = errors.New("no attempt has failed, but the work is not done yet")

// classify completes a wait.
func classify(w *waits.Wait) {
	if w.Err == nil && w.Cause == "" {
		w.Cause = "slow"
	}
	w.Err = cmp.Or(w.Err, errSlow)
	if w.Cause == "" {
		w.Cause = causeOf(w.Err)
	}
	w.Hint = cmp.Or(w.Hint, hintOf(w.Err), causeHints[w.Cause])
}

func causeOf(err error) string {
	var code errcode.Code
	var credentials *credentialsError
	var dial *dialError
	switch {
	case errors.Is(err, ErrAuth), errors.As(err, &credentials):
		return "login"
	case errors.Is(err, ErrTLS):
		return "tls"
	case errors.As(err, &code):
		return code.Name()
	case errors.Is(err, errThrottled):
		return "quota"
	case errors.As(err, &dial), errors.Is(err, ErrUnknownBroker):
		return "connection"
	case isAny(err, ErrTimeout, errNoResponse):
		return "no-response"
	case errors.Is(err, ErrDisconnected):
		return "connection"
	}
	return "other"
}

// causeHints say what to look at first.
var causeHints = map[string]string{
	"no-response": "a broker is stopped, overloaded or cut off; a change also needs an active controller, and a write " +
		"its replicas; see 'ottla brokers list' and 'ottla quorum describe'",
	"schema": "correct the program's schema or Go type, or leave the topic out",
	"quota":  "'ottla quotas list' shows the limits",
	"NOT_ENOUGH_REPLICAS": "fewer replicas are in sync than min.insync.replicas asks for; " +
		"see 'ottla topics describe'",
	"LEADER_NOT_AVAILABLE": "the brokers that hold the partition's replicas are down; see 'ottla topics describe'",
	"KAFKA_STORAGE_ERROR":  "the leader's disk is full or has failed; WarpStream also says this for other passing faults",
	"COORDINATOR_NOT_AVAILABLE": "the coordinator's broker is down, or fewer brokers run than " +
		"offsets.topic.replication.factor or transaction.state.log.replication.factor asks for",
	"TOPIC_AUTHORIZATION_FAILED": "the principal lacks an ACL for the topic: it needs Read on the topic to consume, " +
		"or Write on the topic to produce; see 'ottla acls list'",
	"UNRELEASED_INSTANCE_ID": "the session of another member with this group.instance.id has to expire; " +
		"that is normal after a crash, otherwise give each process its own id",
	waits.MissingTopic: "create the topic, or check its name",
}

// similarTopic returns the existing topic whose name is nearest to name, for a "did you mean". It sends a Metadata
// request. The result is empty if no name is near or no broker responds.
func similarTopic(ctx context.Context, c *Client, name string) string {
	req := message.NewMetadataRequest()
	req.Topics = nil // all
	resp, err := c.Request(ctx, AnyBroker().Versions(1, 0), req)
	if err != nil {
		return ""
	}

	var names []string
	for _, t := range resp.(*message.MetadataResponse).Topics {
		if t.Name != nil && *t.Name != name && t.ErrorCode == 0 {
			names = append(names, *t.Name)
		}
	}
	return property.Nearest(name, names)
}
