//go:build explore

package sdk

import (
	"context"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/journaldb"
	"github.com/ottla-kafka/ottla/wire/acl"
)

const (
	inputTopic, outputTopic, deadTopic = "orders", "invoices", "letters"
	otherTopic                         = "spare" // it stays empty
	offsetsTopic                       = "__consumer_offsets"
	password                           = "secret"
)

func (w *world) startCluster() bool {
	millis := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	replicas := strconv.Itoa(w.replicas())
	properties := map[string]string{
		"auto.create.topics.enable": "false", "message.max.bytes": "4000000", "log.retention.hours": "720",
		"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "2000",

		"default.replication.factor": replicas, "min.insync.replicas": "1", "auto.leader.rebalance.enable": "false",
		"transaction.state.log.min.isr": "1", "share.coordinator.state.topic.min.isr": "1",
		"group.share.min.record.lock.duration.ms": "10000", "group.share.record.lock.duration.ms": "10000",
		"group.share.delivery.count.limit":         "10",
		"log.initial.task.delay.ms":                "3600000", // retention runs only when checkSafety says so
		"group.consumer.regex.refresh.interval.ms": "10000",   // only then does a pattern notice a new permission
		// Idle brokers cost less with these.
		"replica.fetch.wait.max.ms": "2000", "metadata.max.idle.interval.ms": "0", "broker.session.timeout.ms": "7000",
		"broker.heartbeat.interval.ms": "3000",
	}
	for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		properties[topic+".num.partitions"], properties[topic+".replication.factor"] = "1", replicas
	}
	for _, kind := range []string{"group.consumer.", "group.share."} {
		for _, least := range []string{"", "min."} {
			properties[kind+least+"session.timeout.ms"] = millis(sessionTimeout)
			properties[kind+least+"heartbeat.interval.ms"] = millis(2 * sec)
		}
	}
	if w.Quiet {
		properties["offsets.retention.minutes"] = strconv.Itoa(int(week / time.Minute))
		properties["offsets.retention.check.interval.ms"] = "10000"
	}
	opts := []fakebroker.Option{fakebroker.Brokers(w.brokers()), fakebroker.Racks("1", "2", "3"),
		fakebroker.Properties(properties),
		fakebroker.Profile(w.Profile)}
	if w.Secure {
		var rules acl.Rules
		for _, r := range []acl.Resource{acl.Topic("*"), acl.Group("*"), acl.TransactionalID("*"), acl.Cluster()} {
			rules = append(rules, acl.Allow("User:app", r, acl.All)...)
		}
		opts = append(opts, fakebroker.User("app", password), fakebroker.User("operator", password),
			fakebroker.SuperUser("User:operator"), fakebroker.ACLs(rules))
	}
	if w.OldTxns {
		opts = append(opts, fakebroker.Feature("transaction.version", 1))
	}
	if w.shares() {
		for who := range w.processes {
			opts = append(opts, fakebroker.GroupConfig(groupNames[who], "share.auto.offset.reset", "earliest"))
			if w.Committed && who%2 == 1 { // the members of the other groups set it
				opts = append(opts, fakebroker.GroupConfig(groupNames[who], "share.isolation.level", "read_committed"))
			}
		}
	}
	if dead := w.deadLetterTopic(); w.DeadLetter && !w.program.has("unready") {
		spec := fakebroker.TopicSpec{Name: dead.name, Partitions: 1, Configs: dead.configs}
		opts = append(opts, fakebroker.TopicWith(spec))
	}
	for _, group := range groupNames {
		for _, st := range slices.Compact(w.stages(group)) {
			opts = append(opts, fakebroker.Topic(st.topic, 2))
		}
	}
	if w.program.has("resubscribe") {
		opts = append(opts, fakebroker.Topic(otherTopic, 1))
	}
	k, err := fakebroker.New(opts...)
	if !w.must("start the cluster", err) {
		return false
	}
	w.k, w.net, w.database = k, newNetwork(k, w.produceFailed), journaldb.New()
	w.input = topic{name: inputTopic, partitions: max(1, w.Partitions)}
	w.output = topic{name: outputTopic, partitions: 2, configs: w.outputConfigs()}
	w.create(1, &w.input, &w.output)
	if w.hasGroup() && w.several() {
		w.create(2, &topic{name: offsetsTopic, partitions: 1}) // the cluster would choose the coordinator by chance
	}
	k.Net().Delay(baseDelay, fakebroker.Clients)
	w.goroutines = runtime.NumGoroutine()
	return true
}

func (w *world) replicas() int {
	if w.Replicated {
		return w.brokers()
	}
	return 1
}

func (w *world) broker(s step) int32 { return int32((max(1, s.Broker)-1)%w.brokers() + 1) }

// asOperator calls f with a new client. A client that has seen nothing yet cannot have the faults that the explorer
// looks for.
func (w *world) asOperator(limit time.Duration, f func(context.Context, *client.Client) error) error {
	opts := []client.Option{client.Cluster(w.k), client.ClientID("operator"), client.Logger(nil),
		client.PushMetrics(false),
		client.RequestTimeout(requestTimeout), client.SetupTimeout(sec, sec)}
	if w.active("link") != nil { // the operator uses it, too
		opts = append(opts, client.SetupTimeout(requestTimeout, requestTimeout))
	}
	if w.Secure {
		opts = append(opts, client.SASL(sasl.Plain(sasl.User("operator", password))))
	}
	cl, err := client.New(opts...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(w.ctx, limit)
	defer cancel()
	defer cl.Shutdown(ctx)
	return f(ctx, cl)
}

// administer ends the outage of a broker first, so that the outcome of f is certain.
func (w *world) administer(what string, f func(context.Context, *admin.Admin) error) bool {
	w.endOutage()
	return w.must(what, w.asOperator(time.Minute, func(ctx context.Context, cl *client.Client) error {
		return f(ctx, admin.New(cl))
	}))
}
