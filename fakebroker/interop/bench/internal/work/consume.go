package work

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"
)

// consume reads a topic of j.Records records. CPU time counts from the creation of the client, and wall time from the
// first record.
func consume(c Client, j Job, m *Meter) error {
	end := make(outcome, 1)
	handle := checking(j, m, end)
	if j.Pool {
		handle = checkingOnce(j, m, end)
	}
	if j.Handler && !j.Workers {
		handle = byPartition(j, handle)
	}
	m.Start()
	go func() {
		end.set(fmt.Errorf("the consumer has stopped: %w", c.Consume(context.Background(), j, handle)))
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
	next := make([]int64, max(j.Partitions, customers)) // by partition, or with Workers by key
	return func(partition int32, offset int64, key, value []byte) {
		lane := int(partition)
		if j.Workers {
			lane = customerOf(key)
		}
		want := next[lane]
		outOfOrder := offset < want || (offset > want && !j.Workers)
		if outOfOrder || len(value) != j.Size {
			end.set(fmt.Errorf("partition %d: got offset %d with %d bytes, expected offset %d with %d bytes",
				partition, offset, len(value), want, j.Size))
		}
		next[lane] = offset + 1
		if j.Handler {
			if err := decodeAndWait(value); err != nil {
				end.set(fmt.Errorf("partition %d, offset %d: %w", partition, offset, err))
			}
		}
		count(seen.Add(1), j.Records, m, end)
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
		if before&bit != 0 || len(value) != j.Size {
			end.set(fmt.Errorf("partition %d: got offset %d with %d bytes, expected it once with %d bytes",
				partition, offset, len(value), j.Size))
		}
		count(seen.Add(1), j.Records, m, end)
	}
}

// count starts the wall time at the first record, and stops the meter at the last.
func count(seen int64, records int, m *Meter, end outcome) {
	switch seen {
	case 1:
		m.restartWall()
	case int64(records):
		m.Stop(records)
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

// byPartition gives each partition a goroutine, for clients whose loop is serial. The queues have room for the whole
// topic, so that no partition waits for another.
func byPartition(j Job, handle Handler) Handler {
	type record struct {
		offset int64
		value  []byte
	}
	queues := make([]chan record, j.Partitions)
	for p := range queues {
		queues[p] = make(chan record, j.Records)
		go func() { // ends with the process
			for r := range queues[p] {
				handle(int32(p), r.offset, nil, r.value)
			}
		}()
	}
	return func(partition int32, offset int64, _, value []byte) { queues[partition] <- record{offset, value} }
}
