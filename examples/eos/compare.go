package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/ottla-kafka/ottla/consumer"
)

// result is the result of comparing the output with the input.
type result struct{ out, duplicates, lost, wrong, aborted int }

func (v result) err() error {
	if v.duplicates+v.lost+v.wrong > 0 {
		return fmt.Errorf("not exactly once: %d duplicates, %d lost, %d with another content", v.duplicates, v.lost, v.wrong)
	}
	return nil
}

// place identifies a batch in the log, and transaction its producer's epoch. Since Apache Kafka 4.0 every transaction
// has its own epoch. Before that, consecutive aborts of one worker count as one.
type (
	place struct {
		consumer.TopicPartition
		offset int64
	}
	transaction struct {
		producer int64
		epoch    int16
	}
)

// compare compares the committed output with the input lines, and counts the aborted transactions.
func compare(ctx context.Context, k *cluster, lines []string) (v result, err error) {
	times := make([]int, len(lines))
	visible := map[place]bool{}
	err = drain(ctx, k, consumer.ReadCommitted, func(b consumer.Batch) {
		visible[at(b)] = true
		if b.Topic != k.topics[stages] {
			return
		}
		for r := range b.Records() {
			v.out++
			i, err := strconv.Atoi(string(r.Key))
			knownLine := err == nil && i >= 0 && i < len(lines)
			if !knownLine || string(r.Value) != string(expected(lines[i])) {
				v.wrong++
				continue
			}
			times[i]++
			if times[i] > 1 {
				v.duplicates++
			}
		}
	})
	for _, n := range times {
		if n == 0 {
			v.lost++
		}
	}
	gone := map[transaction]bool{}
	err = errors.Join(err, drain(ctx, k, consumer.ReadUncommitted, func(b consumer.Batch) {
		if !visible[at(b)] {
			gone[transaction{b.ProducerID, b.ProducerEpoch}] = true
		}
	}))
	v.aborted = len(gone)
	return v, err
}

func at(b consumer.Batch) place {
	return place{consumer.TopicPartition{Topic: b.Topic, Partition: b.Partition}, b.FirstOffset}
}

// expected is what the three stages make of a line.
func expected(line string) []byte {
	value := []byte(line)
	for stage := 1; stage <= stages; stage++ {
		value = work(stage, value)
	}
	return value
}

// drain reads all topics of the stages from the beginning to the end.
func drain(ctx context.Context, k *cluster, isolation consumer.IsolationLevel, each func(consumer.Batch)) error {
	c, err := consumer.New(k.cl, consumer.Topics(k.topics[1:]...), consumer.Isolation(isolation), consumer.UntilEnd())
	if err != nil {
		return err
	}
	defer c.Close()
	for b, err := range c.Batches(ctx) {
		if err != nil {
			return err
		}
		each(b)
	}
	return nil
}
