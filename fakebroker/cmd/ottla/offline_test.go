package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// withTroubledPartition runs a test with partition 1 of "orders" offline, and with a leader that fails. Partition 0
// has the records a0 and b0, and partition 1 has a1 and b1. The records b are a minute old, and the others an hour.
func withTroubledPartition(t *testing.T, test func(t *testing.T, v virtual, trouble func() (repair func()))) {
	for _, name := range []string{"offline", "failing"} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, v virtual) {
				for p := range int32(2) {
					require.NoError(t, v.k.Reassign(t.Context(), "orders", p, p+1))
					require.NoError(t, v.k.Reassign(t.Context(), "copy", p, 1))
					for value, age := range []time.Duration{time.Hour, time.Minute} {
						at := time.Now().Add(-age).UnixMilli()
						v.must(fmt.Sprintf(`{"value":"%c%d","timestamp":%d}`, 'a'+value, p, at),
							fmt.Sprint("produce orders --input jsonl -p ", p))
					}
				}
				v.must("", "groups reset-offsets other --topic copy --to-earliest -y") // it creates __consumer_offsets
				require.NoError(t, v.k.Reassign(t.Context(), "__consumer_offsets", 0, 3))
				test(t, v, func() func() {
					if name == "failing" {
						rule := v.k.Inject(fault.On(wire.KeyListOffsets).Broker(2).Error(errcode.NotLeaderOrFollower))
						return func() { rule.Remove() }
					}
					require.NoError(t, v.k.Stop(t.Context(), 2))
					return func() { require.NoError(t, v.k.Restart(t.Context(), 2)) }
				})
			}, fakebroker.Brokers(3), fakebroker.Topic("orders", 2), fakebroker.Topic("copy", 2),
				fakebroker.Config("offsets.topic.num.partitions", "1"))
		})
	}
}

func sortedRows(o outcome) string { return strings.Join(slices.Sorted(strings.FieldsSeq(o.out)), " ") }

func TestHealthyRowsComeAtOnce(t *testing.T) {
	withTroubledPartition(t, func(t *testing.T, v virtual, trouble func() func()) {
		trouble()
		for flags, want := range map[string]string{"-e": "a0 b0", "-e -g g": "a0 b0", "-o -1": "b0", "-o -1 -e": "b0",
			"-o 1": "b0", "--until 1": "a0"} {
			limit := 5 * time.Second
			if strings.Contains(flags, "-g") { // the partitions may come with the second heartbeat
				limit *= 2
			}
			o := v.within(limit, "", "consume orders "+flags)
			require.Equal(t, want, sortedRows(o), "%s: %s", flags, o.errs)
			require.Equal(t, cli.ExitInterrupted, o.code, "%s: %s", flags, o.errs)
		}
	})
}

func TestTheOtherRowsComeWithTheirLeader(t *testing.T) {
	for flags, want := range map[string]string{"-e": "a0 a1 b0 b1", "-o -1 -n 2": "b0 b1", "--until 1": "a0 a1"} {
		withTroubledPartition(t, func(t *testing.T, v virtual, trouble func() func()) {
			repair, repaired := trouble(), make(chan struct{})
			time.AfterFunc(10*time.Second, func() {
				defer close(repaired)
				repair()
			})
			o := v.within(2*time.Minute, "", "consume orders "+flags)
			<-repaired
			require.Zero(t, o.code, "%s: %s", flags, o.errs)
			require.Equal(t, want, sortedRows(o), flags)
		})
	}
}

func TestACopyGoesOnWithAPartitionThatItHasNotBegun(t *testing.T) {
	wiretest.LongTest(t)
	for flags, want := range map[string][]string{"": {"a0 b0", "a0 a1 b0 b1"}, "-o -1": {"b0", "b0 b1"},
		"-o @-10m": {"b0", "b0 b1"}, "-o 0:0 -o 1:1": {"a0 b0", "a0 b0 b1"}} {
		withTroubledPartition(t, func(t *testing.T, v virtual, trouble func() func()) {
			repair := trouble()
			first := v.within(5*time.Second, "", "copy orders copy "+flags)
			require.Equal(t, cli.ExitInterrupted, first.code, first.errs)
			require.Regexp(t, "still waiting: .*orders-1", first.errs)
			repair()
			require.Equal(t, want[0], sortedRows(v.must("", "consume copy -e")), flags)

			v.must("", "copy orders copy"+first.flags())
			require.Equal(t, want[1], sortedRows(v.must("", "consume copy -e")), "%s: %s", flags, first.errs)
		})
	}
}
