package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/floor"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// compareClients measures a row of clients against the target.
func (s *session) compareClients(ctx context.Context, r row) error {
	if s.target == "kfake" && r.nodes > 1 {
		s.say("%s is left out: the target kfake has one node", r.Name)
		return nil
	}
	if s.target == "kafka" || (s.target == "ottla" && r.production()) {
		if err := s.startTarget(ctx, max(r.nodes, 1)); err != nil {
			return err
		}
		if r.job.Partitions < 1000 && r.few > 0 { // compareClientsOn writes to a wider topic first
			if err := s.warm(ctx, s.onDisk, r, r.few); err != nil {
				return err
			}
		}
		return s.compareClientsOn(ctx, r, s.onDisk)
	}
	program, args := s.programs.ottla, serve
	if s.target == "kfake" {
		program, args = s.programs.kfake, nil
		if r.job.Kind == work.Produce || r.job.Kind == work.Send {
			args = []string{"--discard"}
		}
	}
	if r.tls {
		args = append(args, "--tls", s.certificate.Dir)
	}
	c, err := brokers.Start(ctx, program, args...)
	if err != nil {
		return err
	}
	defer c.Stop()
	return s.compareClientsOn(ctx, r, c)
}

func (s *session) compareClientsOn(ctx context.Context, r row, c *brokers.Cluster) (err error) {
	st, err := s.newStage(ctx, r, c)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, st.close(ctx))
		c.Settle(ctx, 10*time.Second)
	}()
	if r.job.Partitions >= 1000 { // such a topic takes seconds to create, and the first write to a partition is slow
		st.output, err = st.fill(ctx, "none", s.scaled(r.few))
		if err != nil {
			return err
		}
	}
	var contenders []contender
	for _, name := range s.clients {
		program := s.programs.self
		switch {
		case !r.admits(name):
			continue
		case name == "confluent":
			program = s.programs.confluent
		case name == kcat && !hasKcat():
			s.say("kcat is left out: it is not installed")
			continue
		case slices.Contains(floorClients, name):
			if floor.Fits(st.row.job) && (name == report.Skeleton || r.compressed()) {
				contenders = append(contenders, st.floor(name))
			}
			continue
		}
		if program != "" {
			contenders = append(contenders, st.client(name, name, program))
		}
	}
	switch {
	case r.job.Way.IsCommand() && s.beforeOttla != "":
		contenders = append(contenders, st.client(report.Before, report.Before, s.programs.self))
	case !r.job.Way.IsCommand() && s.beforeBench != "":
		contenders = append(contenders, st.client(report.Before, report.Ottla, s.beforeBench))
	}
	return s.compare(ctx, r, s.target, contenders)
}

// client returns the contender that runs a client in a program.
func (st *stage) client(name, client, program string) contender {
	s, records := st.session, st.row.few
	switch client {
	case report.Ottla, report.Before, report.Transform, report.Batches, st.row.Reference:
		records = st.row.job.Records
	case "kafka-go":
		records = cmp.Or(st.row.fewest, records)
	}
	return contender{name, func(ctx context.Context, r *report.Result) (err error) {
		r.Stored, err = st.play(ctx, client, s.scaled(records), func(j work.Job) (err error) {
			j.Profile = s.profileOf(r)
			j.Workers = j.Workers && client == report.Ottla // no peer has them
			if client == report.Before {
				j.Client, j.Ottla = report.Ottla, s.beforeOttla
			}
			r.Figures, err = work.InChild(ctx, program, j)
			return err
		})
		return err
	}}
}

// floor returns the contender skeleton or codec.
func (st *stage) floor(name string) contender {
	return contender{name, func(ctx context.Context, r *report.Result) error {
		s, j := st.session, st.row.job
		j.Client = name
		j.Records = s.scaled(j.Records)
		j.Profile = s.profileOf(r)
		if st.row.reads() {
			j.Codec = st.row.inputCodec
		}
		l, err := floor.Serve(j)
		if err != nil {
			return err
		}
		defer l.Close()
		j.Addr = l.Addr().String()
		r.Figures, err = work.InChild(ctx, s.programs.self, j)
		return err
	}}
}

// startTarget starts the target on disk, unless it already runs with so many nodes. It warms Apache Kafka up.
func (s *session) startTarget(ctx context.Context, nodes int) (err error) {
	if s.onDisk != nil && len(s.onDisk.Nodes) == nodes {
		return nil
	}
	s.stopTarget()
	s.say("starting the target %s, nodes: %d", s.target, nodes)
	cluster := brokers.OnDisk{Dir: s.dir, Nodes: nodes}
	if s.target == "ottla" {
		s.onDisk, err = cluster.StartOttla(ctx, s.programs.ottla)
		return err
	}
	cluster.Certificate = s.certificate
	s.onDisk, err = cluster.StartKafka(ctx)
	if err != nil {
		return err
	}
	return s.warmUp(ctx, s.onDisk, 2)
}

// warmUp runs the code for each request with many small batches, and that for each record with large ones.
func (s *session) warmUp(ctx context.Context, c *brokers.Cluster, millions int) error {
	if err := s.warm(ctx, c, everyday(work.Send, 0, 0), 90_000/len(c.Nodes)); err != nil {
		return err
	}
	for pass := range millions {
		before, _, _ := c.Usage()
		if err := s.warm(ctx, c, bulk(work.Produce, 100, "none", 0, 0), 1_000_000); err != nil {
			return err
		}
		after, _, _ := c.Usage()
		s.say("warming up, pass %d of %d: CPU %.2f s", pass+1, millions, (after - before).Seconds())
	}
	c.Settle(ctx, 10*time.Second)
	return nil
}

func (s *session) stopTarget() {
	if s.onDisk != nil {
		s.onDisk.Stop()
		s.onDisk = nil
	}
}
