package interop

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// TestPartitionsYoungerThanTheirGroupAreReadFromTheirStart adds a partition to a topic and writes to it at once. A group that
// starts at the end reads these records all the same, also when it had no member at that time.
func TestPartitionsYoungerThanTheirGroupAreReadFromTheirStart(t *testing.T) {
	t.Parallel()
	ottla := startGroups(t, "--data", t.TempDir())
	for broker, addr := range map[string]string{"ottla": ottla.addr, "kafka": kafkaAddr} {
		for _, protocol := range []string{"classic", "consumer"} {
			t.Run(broker+"/"+protocol, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
				defer cancel()
				topic := "younger-" + protocol
				writer := newClient(t, addr)
				createTopic(t, writer, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
				write := func(partition int32, n int) {
					p, err := producer.New(newClient(t, addr)) // a new client knows the new partition
					require.NoError(t, err)
					for i := range n {
						_, err := p.Send(ctx, producer.Record{Topic: topic, Value: fmt.Append(nil, i)}.To(partition))
						require.NoError(t, err)
					}
					require.NoError(t, p.Close())
				}
				grow := func(total int) {
					_, err := admin.New(writer).CreatePartitions(ctx, admin.MorePartitions{Topic: topic, Total: total})
					require.NoError(t, err)
					awaitLeaders(t, admin.New(newClient(t, addr)), topic, total) // the broker lags behind its controller
					write(int32(total-1), 20)
				}
				member := func() *consumer.Consumer {
					c, err := consumer.New(newClient(t, addr, client.MetadataMaxAge(2*time.Second)), consumer.Group(topic), consumer.Topics(topic),
						consumer.From(consumer.Latest),
						consumer.GroupProtocol(protocol))
					require.NoError(t, err)
					return c
				}
				// started waits until the consumer is where it starts, and has nothing to read.
				started := func(c *consumer.Consumer) {
					for ready := false; !ready; {
						waiting, stop := context.WithTimeout(ctx, 200*time.Millisecond)
						rs, err := c.Poll(waiting, 0)
						stop()
						require.ErrorIs(t, err, context.DeadlineExceeded)
						require.Empty(t, rs)
						claims := c.Membership().Claims
						ready = len(claims) > 0 && claims[0].State == "reading"
					}
				}
				reads := func(c *consumer.Consumer, partition int32) {
					for next := int64(0); next < 20; {
						rs, err := c.Poll(ctx, 0)
						require.NoError(t, err)
						for _, r := range rs {
							require.Equal(t, partition, r.Partition)
							require.Equal(t, next, r.Offset)
							next++
						}
					}
					require.NoError(t, c.Commit(ctx))
				}
				write(0, 20)
				c := member()
				started(c)
				grow(2)
				reads(c, 1)
				require.NoError(t, c.Close())
				grow(3)
				c = member()
				reads(c, 2)
				require.NoError(t, c.Close())
			})
		}
	}
}
