package harness_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// A broker behind a split goes on telling clients that it leads and coordinates. A client that has only ever asked it finds the others.
func TestClientsLeaveABrokerThatIsSplitOff(t *testing.T) {
	send := func(ctx context.Context, cl *client.Client) error {
		p, err := producer.New(cl)
		if err != nil {
			return err
		}
		defer p.Close()
		_, err = p.Send(ctx, producer.Record{Topic: "in"}.To(0))
		return err
	}
	commit := func(ctx context.Context, cl *client.Client) error {
		_, err := admin.New(cl).AlterGroupOffsets(ctx, "billing", map[admin.TopicPartition]admin.NewOffset{{Topic: "in"}: {}})
		return err
	}
	read := func(ctx context.Context, cl *client.Client) error {
		c, err := consumer.New(cl, consumer.Topics("in"), consumer.From(consumer.Earliest))
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Poll(ctx, 1)
		return err
	}
	for name, c := range map[string]struct {
		do     func(context.Context, *client.Client) error
		within time.Duration
	}{"send": {send, 45 * time.Second}, "commit": {commit, 20 * time.Second}, "read": {read, 61 * time.Second}} { // a reader gets no error
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicated(t)
				defer r.close()
				r.create("in")
				require.NoError(t, commit(t.Context(), r.cl))
				for p := range int32(3) {
					require.NoError(t, errors.Join(r.k.MoveLeader(t.Context(), "in", p, 1), r.k.MoveLeader(t.Context(), "__consumer_offsets", p, 1)))
				}
				at := func(broker int) *client.Client {
					cl, err := client.New(client.Seeds(r.k.Addrs()[broker-1]), client.Dialer(r.k.DialContext), client.MetadataMaxAge(time.Minute))
					require.NoError(t, err)
					t.Cleanup(func() { cl.Close() })
					return cl
				}
				r.k.Net().Split(1)
				defer r.k.Net().Heal()
				time.Sleep(15 * time.Second)
				require.NoError(t, send(t.Context(), at(2)))
				ctx, cancel := context.WithTimeout(t.Context(), c.within)
				defer cancel()
				require.NoError(t, c.do(ctx, at(1)))
			})
		})
	}
}
