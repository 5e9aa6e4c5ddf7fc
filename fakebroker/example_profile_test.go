package fakebroker_test

import (
	"context"
	"fmt"
	"log"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func ExampleProfile() {
	k, err := fakebroker.New(fakebroker.Profile("2.8"))
	if err != nil {
		log.Fatal(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	d, err := cl.Diagnose(context.Background(), -1)
	fmt.Println(d.Release, err)
	// Output: 2.8 <nil>
}
