package txn_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// session starts a broker in this process, and creates a session on it.
func session(opts ...txn.Option) (s *txn.Session, stop func()) {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("orders", 2), fakebroker.Topic("audit", 1))
	if err != nil {
		log.Fatal(err)
	}
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		log.Fatal(err)
	}
	if s, err = txn.New(ctx, cl, "billing-1", opts...); err != nil {
		log.Fatal(err)
	}
	return s, func() {
		s.Shutdown(ctx)
		cl.Shutdown(ctx)
		k.Shutdown(ctx)
	}
}

// A transaction over two topics: readers with isolation.level=read_committed see both records or none.
func Example() {
	s, stop := session()
	defer stop()
	err := s.Do(context.Background(), func(ctx context.Context, tx *txn.Tx) error {
		if err := tx.Submit(ctx, producer.Record{Topic: "orders", Key: []byte("4711"), Value: []byte("paid")}, nil); err != nil {
			return err
		}
		return tx.Submit(ctx, producer.Record{Topic: "audit", Value: []byte("order 4711 was paid")}, nil)
	})
	fmt.Println(err)
	// Output: <nil>
}

// Each running instance has an id of its own, and the same one after a restart.
func ExampleNew() {
	k, err := fakebroker.New()
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	s, err := txn.New(ctx, cl, "billing-1", txn.TransactionTimeout(30*time.Second), txn.Producer(producer.Linger(10*time.Millisecond)))
	if err != nil {
		log.Fatal(err)
	}
	defer s.Close()
	fmt.Println(s.ID(), s.State(), s.Config().Timeout, s.Config().Producer.Linger, s.Client() == cl)
	// Output: billing-1 Ready 30s 10ms true
}

// An error aborts: nothing of the transaction is ever seen by read_committed readers.
func ExampleSession_Do() {
	s, stop := session()
	defer stop()
	err := s.Do(context.Background(), func(ctx context.Context, tx *txn.Tx) error {
		if err := tx.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("draft")}, nil); err != nil {
			return err
		}
		return errors.New("out of stock")
	})
	fmt.Println(err, "-", txn.Class(err))
	// Output: out of stock - abortable
}

// Begin, Commit and Abort are for programs that Do does not fit.
func ExampleSession_Begin() {
	s, stop := session()
	defer stop()
	ctx := context.Background()
	tx, err := s.Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(s.State())
	ack, err := tx.Send(ctx, producer.Record{Topic: "orders", Value: []byte("x")}.To(1))
	fmt.Println(ack.Partition, ack.Offset, err)
	fmt.Println(tx.Commit(ctx), s.State())
	// Output:
	// InTransaction
	// 1 0 <nil>
	// <nil> Ready
}

func ExampleTx_Abort() {
	s, stop := session()
	defer stop()
	ctx := context.Background()
	tx, err := s.Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	if err := tx.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("x")}, nil); err != nil {
		log.Fatal(err)
	}
	fmt.Println(tx.Abort(ctx))
	fmt.Println(errors.Is(tx.Submit(ctx, producer.Record{Topic: "orders"}, nil), txn.ErrEnded))
	// Output:
	// <nil>
	// true
}

// SendAll and Flush wait for the brokers. Submit does not. Commit always waits for all records.
func ExampleTx_SendAll() {
	s, stop := session()
	defer stop()
	err := s.Do(context.Background(), func(ctx context.Context, tx *txn.Tx) error {
		n, err := tx.SendAll(ctx, slices.Values([]producer.Record{{Topic: "orders", Value: []byte("a")}, {Topic: "orders", Value: []byte("b")}}))
		fmt.Println(n, err)
		if err := tx.Submit(ctx, producer.Record{Topic: "audit", Value: []byte("c")}, func(a producer.Ack, err error) { fmt.Println(a.Topic, a.Offset, err) }); err != nil {
			return err
		}
		return tx.Flush(ctx)
	})
	fmt.Println(err)
	// Output:
	// 2 <nil>
	// audit 0 <nil>
	// <nil>
}

// Offsets of a consumer group are part of the transaction. Session.Pipe and Session.Consume do this for you. The zero Generation is
// for a consumer that is in no group.
func ExampleTx_SendOffsets() {
	s, stop := session()
	defer stop()
	err := s.Do(context.Background(), func(ctx context.Context, tx *txn.Tx) error {
		if err := tx.Submit(ctx, producer.Record{Topic: "audit", Value: []byte("read up to 17")}, nil); err != nil {
			return err
		}
		return tx.SendOffsets(ctx, "auditors", groupmember.Generation{}, map[groupmember.TopicPartition]groupmember.Offset{
			{Topic: "orders", Partition: 0}: groupmember.Offset{At: 17},
		})
	})
	fmt.Println(err)
	// Output: <nil>
}

