//go:build explore

package deploys

import (
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// pipeline is everything that a seed of TestTransform draws.
type pipeline struct {
	Seed       uint64 // of the input
	Group      string // classic, cooperative, consumer or assigned
	Version    int16  // transaction.version
	Pods       int
	Static     bool
	FreshIDs   bool          // each process has a new transactional id, so only the group fences it
	Removes    bool          // RemoveFormerMembers
	Timeout    time.Duration // of a transaction
	Latency    time.Duration
	Retries    []string // the retry topics
	Middleware bool
	waits
	Releases []pipelineRelease
}

// pipelineRelease is one version of the pipeline, how it replaces the one before, and what happens to it.
type pipelineRelease struct {
	Rollout     string   // forward, stop, kill, or surge: a pod starts before the old one with its ids has ended
	Ways        []string // for each pod: Transform, TransformTyped, TransformBatches or Pipe
	Batches     string   // a batch fails as a whole, or each record by itself, or that after the handler has sorted it
	Concurrency int
	Memory      int64         // buffer.memory
	Every       time.Duration // between commits
	Takes       time.Duration // for one call; some take ten times as long
	Grace       bool          // GracePeriod
	AfterEnd    string        // restart the process, call again with the same consumer, or commit and then call again
	releaseWaits
	Troubles []trouble
}

// trouble is a fault that begins at one request of one pod.
type trouble struct {
	Kind    string // a key of requestFaults or of events
	Pod     int
	At      wire.Key
	Nth     int
	Applied bool          // an event comes after the broker has applied the request
	Lasts   time.Duration // the request or its response waits that long
}

var retryTopics = []string{"retry-a", "retry-b"}

func (p pipeline) assigns() bool { return p.Group == "assigned" }

func drawPipeline(seed uint64) pipeline {
	d := dice{rand.New(rand.NewPCG(seed, 2))}
	p := pipeline{
		Seed: seed,
		// Any eight seeds in a row have each pair of these two.
		Group:   []string{"classic", "cooperative", "consumer", "assigned"}[seed%4],
		Version: int16(1 + seed/4%2),

		Pods:       pick(d, 1, 2, 2, 3),
		Timeout:    pick(d, 10*sec, 40*sec),
		Latency:    pick(d, 0, 0, 3*ms),
		Retries:    retryTopics[:pick(d, 0, 0, 1, 2)],
		Middleware: d.oneIn(2),
	}
	p.Static = d.oneIn(3) && !p.assigns()
	p.FreshIDs = d.oneIn(3) && !p.assigns()

	ways := []string{"Transform", "Transform", "TransformTyped", "TransformBatches", "TransformBatches"}
	last := pick(d, ways...)
	if d.oneIn(3) {
		ways = append(ways, "Pipe", "Pipe", "Pipe", "Pipe")
	}
	for range pick(d, 2, 2, 3) {
		p.Releases = append(p.Releases, d.pipelineRelease(p, ways))
	}
	p.Releases[len(p.Releases)-1].Ways[0] = last // Pipe reads no retry topic
	return p
}

func (d dice) pipelineRelease(p pipeline, ways []string) pipelineRelease {
	r := pipelineRelease{
		Rollout:     pick(d, "forward", "surge", "stop", "kill"),
		Batches:     pick(d, "whole", "each", "sorted"),
		Concurrency: pick(d, 1, 4, 16),
		Memory:      pick[int64](d, maxRequestSize, 32<<20),
		Every:       pick(d, 10*ms, 100*ms, 2*sec),
		Takes:       pick(d, 0, 10*ms, 100*ms),
		Grace:       d.oneIn(3),
		AfterEnd:    pick(d, "restart", "again", "commit"),
	}
	if p.Middleware && r.Batches == "sorted" { // the middleware relies on the indexes of BatchErrors
		r.Batches = "each"
	}
	for range p.Pods {
		r.Ways = append(r.Ways, pick(d, ways...))
	}
	for range pick(d, 1, 2, 3) {
		r.Troubles = append(r.Troubles, d.trouble(p))
	}
	return r
}

func (d dice) trouble(p pipeline) trouble {
	requests := []wire.Key{wire.KeyProduce, wire.KeyTxnOffsetCommit, wire.KeyEndTxn}
	if p.Version == 1 && d.oneIn(4) {
		requests = []wire.Key{wire.KeyAddPartitionsToTxn, wire.KeyAddOffsetsToTxn}
	}
	t := trouble{
		Kind:    pick(d, keyOf(d, requestFaults), keyOf(d, events), keyOf(d, events), keyOf(d, events)),
		Pod:     d.IntN(p.Pods),
		At:      pick(d, requests...),
		Nth:     pick(d, 1, 1, 2, 3),
		Applied: d.oneIn(3),
		Lasts:   pick(d, 50*ms, 2*sec, 6*sec, sessionTimeout+5*sec),
	}
	switch {
	case t.Kind == "denied":
		t.At = wire.KeyProduce
	case t.Kind == "late request" && p.Version == 1:
		// Before KIP-890, Kafka takes a late request for one of the next transaction. No client can prevent that.
		t.Kind = "lost response"
	}
	return t
}
