package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// setAside runs a member of the group billing, in which records with one value fail. It returns how many it has finished.
func (v virtual) setAside(failing string) int64 {
	cl, err := client.New(client.Cluster(v.k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(v, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(v, err)
	defer c.Close()

	ctx, cancel := context.WithCancel(v.Context())
	time.AfterFunc(20*time.Second, cancel)
	var done atomic.Int64
	require.ErrorIs(v, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		if string(r.Value) == failing {
			return errors.New("down")
		}
		done.Add(1)
		return nil
	}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000)), context.Canceled)
	return done.Load()
}

// withWaitingRecords has 46 records. Those of the key b wait at 1, 42, 43 and 44, and that of c at 2.
func withWaitingRecords(t *testing.T, test func(*testing.T, virtual)) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a|ok\nb|bad\nc|bad\n"+strings.Repeat("a|ok\n", 39)+strings.Repeat("b|ok\n", 3)+"a|ok\n", "produce orders -K |")
		require.EqualValues(t, 41, v.setAside("bad"))
		test(t, v)
	}, fakebroker.Topic("orders", 1))
}

func TestAWaitingRecordIsShownAndSkipped(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		require.Contains(t, v.must("", "groups lag -o jsonl").out, `"committed":1,"end":46,"lag":5,`)
		require.Regexp(t, `^{.*"lag":5,.*"waiting":\[{"topic":"orders","partition":0,"offset":1,"failed_attempts":\d+,`+
			`"key_waits":true,"skip_to":2},{.*"offset":2,.*"key_waits":false}\]}\n$`, v.must("", "groups describe -o jsonl").out)
		described := v.must("", "groups describe billing")
		require.Regexp(t, `orders +0 +1 +\d+ +the handler fails; later records of its key wait too\n`+
			`billing +orders +0 +2 +\d+ +the handler fails\n$`, described.out)

		back := v.must("", "groups reset-offsets billing --to-earliest").errs
		require.Contains(t, back, "would read 41 records again and skip 0")
		require.Contains(t, back, "orders-0: warning: moving back drops the list")
		require.Contains(t, v.must("", "groups reset-offsets billing --to-latest").errs, "again and skip 5\n")
		v.must(v.must("", "groups offsets billing").out, "groups reset-offsets billing --from-file - --execute")

		_, skip, _ := strings.Cut(described.errs, "and run: ottla ")
		skipped := v.must("", skip+" --execute")
		require.Contains(t, skipped.errs, "the reset skips what waits at offset 1; the list of SetAside is kept")
		require.Contains(t, v.must("", "groups describe").errs, "--to-offset 3 -b ")
		v.must("", "groups reset-offsets billing --to-offset 3 --execute")
		require.NotContains(t, v.must("", "groups describe").errs, "--to-offset", "offset 3 is finished")
		require.EqualValues(t, 3, v.setAside(""))
		require.NotContains(t, v.must("", "groups describe -o json").out, "waiting")
	})
}

func TestFinishedRecordsAreNotLostToRetention(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		cl, err := client.New(client.Cluster(v.k))
		require.NoError(t, err)
		defer cl.Close()
		_, err = admin.New(cl).DeleteRecords(t.Context(), map[admin.TopicPartition]int64{{Topic: "orders"}: 30})
		require.NoError(t, err)
		require.Regexp(t, `"lag":3,.*"lost":5`, v.must("", "groups lag -o jsonl").out)
	})
}
