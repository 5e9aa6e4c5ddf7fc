package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// commits returns the offsets of a group, with their metadata.
func (v virtual) commits(group string) (all []string) {
	v.withAdmin(func(a *admin.Admin) {
		offsets, err := a.ListGroupOffsets(v.Context(), group)
		require.NoError(v, err)
		for _, o := range offsets {
			all = append(all, fmt.Sprintf("%v@%d %s", o.TopicPartition, o.Offset, o.Metadata))
		}
	})
	return all
}

func TestRestoringSavedOffsetsUndoesAChange(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		before, file := v.commits("billing"), v.must("", "groups offsets billing").out
		for _, change := range []string{"delete billing", "reset-offsets billing --to-latest", "reset-offsets billing --to-earliest",
			"reset-offsets billing --shift-by 1"} {
			v.must("", "groups "+change+" --yes")
			require.NotContains(t, v.must(file, "groups reset-offsets billing --from-file - --execute").errs, "drops the list")
			require.Equal(t, before, v.commits("billing"), change)
		}
		require.EqualValues(t, 5, v.setAside("none"), "only the waiting records are handled")
	})
}

func TestSavedMetadataCountsOnlyForItsOffset(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		const restore = "groups reset-offsets billing --from-file - --execute"
		file := v.must("", "groups offsets billing").out
		newer := v.list()
		newer.Entries = newer.Entries[:1]
		v.commitMarked(newer)
		v.must(file, restore)
		require.Equal(t, newer, v.list(), "the group has stayed at its offset, and finished more")

		v.must("", "groups delete billing --yes")
		for _, damaged := range []string{file[:len(file)-4], strings.Replace(file, "v1:1:", "v1:2:", 1), strings.Replace(file, "orders,0", "orders,1", 1)} {
			o := v.within(time.Minute, damaged, restore)
			require.Equal(t, cli.ExitUsage, o.code)
			require.Contains(t, o.errs, "is damaged")
		}
		require.Contains(t, v.must(strings.Replace(file, "orders,0,1,", "orders,0,2,", 1), restore).errs, "was edited")
		require.Equal(t, []string{"orders-0@2 "}, v.commits("billing"))
	})
}

func TestStoredFilesOfOffsetsAreRead(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a\nb\nc\n", "produce orders -p 0")
		for name, want := range map[string][]string{
			"v0.8.0":   {"orders-0@2 ", "orders-1@0 "},
			"metadata": {"orders-0@2 done=AQI", "orders-1@0 ", "shop-tasks-0@0 3 counts=table =rows/counts,7,2"},
		} {
			sample, err := os.ReadFile("testdata/offsets/" + name + ".csv")
			require.NoError(t, err)
			for range 2 { // without the group, and with it
				require.NotContains(t, v.must(string(sample), "groups reset-offsets shop --from-file - --execute").errs, "drops")
				require.Equal(t, want, v.commits("shop"))
			}
			require.Equal(t, string(sample), v.must("", "groups offsets shop").out)
			v.must("", "groups delete shop --yes")
		}
	}, fakebroker.Topic("orders", 2), fakebroker.Topic("shop-tasks", 1))
}

func TestTheMetadataOfOtherClientsKeepsKafkasColumns(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.withAdmin(func(a *admin.Admin) {
			_, err := a.AlterGroupOffsets(t.Context(), "java", map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {Metadata: "AgAAAY"}})
			require.NoError(t, err)
		})
		require.Equal(t, "orders,0,0\n", v.must("", "groups offsets java").out)
	}, fakebroker.Topic("orders", 1))
}

func TestAnOffsetAfterTheEndIsRefused(t *testing.T) {
	file := fileWith(t, "orders,0,5000\n")
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		v.refuses("", "groups reset-offsets billing --execute --from-file "+file, "--allow-loss")
		require.NotNil(t, v.list())
		v.must("", "groups reset-offsets billing --execute --allow-loss --from-file "+file)
		require.Equal(t, []string{"orders-0@46 "}, v.commits("billing"))
	})
}

func TestTheTableOfRpkIsAFileOfOffsets(t *testing.T) {
	const table = `GROUP        billing
COORDINATOR  1
STATE        Stable
BALANCER     range
MEMBERS      2
TOTAL-LAG    2

TOPIC   PARTITION  CURRENT-OFFSET  LOG-START-OFFSET  LOG-END-OFFSET  LAG   MEMBER-ID  CLIENT-ID  HOST
orders  0          1               0                 3               2     a-1        a          /10.0.0.1
orders  1          0               0                 0               0     -2                    /10.0.0.2
orders  2          0               0                 0               0
`
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a\nb\nc\n", "produce orders -p 0")
		v.must(table, "groups reset-offsets billing --from-file - --execute")
		require.Equal(t, []string{"orders-0@1 ", "orders-1@0 ", "orders-2@0 "}, v.commits("billing"))
	}, fakebroker.Topic("orders", 3))
}

func TestPrintedCommandsNameTheirClusterAndQuoteTheirGroup(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		notes := v.must("", "groups describe billing").errs
		require.Contains(t, notes, "-n 1 -b "+v.bootstrap+"\n")
		require.Contains(t, notes, "--to-offset 2 -b "+v.bootstrap+"\n")
		for _, flag := range []string{"-g", "--share-group"} {
			require.Contains(t, v.within(time.Minute, "", "consume orders -o 5 "+flag+" a;b").errs, " 'a;b'")
		}
	})
}
