package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// workerEnv is the environment variable that makes this program a worker. Its value is a job in JSON.
const workerEnv = "EOS_WORKER"

// job says what a worker does.
type job struct {
	Brokers []string
	Stage   int
	Name    string // the same after a restart, so that the new process takes over at once
	Group   string
	In, Out string
	Unsafe  bool
}

// worker works until the parent closes its end of the pipe, or is gone.
func worker(spec string) int {
	var j job
	err := json.Unmarshal([]byte(spec), &j)
	ctx, stop := context.WithCancel(context.Background())
	go func() { io.Copy(io.Discard, os.Stdin); stop() }() // ends with the process
	if err == nil {
		err = j.run(ctx)
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func (j job) run(ctx context.Context) error {
	cl, err := client.New(client.Seeds(j.Brokers...), client.ClientID(j.Name))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group(j.Group), consumer.Topics(j.In),
		consumer.SessionTimeout(10*time.Second), consumer.HeartbeatInterval(200*time.Millisecond),
		consumer.InstanceID(j.Name), consumer.GroupProtocol("classic"),
		consumer.ManualCommit()) // for atLeastOnce, which collects records; transactions ignore it
	if err != nil {
		return err
	}
	if j.Unsafe {
		err = j.atLeastOnce(ctx, cl, c)
	} else {
		err = j.exactlyOnce(ctx, cl, c)
	}
	bounded, cancel := context.WithTimeout(context.Background(), closing)
	defer cancel()
	return errors.Join(err, c.Shutdown(bounded), cl.Shutdown(bounded))
}

// closing is how long a worker may take to commit and leave its group.
const closing = time.Minute

// exactlyOnce is a stage: what it writes and how far it has read are committed together, or not at all.
func (j job) exactlyOnce(ctx context.Context, cl *client.Client, c *consumer.Consumer) error {
	s, err := txn.New(ctx, cl, j.Name)
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: j.Out, Key: r.Key, Value: work(j.Stage, r.Value)}, nil)
	})
}

// atLeastOnce is a stage without transactions: it writes, then commits. After a kill in between, its successor writes
// the same records again.
func (j job) atLeastOnce(ctx context.Context, cl *client.Client, c *consumer.Consumer) error {
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	defer p.Close()
	for ctx.Err() == nil {
		wait, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		for wait.Err() == nil && err == nil {
			rs, _ := c.Poll(wait, 0)
			for _, r := range rs {
				err = errors.Join(err, p.Submit(ctx, producer.Record{Topic: j.Out, Key: r.Key, Value: work(j.Stage, r.Value)}, nil))
			}
		}
		cancel()
		err = errors.Join(err, p.Flush(context.WithoutCancel(ctx)))
		if err == nil {
			c.Commit(context.WithoutCancel(ctx)) // after a failed commit the records are processed again: at least once
		} else {
			return err
		}
	}
	return nil
}

// work is what a stage does to a line: the first trims it, the second counts its words, the third adds a checksum.
func work(stage int, line []byte) []byte {
	switch stage {
	case 1:
		return bytes.TrimSpace(line)
	case 2:
		return fmt.Appendf(nil, "%d words: %s", len(bytes.Fields(line)), line)
	}
	return fmt.Appendf(nil, "%s #%08x", line, crc32.ChecksumIEEE(line))
}