// Typed senders also work in a transaction.
func ExampleTx_Submit_typed() {
	s, stop := session()
	defer stop()
	type order struct{ Item string }
	err := s.Do(context.Background(), func(ctx context.Context, tx *txn.Tx) error {
		orders := producer.NewTyped(tx, "orders", producer.String, producer.JSON[order])
		return orders.Submit(ctx, "4711", order{Item: "book"}, nil)
	})
	fmt.Println(err)
	// Output: <nil>
}

// Warm fetches metadata, so that the first transaction does not wait for it.
func ExampleSession_Warm() {
	s, stop := session()
	defer stop()
	ctx := context.Background()
	fmt.Println(s.Warm(ctx, "orders", "audit"))
	fmt.Println(s.Partitions(ctx, "orders"))
	// Output:
	// <nil>
	// 2 <nil>
}

// What to do about an error.
func ExampleClass() {
	what := func(err error) string {
		switch txn.Class(err) {
		case 0:
			return "no error"
		case txn.Abortable:
			return "nothing is committed: run it again, from its beginning"
		case txn.OutcomeUnknown:
			return "nobody knows: ask Tx.Committed"
		default: // txn.Fenced
			return "nothing is committed, and this session is over"
		}
	}
	fmt.Println(what(nil))
	fmt.Println(what(&txn.Error{Class: txn.Abortable, Err: errcode.TransactionAbortable}))
	fmt.Println(what(&txn.Error{Class: txn.OutcomeUnknown, Err: context.DeadlineExceeded}))
	fmt.Println(what(&txn.Error{Class: txn.Fenced, Err: &txn.FencedError{By: txn.FencedByInstance, Code: errcode.ProducerFenced}}))
	// Output:
	// no error
	// nothing is committed: run it again, from its beginning
	// nobody knows: ask Tx.Committed
	// nothing is committed, and this session is over
}

// Two sessions have one id. The older one's error says what has fenced it.
func ExampleFencedError() {
	s, stop := session()
	defer stop()
	ctx := context.Background()
	tx, err := s.Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := tx.Send(ctx, producer.Record{Topic: "orders", Value: []byte("zombie")}); err != nil {
		log.Fatal(err)
	}
	heir, err := txn.New(ctx, s.Client(), s.ID())
	if err != nil {
		log.Fatal(err)
	}
	defer heir.Close()
	err = tx.Commit(ctx)
	var fenced *txn.FencedError
	fmt.Println(txn.Class(err), errors.As(err, &fenced), fenced.By)
	// Output: fenced true new instance
}

// A configuration written for the Java client.
func ExampleProperties() {
	cfg := txn.DefaultConfig()
	txn.Properties(map[string]string{
		"bootstrap.servers":      "localhost:9092",
		"transactional.id":       "billing-1",
		"transaction.timeout.ms": "30000",
		"compression.type":       "zstd",
	})(&cfg)
	fmt.Println(cfg.ID, cfg.Timeout, cfg.Producer.Compression, cfg.Validate())
	txn.Properties(map[string]string{"transactional.identifier": "billing-1"})(&cfg)
	fmt.Println(cfg.Validate())
	// Output:
	// billing-1 30s zstd <nil>
	// transactional.identifier: is not a configuration key of this client; did you mean transactional.id?
}

// A whole Config is an option too.
func ExampleConfig() {
	s, stop := session()
	defer stop()
	ctx := context.Background()
	cfg := txn.DefaultConfig()
	cfg.Timeout = 20 * time.Second
	second, err := txn.New(ctx, s.Client(), "billing-2", func(c *txn.Config) { *c = cfg })
	if err != nil {
		log.Fatal(err)
	}
	defer second.Close()
	id, epoch := second.Producer()
	fmt.Println(second.ID(), id >= 0, epoch)
	// Output: billing-2 true 0
}

// Validate reports mistakes, and Lint settings that are probably mistakes. New calls both.
func ExampleConfig_Validate() {
	cfg := txn.DefaultConfig()
	cfg.Producer.Acks = producer.AcksLeader
	fmt.Println(cfg.Validate())
	cfg = txn.DefaultConfig()
	cfg.ID, cfg.Timeout = "billing-1", time.Hour
	fmt.Println(cfg.Validate(), cfg.Lint())
	// Output:
	// transactional.id: is empty; give each running instance an id of its own, such as the service's name and the host's
	// acks=1: idempotence needs acks=all; set it, or enable.idempotence=false
	// <nil> [transaction.timeout.ms is 1h0m0s: brokers refuse more than 15m0s unless transaction.max.timeout.ms says otherwise]
}
