// Command tlslogin lists the topics of a cluster that wants TLS and a password:
//
//	KAFKA_SEEDS=broker.example.com:9093 KAFKA_USER=billing KAFKA_PASSWORD=... go run ./examples/tlslogin
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
)

func main() {
	cl, err := client.New(
		client.Seeds(os.Getenv("KAFKA_SEEDS")),
		client.TLS(nil), // trusts the system's roots; for a CA of your own, pass a *tls.Config
		client.SASL(sasl.SCRAM512(sasl.User(os.Getenv("KAFKA_USER"), os.Getenv("KAFKA_PASSWORD")))),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	topics, err := admin.New(cl).ListTopics(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, t := range topics {
		fmt.Println(t.Name)
	}
}
