package console

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer"
)

func TestLosingAMarkedListNeedsAPlanThatSaysOutputRepeats(t *testing.T) {
	const repeats = "their output will be repeated"
	bubble(t, func(s *site) {
		for range 20 {
			s.write(order("{}"))
		}
		c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
		require.NoError(s, err)
		ctx, cancel := context.WithCancel(s.Context())
		time.AfterFunc(20*time.Second, cancel)
		require.ErrorIs(s, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			if r.Offset == 5 {
				return errors.New("bad")
			}
			return nil
		}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000)), context.Canceled)
		require.NoError(s, c.Close())
		s.shows("/groups/billing?to=start", "moving back drops the list")
		require.NotContains(s, s.get("/groups/billing?to=start")+s.get("/groups/billing/delete"), repeats, "Run has no output")

		metadata := func() string {
			g, err := s.k.Group(s.Context(), "billing")
			require.NoError(s, err)
			return g.Offsets[0].Metadata
		}
		list, err := aside.Parse(5, metadata())
		require.NoError(s, err)
		list.Transactional = true
		marked, _ := list.Text(aside.MaxText)
		_, err = admin.New(s.cl).AlterGroupOffsets(s.Context(), "billing",
			map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {Offset: 5, Metadata: marked}})
		require.NoError(s, err)

		s.post(409, "/groups/billing", "move", "orders 0 5 0") // the plan from before the mark
		s.shows("/groups/billing/delete", `The group "billing" has committed the output of records after its offset in orders-0`, repeats)
		s.shows("/groups/billing", "orders 0 5 20 1 ", "Waiting records")
		s.shows("/groups/billing?to=start", repeats)
		s.post(303, "/groups/billing", "move", "orders 0 5 6")
		require.True(s, aside.IsTransactional(metadata()))
		s.post(303, "/groups/billing", "move", "orders 0 6 0", "repeats_output", s.hidden("/groups/billing?to=start", "repeats_output"))
		require.Empty(s, metadata())
	})
}

func TestAResetToTheStartReplaysAListAsItsPlanSays(t *testing.T) {
	bubble(t, func(s *site) {
		for range 20 {
			s.write(order("job"))
		}
		c, err := consumer.New(s.client(), consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(s, err)
		ctx, cancel := context.WithTimeout(s.Context(), 20*time.Second)
		defer cancel()
		require.Error(s, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			if r.Offset == 0 {
				return errors.New("bad")
			}
			return nil
		}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000)))
		require.NoError(s, c.Close())

		const page = "/groups/billing?to=start&partition=0"
		s.shows(page, "read 19 records again")
		s.post(303, "/groups/billing", "move", s.hidden(page, "move"), "to", s.hidden(page, "to"))
		s.shows("/groups/billing", "orders 0 0 20 20 ")
	})
}
