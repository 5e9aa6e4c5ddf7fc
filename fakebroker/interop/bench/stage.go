package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// stage is a cluster on which the jobs of a row run. It makes their topics, and checks what they have written.
type stage struct {
	session *session
	row     row
	cluster *brokers.Cluster
	topics  *brokers.Topics
	inputs  map[int]string // by the number of records: a consumer reads a whole topic, so that it fetches no more
	output  string         // if all jobs share one
	made    []string       // the topics to delete at the end

	registry *brokers.Cluster // if the row has schemas
}

// newStage waits until the cluster is ready. The caller must call close.
func (s *session) newStage(ctx context.Context, r row, c *brokers.Cluster) (*stage, error) {
	r.job.Addr = c.Addr
	if r.tls {
		r.job.Addr, r.job.CA = c.TLSAddr, s.certificate.PEM
	}
	topics, err := c.Connect(ctx, r.job.TLS())
	if err != nil {
		return nil, err
	}
	topics.Unreplicated = r.production() // followers would take cores from the client
	st := &stage{session: s, row: r, cluster: c, topics: topics, inputs: map[int]string{}}
	if err := st.prepareWay(ctx); err != nil {
		return nil, errors.Join(err, st.close(ctx))
	}
	return st, nil
}

// prepareWay gives the job of a way what it needs beside the brokers.
func (st *stage) prepareWay(ctx context.Context) (err error) {
	s, j := st.session, &st.row.job
	if j.Way.IsCommand() {
		j.Ottla = s.programs.ottla
		j.Dir, err = os.MkdirTemp(s.dir, "files-")
	}
	if err != nil || !j.Format.HasSchema() {
		return err
	}
	st.registry, err = brokers.Start(ctx, s.programs.ottla, "registry", "serve", "--bootstrap-server", j.Addr)
	if err != nil {
		return err
	}
	j.Registry = "http://" + st.registry.Addr
	return st.registry.AwaitPort(ctx)
}

func (st *stage) close(ctx context.Context) (err error) {
	defer st.topics.Close()
	if st.registry != nil {
		st.registry.Stop()
	}
	if len(st.made) > 0 {
		err = st.topics.Delete(ctx, st.made...)
	}
	return errors.Join(err, os.RemoveAll(st.row.job.Dir))
}

// fill makes a topic that stays until close, and has franz-go write to it.
func (st *stage) fill(ctx context.Context, codec string, records int) (string, error) {
	j := st.row.job
	j.Kind = work.Produce
	j.Client = "franz-go"
	j.Output = st.session.newName()
	j.Codec = codec
	j.Records, j.Rate = records, 0
	if j.Way != "" {
		j.Way = work.Fill
	}
	if err := st.topics.Create(ctx, j.Output, j.Partitions); err != nil {
		return "", err
	}
	st.made = append(st.made, j.Output)
	_, err := work.InChild(ctx, st.session.programs.self, j)
	st.cluster.Settle(ctx, 5*time.Second)
	return j.Output, err
}

// job returns the row's job for a client, with its topics ready.
func (st *stage) job(ctx context.Context, client string, records int) (j work.Job, err error) {
	j = st.row.job
	j.Client = client
	j.Records = records
	j.Output = st.output
	if j.Group != "" || st.row.transacts() {
		j.Group = st.session.newName()
	}
	if j.Way == work.Share {
		if err := st.topics.ShareFromStart(ctx, j.Group); err != nil {
			return j, err
		}
	}
	if st.row.reads() && (st.inputs[records] == "" || j.Rate > 0) {
		written := records * max(j.Backlog, 1)
		if j.Rate > 0 { // the first write to a partition is slow
			written = min(records, 4*j.Partitions)
		}
		input, err := st.fill(ctx, st.row.inputCodec, written)
		if err != nil {
			return j, fmt.Errorf("writing the input: %w", err)
		}
		st.inputs[records] = input
	}
	j.Input = st.inputs[records]
	if st.row.callsOut() {
		j.Input = st.session.newName()
		if err := st.topics.Create(ctx, j.Input, j.Partitions); err != nil {
			return j, err
		}
		st.made = append(st.made, j.Input)
	}
	if j.Kind != work.Consume && j.Kind != work.Service && j.Output == "" {
		j.Output = st.session.newName()
		err = st.topics.Create(ctx, j.Output, j.Partitions)
	}
	if j.Kind == work.Latency {
		j.Input = j.Output
	}
	st.cluster.Settle(ctx, 100*time.Millisecond)
	return j, err
}

// play calls run with the row's job, and checks that the output has each record once. It returns the bytes of an
// output that only this job wrote to.
func (st *stage) play(ctx context.Context, client string, records int, run func(work.Job) error) (n int64, err error) {
	j, err := st.job(ctx, client, records)
	if err != nil {
		return 0, err
	}
	if j.Kind == work.Service {
		return 0, playService(ctx, j, run)
	}
	if j.Output == "" {
		return 0, st.feeding(ctx, j, run)
	}
	before := 0
	if j.Output != st.output {
		defer func() { err = errors.Join(err, st.topics.Delete(ctx, j.Output)) }()
	} else {
		before, err = st.topics.Records(ctx, j.Output, j.Partitions)
		if err != nil {
			return 0, err
		}
	}
	if err := run(j); err != nil {
		return 0, err
	}
	var after int
	if st.row.transacts() { // offsets also count markers and aborted records
		after, err = st.topics.Committed(ctx, j.Output, records)
	} else {
		after, err = st.topics.Records(ctx, j.Output, j.Partitions)
	}
	if err == nil && after-before != records {
		err = fmt.Errorf("the output has %d new records, expected %d", after-before, records)
	}
	if err != nil || j.Output == st.output || j.Kind != work.Produce {
		return 0, err
	}
	return st.topics.Bytes(ctx, j.Output)
}

// feeding calls run with the job of a consumer. If that reads live records, franz-go writes them meanwhile.
func (st *stage) feeding(ctx context.Context, j work.Job, run func(work.Job) error) error {
	if j.Rate == 0 {
		return run(j)
	}
	feed := j
	feed.Kind, feed.Client = work.Produce, "franz-go"
	feed.Output, feed.Records = j.Input, j.Records+120*j.Rate // the consumer needs time to start

	ctx, stop := context.WithCancel(ctx)
	fed := make(chan error)
	go func() {
		_, err := work.InChild(ctx, st.session.programs.self, feed)
		if ctx.Err() != nil {
			err = nil
		}
		fed <- err
	}()
	err := run(j)
	stop()
	return errors.Join(err, <-fed)
}

// warm has franz-go do the row's job without measuring it, so that the JVM compiles the broker's code.
func (s *session) warm(ctx context.Context, c *brokers.Cluster, r row, records int) error {
	st, err := s.newStage(ctx, r, c)
	if err != nil {
		return err
	}
	_, err = st.play(ctx, "franz-go", min(records, s.scaled(records)), func(j work.Job) error {
		_, err := work.InChild(ctx, s.programs.self, j)
		return err
	})
	if err := errors.Join(err, st.close(ctx)); err != nil {
		return fmt.Errorf("warming up: %w", err)
	}
	return nil
}
