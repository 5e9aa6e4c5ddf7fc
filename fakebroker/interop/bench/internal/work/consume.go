package work

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"
)

// DoConsume reads a topic of j.Records records. CPU time counts from the creation of the client, and wall time from
// the first record, unless the job has WallFromStart.
func DoConsume(read func(context.Context, Job, Handler) error, j Job, m *Meter) error {
	end := make(outcome, 1)
	handle := checking(j, m, end)
	if j.Pool || j.Way == Share || j.Way == TypedRun {
		handle = checkingOnce(j, m, end)
	}
	if j.Handler && !j.Workers {
		handle = byKey(j, handle)
	}
	if j.Rate == 0 {
		m.Start()
	}
	go func() {
		end.set(fmt.Errorf("the consumer has stopped: %w", read(context.Background(), j, handle)))
	}()
	return <-end
}

// outcome keeps the first result of several goroutines.
type outcome chan error

func (o outcome) set(err error) {
	select {
	case o <- err:
	default:
	}
}

// checking returns a handler that checks sizes and order, and stops the meter at the last record.
func checking(j Job, m *Meter, end outcome) Handler {
	var seen atomic.Int64
	next := make([]int64, max(j.Partitions, customers)) // by partition, or by key
	keyOrder := j.Workers || j.Handler
	stride := 1
	if j.Way != "" { // partitions run side by side with empty handlers, so each gets a cache line
		stride = 8
	}
	live := countLive(j, m, end)
	return func(partition int32, offset int64, key, value []byte) {
		lane := int(partition) * stride
		if keyOrder {
			lane = customerOf(key)
		}
		want := next[lane]
		outOfOrder := offset < want || (offset > want && !keyOrder)
		if outOfOrder || !j.fits(value) {
			end.set(fmt.Errorf("partition %d: got offset %d with %d bytes, expected offset %d with %d bytes",
				partition, offset, len(value), want, j.Size))
		}
		next[lane] = offset + 1
		if j.Handler {
			if err := decodeAndWait(value); err != nil {
				end.set(fmt.Errorf("partition %d, offset %d: %w", partition, offset, err))
			}
		}
		if j.Rate > 0 {
			live()
		} else {
			count(seen.Add(1), &j, m, end)
		}
	}
}

// checkingOnce is checking for records that come in any order. Each must come once.
func checkingOnce(j Job, m *Meter, end outcome) Handler {
	var seen atomic.Int64
	words := j.Records/64 + 1 // of one partition
	bits := make([]atomic.Uint64, j.Partitions*words)
	return func(partition int32, offset int64, _, value []byte) {
		bit := uint64(1) << (offset % 64)
		before := bits[int(partition)*words+int(offset/64)].Or(bit)
		if before&bit != 0 || !j.fits(value) {
			end.set(fmt.Errorf("partition %d: got offset %d with %d bytes, expected it once with %d bytes",
				partition, offset, len(value), j.Size))
		}
		count(seen.Add(1), &j, m, end)
	}
}

// count starts the wall time at the first record, and stops the meter at the last.
func count(seen int64, j *Job, m *Meter, end outcome) {
	switch {
	case seen == 1 && !j.WallFromStart:
		m.restartWall()
	case seen == int64(j.Records):
		m.Stop(j.Records)
		end.set(nil)
	}
}

// decodeAndWait stands for a handler that calls a database.
func decodeAndWait(value []byte) error {
	var fields struct {
		ID       int64
		User     string
		Amount   float64
		Text     string
		EventID  string `json:"event_id"`
		Type     string
		Customer struct{ ID int64 }
	}
	err := json.Unmarshal(value, &fields)
	time.Sleep(time.Millisecond)
	return err
}

// runWorkers is the default of Run's Concurrency.
const runWorkers = 16

// byKey spreads the keys over as many goroutines as Run has, for clients whose loop is serial. The queues have room for
// twice their share of the topic, so that no worker waits for another. They are short where memory is measured.
func byKey(j Job, handle Handler) Handler {
	type record struct {
		partition  int32
		offset     int64
		key, value []byte
	}
	queues, room := make([]chan record, runWorkers), 2*j.Records/runWorkers+1000
	if j.Backlog > 0 {
		room = 64
	}
	for i := range queues {
		queues[i] = make(chan record, room)
		go func() { // ends with the process
			for r := range queues[i] {
				handle(r.partition, r.offset, r.key, r.value)
			}
		}()
	}
	return func(partition int32, offset int64, key, value []byte) {
		queues[customerOf(key)%runWorkers] <- record{partition, offset, key, value}
	}
}
