package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/idle"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/txn"
)

// The names that the service uses in the cluster.
const (
	service         = "service" // its client id and its group
	outputTopic     = "out"
	deadLetterTopic = "dead"
	retryTopic      = "retry"
)

// programs lists those of each area. A program that is listed twice is drawn twice as often.
var programs = map[string][]string{
	"producer": {"Submit", "Submit", "Send", "Send", "bulk", "bulk", "Do", "Pipe", "PipeBatches"},
	"consumer": {"Run", "Run", "RunBatches", "Records", "Deliveries", "share", "share", "Table"},
	"typed":    {"Run", "Run", "RunBatches", "Records", "Deliveries", "share", "Table", "Table", "Pipe"},
}

var descriptions = map[string]string{
	"Submit":      "A service submits each record when it arises.",
	"Send":        "A service calls Send for each record, in a goroutine of its own.",
	"bulk":        "A job submits all its records at once.",
	"Do":          "A service writes the records that have arisen in one transaction, with Session.Do.",
	"Pipe":        "A service copies records with Pipe.",
	"PipeBatches": "A service copies records with PipeBatches.",
	"Run":         "A group reads with Run.",
	"RunBatches":  "A group reads with RunBatches.",
	"Records":     "A group reads in a loop over Records.",
	"Deliveries":  "A group reads with Deliveries and a pool of workers.",
	"share":       "A share group reads with Run.",
	"Table":       "A service keeps a compacted topic in a Table.",
}

// plan has the choices that several parts of a scenario need.
type plan struct {
	program                       string
	topics                        []string // which a producer writes, or a consumer reads
	brokers, replicas, partitions int
	pods                          int
	length                        time.Duration // of the live input
	fromLatest                    bool
	noIsolation                   bool          // the program leaves that to the default
	abortAt                       time.Duration // if set, the aborted transaction of the history stays open until then
	noDeadLetters                 bool          // so the operator must skip each bad record
	schemas                       *schemas      // nil if values have no schema
}

func (p *plan) is(programs ...string) bool { return slices.Contains(programs, p.program) }
func (p *plan) produces() bool             { return p.is("Submit", "Send", "bulk", "Do") }
func (p *plan) pipes() bool                { return p.is("Pipe", "PipeBatches") }

// hasOffsets reports whether the program is a group that commits offsets.
func (p *plan) hasOffsets() bool { return !p.produces() && !p.is("share", "Table") }

func drawPlan(area string) plan {
	p := plan{program: draw.Pick("program", programs[area]...), brokers: 1, replicas: 1}
	draw.Say("%s", descriptions[p.program])
	p.length = draw.Span("length", 30*time.Second, 5*time.Second, 3*time.Minute)
	p.partitions = draw.Count("partitions", 1, 1, 16)

	topics := 1
	if !p.is("Table") {
		topics = draw.MaybeCount("topics", 0.4, 1, 2, 3)
	}
	for i := range topics {
		p.topics = append(p.topics, fmt.Sprint("in", i))
	}
	if topics > 1 || p.partitions > 1 {
		draw.Say("It uses %d topic(s) with %d partition(s).", topics, p.partitions)
	}

	if draw.Chance("threeBrokers", 0.45) {
		p.brokers, p.replicas = 3, 3
		if draw.Chance("oneReplica", 0.35) {
			p.replicas = 1
		}
		draw.Say("The cluster has three brokers, and these topics have %d replica(s).", p.replicas)
	}

	p.pods = draw.MaybeCount("pods", 0.5, 1, 2, 4)
	if p.hasOffsets() && draw.Chance("fromLatest", 0.4) {
		p.fromLatest = true
		draw.Say("The group starts at Latest.")
	}
	if p.is("share") && draw.Chance("share.fromLatest", 0.2) {
		p.fromLatest = true
		draw.Say("The share group has no config, and starts at the end.")
	}
	if p.hasOffsets() && !p.pipes() && draw.Chance("noIsolation", 0.3) {
		p.noIsolation = true
		draw.Say("It does not set Isolation.")
	}
	if area == "typed" {
		p.schemas = drawSchemas(&p)
	} else if p.is("Run", "RunBatches") && draw.Chance("noDeadLetters", 0.15) {
		p.noDeadLetters = true
		draw.Say("It has no dead-letter topic.")
	}
	return p
}

func (f *fixture) startCluster() {
	opts := []fakebroker.Option{fakebroker.Brokers(f.brokers), idle.Cheaply}
	if !f.fromLatest {
		opts = append(opts, fakebroker.GroupConfig(service, "share.auto.offset.reset", "earliest"))
	}
	for _, name := range f.topics {
		spec := fakebroker.TopicSpec{Name: name, Partitions: f.partitions, Replicas: f.replicas}
		if f.is("Table") {
			spec.Configs = map[string]string{"cleanup.policy": "compact"}
		}
		opts = append(opts, fakebroker.TopicWith(spec))
	}
	if !f.produces() {
		for _, name := range []string{outputTopic, deadLetterTopic, retryTopic} {
			opts = append(opts, fakebroker.TopicWith(fakebroker.TopicSpec{Name: name, Partitions: 1, Replicas: f.brokers}))
		}
	}
	if !f.is("share") && draw.Chance("oldKafka", 0.2) {
		version := draw.Pick("oldKafka.version", "3.9", "2.8", "3.6", "4.0")
		draw.Say("The brokers behave as Kafka %s.", version)
		opts = append(opts, fakebroker.Profile(version))
	}

	f.cluster = must(fakebroker.New(opts...))
	f.outside = must(client.New(client.Cluster(f.cluster), client.Logger(silent)))
	f.createCoordinators()
	if f.schemas != nil {
		f.registry = must(registry.New(context.Background(), f.outside, registry.Compatibility("NONE")))
	}
}

// createCoordinators makes the cluster one that is in use. Kafka creates the coordinators' topics at their first use,
// and cannot do so while a broker is down.
func (f *fixture) createCoordinators() {
	ctx := context.Background()
	if f.hasOffsets() || f.is("share") {
		must(admin.New(f.outside).ListGroupOffsets(ctx, "other"))
	}
	if f.pipes() || f.is("Do") {
		must(0, must(txn.New(ctx, f.outside, "other")).Close())
	}
}
