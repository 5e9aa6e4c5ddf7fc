package defaults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/IBM/sarama"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

const (
	topic = "orders"
	group = "billing"
)

// kafkaClient is a client with its defaults.
type kafkaClient interface {
	// send returns when the client has the outcome of the record.
	send(ctx context.Context, addr, value string) error
	// read is a member of the group until ctx ends.
	read(ctx context.Context, addr string, handle func(value string)) error
}

type ottla struct{}

func (ottla) send(ctx context.Context, addr, value string) error {
	cl, err := client.New(client.Seeds(addr))
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, producer.Record{Topic: topic, Value: []byte(value)})
	return err
}

func (ottla) read(ctx context.Context, addr string, handle func(string)) error {
	cl, err := client.New(client.Seeds(addr))
	if err != nil {
		return err
	}
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group(group), consumer.Topics(topic))
	if err != nil {
		return err
	}
	return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		handle(string(r.Value))
		return nil
	})
}

type franzGo struct{}

func (franzGo) send(ctx context.Context, addr, value string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer cl.Close()
	return cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

func (franzGo) read(ctx context.Context, addr string, handle func(string)) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer cl.Close()
	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { handle(string(r.Value)) })
	}
}

type ibmSarama struct{}

func (ibmSarama) send(_ context.Context, addr, value string) error {
	p, err := sarama.NewSyncProducer([]string{addr}, nil)
	if err != nil {
		return err
	}
	_, _, err = p.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	return errors.Join(err, p.Close())
}

func (ibmSarama) read(ctx context.Context, addr string, handle func(string)) error {
	g, err := sarama.NewConsumerGroup([]string{addr}, group, sarama.NewConfig())
	if err != nil {
		return err
	}
	defer g.Close()
	for err == nil && ctx.Err() == nil {
		err = g.Consume(ctx, []string{topic}, saramaHandler(handle))
	}
	return err
}

type saramaHandler func(string)

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handle saramaHandler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		handle(string(m.Value))
		s.MarkMessage(m, "")
	}
	return nil
}

// confluent is the path of the program in the directory of that name.
type confluent string

func buildConfluent(t *testing.T) confluent {
	program := filepath.Join(t.TempDir(), "confluent")
	cmd := exec.Command("go", "build", "-C", "confluent", "-o", program, ".")
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return confluent(program)
}

func (c confluent) send(ctx context.Context, addr, value string) error {
	if out, err := exec.CommandContext(ctx, string(c), "send", addr, topic, value).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (c confluent) read(ctx context.Context, addr string, handle func(string)) error {
	cmd := exec.CommandContext(ctx, string(c), "read", addr, topic, group)
	cmd.Stderr = os.Stderr
	handled, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	values, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	for lines := bufio.NewScanner(values); lines.Scan(); {
		handle(lines.Text())
		_, _ = fmt.Fprintln(handled) // it fails only if the program has ended, which Wait reports
	}
	return cmd.Wait()
}
