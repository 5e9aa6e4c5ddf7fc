package brokers

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Topics manages the topics of a cluster, and counts what they hold.
type Topics struct {
	Unreplicated bool // new topics have one replica

	cluster *Cluster
	cl      *client.Client
	adm     *admin.Admin
}

// Connect waits until all nodes are ready. With a TLS configuration it uses TLSAddr. The caller must call Close.
func (c *Cluster) Connect(ctx context.Context, secure *tls.Config) (*Topics, error) {
	if err := c.AwaitPort(ctx); err != nil {
		return nil, err
	}
	opts := []client.Option{client.Seeds(c.Addr)}
	if secure != nil {
		opts = []client.Option{client.Seeds(c.TLSAddr), client.TLS(secure)}
	}
	cl, err := client.New(append(opts, client.Logger(slog.New(slog.DiscardHandler)))...)
	if err != nil {
		return nil, err
	}
	t := &Topics{cluster: c, cl: cl, adm: admin.New(cl)}
	err = t.retry(ctx, func(ctx context.Context) error {
		described, err := t.adm.DescribeCluster(ctx)
		if err == nil && len(described.Brokers) < len(c.Nodes) {
			err = fmt.Errorf("only %d of %d brokers are ready", len(described.Brokers), len(c.Nodes))
		}
		return err
	})
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close closes the connections.
func (t *Topics) Close() { t.cl.Close() }

func (t *Topics) retry(ctx context.Context, try func(context.Context) error) error {
	return t.cluster.retry(ctx, func() time.Duration { return 10 * time.Millisecond }, try)
}

// Create makes a topic with a replica on each node, unless t is Unreplicated. It waits until each partition responds.
func (t *Topics) Create(ctx context.Context, name string, partitions int) error {
	topic := admin.NewTopic{Name: name, Partitions: partitions, Replicas: max(1, len(t.cluster.Nodes))}
	if t.Unreplicated {
		topic.Replicas = 1
		topic.Configs = map[string]string{"min.insync.replicas": "1"}
	}
	if _, err := t.adm.CreateTopics(ctx, topic); err != nil {
		return err
	}
	return t.retry(ctx, func(ctx context.Context) error {
		_, err := t.Records(ctx, name, partitions)
		return err
	})
}

// Delete deletes topics.
func (t *Topics) Delete(ctx context.Context, names ...string) error {
	_, err := t.adm.DeleteTopics(ctx, names...)
	return err
}

// ShareFromStart lets a new share group begin at the start of its topics. It waits until a broker knows that.
func (t *Topics) ShareFromStart(ctx context.Context, group string) error {
	change := admin.ConfigChange{Resource: admin.GroupConfigs(group), Name: "share.auto.offset.reset", Value: "earliest"}
	if _, err := t.adm.AlterConfigs(ctx, change); err != nil {
		return err
	}
	return t.retry(ctx, func(ctx context.Context) error {
		found, err := t.adm.DescribeConfigs(ctx, change.Resource)
		if err != nil {
			return err
		}
		if value, _ := found[0].Get(change.Name); value != change.Value {
			return fmt.Errorf("the group %s still has %s=%s", group, change.Name, value)
		}
		return nil
	})
}

// Records returns the sum of a topic's end offsets.
func (t *Topics) Records(ctx context.Context, name string, partitions int) (sum int, err error) {
	all := make([]admin.TopicPartition, partitions)
	for p := range all {
		all[p] = admin.TopicPartition{Topic: name, Partition: int32(p)}
	}
	offsets, err := t.adm.ListOffsets(ctx, admin.Latest, all...)
	for _, o := range offsets {
		sum += int(o.Offset)
	}
	return sum, err
}

// Bytes returns the size of a topic's logs.
func (t *Topics) Bytes(ctx context.Context, name string) (sum int64, err error) {
	dirs, err := t.adm.DescribeLogDirs(ctx)
	for _, dir := range dirs {
		for _, r := range dir.Replicas {
			if r.Topic == name {
				sum += r.Bytes
			}
		}
	}
	return sum, err
}

// Committed reads a topic and counts its committed records. It waits for the markers of the last transaction, if there
// are fewer than expected.
func (t *Topics) Committed(ctx context.Context, name string, expected int) (n int, err error) {
	c, err := consumer.New(t.cl, consumer.Topics(name), consumer.From(consumer.Earliest), consumer.UntilEnd(),
		consumer.Isolation(consumer.ReadCommitted), consumer.ReuseMemory())
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for end := time.Now().Add(10 * time.Second); n < expected && time.Now().Before(end); {
		for _, err := range c.Records(ctx) {
			if err != nil {
				return n, err
			}
			n++
		}
	}
	return n, nil
}
