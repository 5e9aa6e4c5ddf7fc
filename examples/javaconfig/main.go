// Command javaconfig writes and reads with the configuration files of a Java service, serializers and partitioner included:
// go run ./examples/javaconfig TOPIC producer.properties consumer.properties
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: javaconfig TOPIC producer.properties consumer.properties")
	}
	if err := run(context.Background(), os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

// run sends three keys with three numbers, and reads as many records back. Options add to what the files say.
func run(ctx context.Context, topic, producerFile, consumerFile string, opts ...client.Option) error {
	if err := send(ctx, topic, producerFile, opts); err != nil {
		return err
	}
	properties, err := load(consumerFile)
	if err != nil {
		return err
	}
	cl, err := client.New(append([]client.Option{client.Properties(properties)}, opts...)...)
	if err != nil {
		return err // lists every key that is mistyped, refused or wrong, with what to write instead
	}
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Properties(properties), consumer.Assign(topic, 0))
	if err != nil {
		return err
	}
	defer c.Close()
	for rec, err := range consumer.Any(c).Records(ctx) { // decodes as key.deserializer and value.deserializer say
		if err != nil {
			return err
		}
		fmt.Printf("%d: %v = %v (%T)\n", rec.Raw.Offset, rec.Key, rec.Value, rec.Value)
		if rec.Raw.Offset == 2 {
			break
		}
	}
	return nil
}

func send(ctx context.Context, topic, file string, opts []client.Option) error {
	properties, err := load(file)
	if err != nil {
		return err
	}
	cl, err := client.New(append([]client.Option{client.Properties(properties)}, opts...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl, producer.Properties(properties))
	if err != nil {
		return err
	}
	defer p.Close()
	typed := producer.Any(p, topic) // encodes as key.serializer and value.serializer say
	for i, key := range []string{"ada", "bob", "cyd"} {
		if _, err := typed.Send(ctx, key, int64(100*i)); err != nil {
			return err
		}
	}
	return nil
}

func load(file string) (map[string]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return client.ReadProperties(f)
}
