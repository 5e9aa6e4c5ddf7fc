// Command wordcount counts the words of the topic lines, exactly once. It keeps the counts in the compacted topic
// counts, and goes on from there after a restart, a crash or a rebalance. Run as many as you like, each with its own
// -id.
//
// The words go through the topic words first, so that all copies of a word meet in one partition. The worker that has a
// partition of words also has the partition of counts with the same number. Give both topics the same number of
// partitions.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func main() {
	id := flag.String("id", "wordcount-1", "the transactional id: another one for each worker, the same after a restart")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	if err := run(ctx, cl, *id); err != nil {
		log.Print("stopped: ", err)
	}
}

func run(ctx context.Context, cl *client.Client, id string) error {
	s, err := txn.New(ctx, cl, id) // ends what an earlier run has left open
	if err != nil {
		return err
	}
	defer s.Close()
	var state sync.Map // the counts of each partition of words; OnAssigned runs beside the handler
	c, err := consumer.New(cl, consumer.Group("wordcount"), consumer.Topics("lines", "words"),
		consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted),
		consumer.OnAssigned(func(_ context.Context, parts []consumer.TopicPartition) {
			for _, tp := range parts {
				state.Delete(tp) // another worker may have counted meanwhile
			}
		}))
	if err != nil {
		return err
	}
	defer c.Close()
	return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		if r.Topic == "lines" {
			return split(ctx, tx, r)
		}
		counts, ok := state.Load(r.TopicPartition())
		if !ok {
			var err error
			if counts, err = restore(ctx, cl, r.Partition); err != nil {
				return err
			}
			state.Store(r.TopicPartition(), counts)
		}
		return count(ctx, tx, r, counts.(map[string]int))
	}, txn.OnAbort(func(error) { state.Clear() })) // the transaction's counts are not in the topic
}

// split sends each word of a line to the partition of its key.
func split(ctx context.Context, tx *txn.Tx, line consumer.Record) error {
	for word := range strings.FieldsSeq(string(line.Value)) {
		if err := tx.Submit(ctx, producer.Record{Topic: "words", Key: []byte(word)}, nil); err != nil {
			return err
		}
	}
	return nil
}

func count(ctx context.Context, tx *txn.Tx, word consumer.Record, counts map[string]int) error {
	counts[string(word.Key)]++
	total := strconv.Itoa(counts[string(word.Key)])
	return tx.Submit(ctx, producer.Record{Topic: "counts", Key: word.Key, Value: []byte(total)}.To(word.Partition), nil)
}

// restore reads the committed counts of a partition.
func restore(ctx context.Context, cl *client.Client, partition int32) (map[string]int, error) {
	c, err := consumer.New(cl, consumer.Assign("counts", partition), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.UntilEnd())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := awaitTransactions(ctx, c, consumer.TopicPartition{Topic: "counts", Partition: partition}); err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for r, err := range c.Records(ctx) {
		if err != nil {
			return nil, err
		}
		if counts[string(r.Key)], err = strconv.Atoi(string(r.Value)); err != nil {
			return nil, err
		}
	}
	return counts, nil
}

// awaitTransactions waits until no transaction hides records of a partition. The commit of the last worker may not have
// reached the partition yet, and UntilEnd would stop before its counts.
func awaitTransactions(ctx context.Context, c *consumer.Consumer, tp consumer.TopicPartition) error {
	if _, err := c.Client().AwaitTopics(ctx, tp.Topic); err != nil { // creates it, if the cluster allows that
		return err
	}
	written, err := admin.New(c.Client()).ListOffsets(ctx, admin.Latest, tp)
	if err != nil {
		return err
	}
	for {
		stable, err := c.EndOffsets(ctx, tp)
		if err != nil || stable[tp] >= written[0].Offset {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}
