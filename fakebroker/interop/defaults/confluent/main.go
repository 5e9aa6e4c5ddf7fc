// Command confluent uses confluent-kafka-go with its defaults, for the test of package defaults.
//
//	confluent send ADDRESS TOPIC VALUE
//	confluent read ADDRESS TOPIC GROUP
//
// read prints each value, and then waits for a line of input, which stands for the work of a handler.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
)

func main() {
	commands := map[string]func(addr, topic, arg string) error{"send": send, "read": read}
	if len(os.Args) != 5 || commands[os.Args[1]] == nil {
		log.Fatal("usage: confluent send ADDRESS TOPIC VALUE, or confluent read ADDRESS TOPIC GROUP")
	}
	if err := commands[os.Args[1]](os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func send(addr, topic, value string) error {
	p, err := kafka.NewProducer(&kafka.ConfigMap{"bootstrap.servers": addr})
	if err != nil {
		return err
	}
	defer p.Close()

	report := make(chan kafka.Event, 1)
	to := kafka.TopicPartition{Topic: &topic, Partition: kafka.PartitionAny}
	if err := p.Produce(&kafka.Message{TopicPartition: to, Value: []byte(value)}, report); err != nil {
		return err
	}
	return (<-report).(*kafka.Message).TopicPartition.Error
}

func read(addr, topic, group string) error {
	c, err := kafka.NewConsumer(&kafka.ConfigMap{"bootstrap.servers": addr, "group.id": group})
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Subscribe(topic, nil); err != nil {
		return err
	}

	for handled := bufio.NewScanner(os.Stdin); ; {
		m, err := c.ReadMessage(-1)
		if err != nil {
			return err
		}
		fmt.Printf("%s\n", m.Value)
		if !handled.Scan() {
			return handled.Err()
		}
	}
}
