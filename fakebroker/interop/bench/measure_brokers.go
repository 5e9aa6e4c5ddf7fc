package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// serve has the arguments of ottla for one broker in memory. Up to v0.8.0, a classic group would wait 3 s.
var serve = []string{"serve", "--config", "group.initial.rebalance.delay.ms=0"}

// broker is a program that runs a broker.
type broker struct {
	name, program string
	args          []string // before --port
}

// compareBrokers measures a row of brokers.
func (s *session) compareBrokers(ctx context.Context, r row) error {
	all := []broker{{report.Ottla, s.programs.ottla, serve}}
	if r.measures != aStart {
		all[0].program = cmp.Or(s.programs.profiled, s.programs.ottla)
	}
	if s.beforeOttla != "" {
		all = append(all, broker{report.Before, s.beforeOttla, serve})
	}
	if r.measures == threeNodes {
		return s.compareClusters(ctx, r, all)
	}
	var contenders []contender
	for _, b := range append(all, broker{"kfake", s.programs.kfake, nil}) {
		contenders = append(contenders, contender{b.name, func(ctx context.Context, result *report.Result) error {
			began := time.Now()
			c, err := brokers.Start(ctx, b.program, b.args...)
			if err != nil {
				return err
			}
			defer c.Stop()
			if r.measures == aStart {
				return measureStart(ctx, r, c, began, result)
			}
			return s.measureBroker(ctx, r, c, result)
		}})
	}
	return s.compare(ctx, r, "", contenders)
}

// compareClusters starts three nodes of each build of Ottla and of Apache Kafka, and warms them up. With another
// target than kafka, only the builds of Ottla are compared.
func (s *session) compareClusters(ctx context.Context, r row, builds []broker) error {
	var contenders []contender
	if s.target == "kafka" {
		builds = append(builds, broker{name: "kafka"})
	}
	for _, b := range builds {
		s.say("starting three nodes: %s", b.name)
		three := brokers.OnDisk{Dir: s.dir, Nodes: 3}
		var c *brokers.Cluster
		var err error
		if b.name == "kafka" {
			c, err = three.StartKafka(ctx)
		} else {
			c, err = three.StartOttla(ctx, b.program)
		}
		if err != nil {
			return err
		}
		defer c.Stop()
		millions := 1
		if b.name == "kafka" {
			millions = 20
		}
		if err := s.warmUp(ctx, c, millions); err != nil {
			return err
		}
		contenders = append(contenders, contender{b.name, func(ctx context.Context, result *report.Result) error {
			defer c.Settle(ctx, 2*time.Second)
			return s.measureBroker(ctx, r, c, result)
		}})
	}
	return s.compare(ctx, r, "", contenders)
}

// measureBroker measures the nodes of a cluster while franz-go does the row's job.
func (s *session) measureBroker(ctx context.Context, r row, c *brokers.Cluster, result *report.Result) error {
	st, err := s.newStage(ctx, r, c)
	if err != nil {
		return err
	}
	measure := func(j work.Job) error {
		before, _, beforeErr := c.Usage()
		f, err := work.InChild(ctx, s.programs.self, j)
		time.Sleep(20 * time.Millisecond) // for work that follows the last response
		after, peak, afterErr := c.Usage()
		result.Records = j.Records
		result.CPU = (after - before).Seconds()
		result.Wall = f.Wall
		result.PeakMemory = peak
		return errors.Join(err, beforeErr, afterErr)
	}
	_, err = st.play(ctx, "franz-go", s.scaled(r.job.Records), func(j work.Job) error {
		c.Settle(ctx, 2*time.Second)
		if s.profile != "" && result.Subject == report.Ottla {
			return c.Profile(ctx, s.profileOf(result), func() error { return measure(j) })
		}
		return measure(j)
	})
	return errors.Join(err, st.close(ctx))
}

// measureStart measures until a record is acknowledged in a topic that the broker creates for it. The client retries
// every 10 ms, so the time has steps of that size unless the row waits for the port first.
func measureStart(ctx context.Context, r row, c *brokers.Cluster, began time.Time, result *report.Result) error {
	const retry = 10 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if r.awaitPort {
		if err := c.AwaitPort(ctx); err != nil {
			return err
		}
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addr), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0),
		kgo.RetryBackoffFn(func(int) time.Duration { return retry }), kgo.MetadataMinAge(retry))
	if err != nil {
		return err
	}
	defer cl.Close()
	err = cl.ProduceSync(ctx, &kgo.Record{Topic: "first", Value: []byte("x")}).FirstErr()
	took := time.Since(began)
	cpu, peak, usageErr := c.Usage()
	result.Figures = work.Figures{Records: 1, CPU: cpu.Seconds(), Wall: took.Seconds(), PeakMemory: peak}
	return errors.Join(err, usageErr)
}
