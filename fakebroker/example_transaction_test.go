package fakebroker_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// openTransaction starts a cluster, and opens a transaction of the id billing that has written to invoices-1.
func openTransaction() (k *fakebroker.Cluster, tx *txn.Tx, stop func()) {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("invoices", 3))
	if err != nil {
		panic(err)
	}
	cl, err := client.New(client.Cluster(k), client.Logger(nil))
	if err != nil {
		panic(err)
	}
	s, err := txn.New(ctx, cl, "billing")
	if err != nil {
		panic(err)
	}

	tx, err = s.Begin(ctx)
	if err != nil {
		panic(err)
	}
	if _, err := tx.Send(ctx, producer.Record{Topic: "invoices", Value: []byte("book")}.To(1)); err != nil {
		panic(err)
	}
	return k, tx, func() { cl.Close(); k.Close() }
}

// Look at a transaction.
func ExampleCluster_Transaction() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	t, err := k.Transaction(ctx, "billing")
	fmt.Println(t.State, t.Partitions, t.ProducerEpoch, t.Timeout, err)
	t, err = k.Transaction(ctx, "nobody")
	fmt.Println(t.State, err)
	// Output:
	// Ongoing [{invoices 1}] 0 1m0s <nil>
	// Dead <nil>
}

func ExampleCluster_Transactions() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	all, err := k.Transactions(ctx)
	for _, t := range all {
		fmt.Println(t.ID, t.State)
	}
	fmt.Println(err)
	// Output:
	// billing Ongoing
	// <nil>
}

// Wait until a transaction is committed and consumers can read it, instead of sleeping.
func ExampleCluster_AwaitTransaction() {
	ctx := context.Background()
	k, tx, stop := openTransaction()
	defer stop()
	tx.Commit(ctx)
	t, err := k.AwaitTransaction(ctx, "billing", fakebroker.TransactionCommits(1))
	fmt.Println(t.State, t.Commits, t.Aborts, err)
	// Output: CompleteCommit 1 0 <nil>
}

// Test what happens when a transaction takes too long.
func ExampleCluster_ExpireTransaction() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	fmt.Println(k.ExpireTransaction(ctx, "billing"))
	t, err := k.AwaitTransaction(ctx, "billing", fakebroker.TransactionIs(fakebroker.TransactionCompleteAbort))
	fmt.Println(t.ProducerEpoch, t.TimeOuts, err)
	fmt.Println(errors.Is(k.ExpireTransaction(ctx, "billing"), errcode.InvalidTxnState))
	// Output:
	// <nil>
	// 1 1 <nil>
	// true
}

// The coordinator loads its state again and knows the transaction.
func ExampleCluster_ReloadTransactionCoordinator() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	fmt.Println(k.ReloadTransactionCoordinator(ctx, "billing"))
	t, err := k.Transaction(ctx, "billing")
	fmt.Println(t.State, t.Partitions, err)
	// Output:
	// <nil>
	// Ongoing [{invoices 1}] <nil>
}

func ExampleTransactionIs() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	_, err := k.AwaitTransaction(ctx, "billing", fakebroker.TransactionIs(fakebroker.TransactionOngoing))
	fmt.Println(err)
	// Output: <nil>
}

func ExampleTransactionHas() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	t, err := k.AwaitTransaction(ctx, "billing", fakebroker.TransactionHas("invoices", 1))
	fmt.Println(len(t.Partitions), err)
	// Output: 1 <nil>
}

func ExampleTransactionCommits() {
	ctx := context.Background()
	k, tx, stop := openTransaction()
	defer stop()
	tx.Commit(ctx)
	_, err := k.AwaitTransaction(ctx, "billing", fakebroker.TransactionCommits(1))
	fmt.Println(err)
	// Output: <nil>
}

func ExampleTransactionAborts() {
	ctx := context.Background()
	k, _, stop := openTransaction()
	defer stop()
	_ = k.ExpireTransaction(ctx, "billing")
	_, err := k.AwaitTransaction(ctx, "billing", fakebroker.TransactionAborts(1))
	fmt.Println(err)
	// Output: <nil>
}

// Test with the older transaction protocol, as in clusters that were upgraded from Apache Kafka 3.
func ExampleFeature() {
	k, err := fakebroker.New(fakebroker.Feature("transaction.version", 1))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	defer cl.Close()

	err = cl.Ready(context.Background()) // the client learns the features when it connects
	level, _, _ := cl.Feature("transaction.version")
	fmt.Println("transaction.version", level, err)
	// Output: transaction.version 1 <nil>
}
