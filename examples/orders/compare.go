package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// compare prints how many orders the database and the topic have, and how many of them differ.
func compare(ctx context.Context, broker *fakebroker.Cluster, file string) error {
	db, _, err := open(file)
	if err != nil {
		return err
	}
	defer db.Close()
	for waiting := 1; waiting > 0; time.Sleep(50 * time.Millisecond) { // the service sends what the killed ones have left
		if err := db.QueryRow(`SELECT count(*) FROM ottla_outbox`).Scan(&waiting); err != nil {
			return err
		}
	}
	balance := map[string]int{} // once in the database, once in the topic: 0
	rows, err := db.Query(`SELECT id FROM orders`)
	if err != nil {
		return err
	}
	defer rows.Close()
	stored := 0
	sent := 0
	differences := 0
	for ; rows.Next(); stored++ {
		var id string
		if err := rows.Scan(&id); err != nil {
			return err
		}
		balance[id]++
	}
	if err := rows.Err(); err != nil {
		return err
	}
	cl, err := client.New(client.Cluster(broker))
	if err != nil {
		return err
	}
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Topics("orders"), consumer.UntilEnd())
	if err != nil {
		return err
	}
	defer c.Close()
	for r, err := range c.Records(ctx) {
		if err != nil {
			return err
		}
		balance[string(r.Key)]--
		sent++
	}
	for _, n := range balance {
		differences += max(n, -n)
	}
	fmt.Printf("database %d · topic %d · differences %d\n", stored, sent, differences)
	if differences > 0 {
		return errors.New("the database and the topic are not the same")
	}
	return nil
}
