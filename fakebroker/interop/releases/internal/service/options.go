package service

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// version is one build of the service.
type version struct {
	changed        string // the part whose options a deploy has replaced: client, producer, consumer or handler
	firstTopicOnly bool
}

// options draws the options of one part of the service. Each is set with some probability.
type options[O any] struct {
	list    []O
	names   []string // of the options that were drawn
	changed bool
}

func optionsOf[O any](v version, part string, fixed ...O) *options[O] {
	return &options[O]{list: fixed, changed: v.changed == part}
}

// choice returns the name of an option's choice. A deploy that changes the part makes new choices.
func (o *options[O]) choice(name string) string {
	if o.changed {
		return "new." + name
	}
	return name
}

func (o *options[O]) add(name string, argument any, option O) {
	if o.changed {
		draw.Say("The new version sets %s(%v).", name, argument)
	} else {
		draw.Say("It sets %s(%v).", name, argument)
	}
	o.list, o.names = append(o.list, option), append(o.names, name)
}

func (o *options[O]) flag(name string, p float64, option O) {
	if draw.Chance(o.choice(name), p) {
		o.add(name, "", option)
	}
}

func (o *options[O]) span(name string, p float64, option func(time.Duration) O, low, high time.Duration) {
	if d := draw.MaybeSpan(o.choice(name), p, 0, low, high); d > 0 {
		o.add(name, d, option(d))
	}
}

// count draws an option with a number. The option is nil in a release that lacks it.
func (o *options[O]) count(name string, p float64, option func(int) O, low, high int) {
	n := draw.MaybeCount(o.choice(name), p, 0, low, high)
	if n == 0 {
		return
	}
	if option == nil {
		outcome.Lacks(name)
	}
	o.add(name, n, option(n))
}

func (p *pod) clientOptions() []client.Option {
	o := optionsOf[client.Option](p.version, "client")
	o.span("RequestTimeout", 0.15, client.RequestTimeout, 2*time.Second, time.Minute)
	o.span("MetadataMaxAge", 0.15, client.MetadataMaxAge, 5*time.Second, 5*time.Minute)
	o.span("CloseTimeout", 0.1, client.CloseTimeout, 5*time.Second, 2*time.Minute)
	o.count("MemoryBudget", 0.1, func(n int) client.Option { return client.MemoryBudget(int64(n)) }, 4<<20, 256<<20)
	return p.upgradeClient(o.list, o.names)
}

func (p *pod) producerOptions() []producer.Option {
	o := optionsOf[producer.Option](p.version, "producer")
	o.flag("producer.HighThroughput", 0.12, producer.HighThroughput())
	o.flag("producer.LowLatency", 0.08, producer.LowLatency())
	if draw.Chance(o.choice("ObjectStorage"), 0) { // only if it is given, as a remedy
		o.add("ObjectStorage", "", producer.ObjectStorage())
	}
	o.span("Linger", 0.15, producer.Linger, time.Millisecond, 500*time.Millisecond)
	o.count("BatchSize", 0.12, producer.BatchSize, 4<<10, 900<<10)
	o.count("BufferMemory", 0.12, func(n int) producer.Option { return producer.BufferMemory(int64(n)) }, 1<<20, 128<<20)
	if draw.Chance(o.choice("Compression"), 0.1) {
		o.add("Compression", producer.Snappy, producer.Compression(producer.Snappy))
	}
	if p.is("Do") || p.pipes() {
		return o.list
	}

	if draw.Chance(o.choice("AcksLeader"), 0.1) {
		o.add("Acks", "AcksLeader", producer.Acks(producer.AcksLeader))
	}
	o.span("DeliveryTimeout", 0.2, producer.DeliveryTimeout, 61*time.Second, 10*time.Minute)
	return o.list
}

func (p *pod) sessionOptions() []txn.Option {
	o := optionsOf(p.version, "producer", txn.Producer(p.producerOptions()...))
	o.span("TransactionTimeout", 0.25, txn.TransactionTimeout, 10*time.Second, 2*time.Minute)
	return o.list
}

func (p *pod) consumerOptions() []consumer.Option {
	topics := p.topics
	if p.firstTopicOnly {
		topics = topics[:1]
	}
	if p.is("share") {
		return p.withStart([]consumer.Option{consumer.ShareGroup(service), consumer.Topics(topics...)})
	}

	o := optionsOf(p.version, "consumer", consumer.Group(service))
	o.list = p.withIsolation(p.withStart(o.list))
	if !p.firstTopicOnly && draw.Chance(o.choice("Pattern"), 0.15) {
		o.add("Pattern", "in.*", consumer.Pattern("in.*"))
	} else {
		o.list = append(o.list, consumer.Topics(topics...))
	}
	if draw.Chance(o.choice("Assignors"), 0.25) {
		assignor := draw.Pick("assignor", "range", "cooperative-sticky")
		o.add("Assignors", assignor, consumer.Assignors(assignor))
	}

	o.flag("InstanceID", 0.15, consumer.InstanceID(p.name()))
	o.flag("consumer.HighThroughput", 0.08, consumer.HighThroughput())
	o.flag("consumer.LowLatency", 0.08, consumer.LowLatency())
	o.count("MaxPartitionBytes", 0.1, consumer.MaxPartitionBytes, 16<<10, 8<<20)
	o.span("MaxPollInterval", 0.12, consumer.MaxPollInterval, 45*time.Second, 10*time.Minute)
	o.span("DrainTimeout", 0.08, consumer.DrainTimeout, 2*time.Second, 40*time.Second)
	if !p.pipes() {
		o.span("AutoCommit", 0.15, consumer.AutoCommit, 200*time.Millisecond, 30*time.Second)
	}
	return o.list
}

func (p *pod) runOptions() []consumer.RunOption {
	o := optionsOf[consumer.RunOption](p.version, "handler")
	o.count("DeadLettersPerMinute", 0.1, consumer.DeadLettersPerMinute, 5, 100)
	o.count("Concurrency", 0.4, consumer.Concurrency, 1, 128)
	o.span("RetryBackoff", 0.2, consumer.RetryBackoff, 10*time.Millisecond, 3*time.Second)
	if p.is("share") {
		return p.upgradeRun(o.list, o.names)
	}

	o.count("Attempts", 0.3, consumer.Attempts, 3, 12)
	o.count("Buffer", 0.15, consumer.Buffer, 20, 5000)
	if !p.noDeadLetters {
		o.list = append(o.list, consumer.DeadLetter(deadLetterTopic))

		// A deploy keeps the retry topic, or it would lose the records that wait there.
		unchanged := optionsOf(version{}, "handler", o.list...)
		retry := func(delay time.Duration) consumer.RunOption { return consumer.RetryTopic(retryTopic, delay) }
		unchanged.span("RetryTopic", 0.2, retry, time.Second, time.Minute)
		o.list, o.names = unchanged.list, append(o.names, unchanged.names...)
	}
	if p.is("RunBatches") {
		o.count("BatchRecords", 0.5, consumer.BatchRecords, 5, 3000)
		o.span("BatchWait", 0.4, consumer.BatchWait, 20*time.Millisecond, 10*time.Second)
	}
	return p.upgradeRun(o.list, o.names)
}

func (p *pod) pipeOptions() []txn.PipeOption {
	o := optionsOf(p.version, "handler", txn.DeadLetter(deadLetterTopic))
	o.count("DeadLettersPerMinute", 0.1, txn.DeadLettersPerMinute, 5, 100)
	o.span("CommitEvery", 0.3, txn.CommitEvery, 20*time.Millisecond, 5*time.Second)
	return p.upgradePipe(o.list, o.names)
}
