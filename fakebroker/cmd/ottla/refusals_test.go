package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// refuses runs a line that must fail, and name a flag.
func (v virtual) refuses(stdin, line, flag string) {
	v.Helper()
	o := v.within(time.Minute, stdin, line)
	require.Equal(v, cli.ExitFailed, o.code, "%s: %s", line, o.errs)
	require.Contains(v, o.errs, flag, line)
}

func TestAConfigThatDeletesRecordsNeedsYes(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "brokers config log.retention.ms=1m")
		v.must("", "topics create orders -c retention.ms=7d")
		v.must("a\n", "produce orders")
		time.Sleep(time.Hour)
		for _, line := range []string{"topics alter orders -c retention.ms=6m", "topics ensure orders -c retention.ms=6m",
			"topics alter orders --delete-config retention.ms", "brokers config log.retention.bytes=1"} {
			v.refuses("", line, "--yes")
		}
		time.Sleep(10 * time.Minute)
		require.Equal(t, "a\n", v.must("", "consume orders -e").out)

		v.must("", "topics alter orders -c retention.ms=1d") // it deletes nothing now
		v.must("", "topics alter orders -c retention.ms=6m --yes")
		time.Sleep(10 * time.Minute)
		require.Empty(t, v.must("", "consume orders -e").out)
	})
}

func TestASecondCopyNeedsAFlag(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a\n", "produce orders")
		first := v.must("", "copy orders copy")
		for _, flags := range []string{"", "-o start", "-o @-1h", "-p 0", "-o 0:1", "--dry-run"} {
			v.refuses("", "copy orders copy "+flags, "--append")
		}
		v.must("b\n", "produce orders")
		v.must("", "copy orders copy"+first.flags())
		require.Equal(t, "a\nb\n", v.must("", "consume copy -e").out)
		v.must("", "copy orders copy --append")
		require.Equal(t, "a\nb\na\nb\n", v.must("", "consume copy -e").out)
	}, fakebroker.Topic("orders", 1), fakebroker.Topic("copy", 1))
}

func TestKeysGoIntoMorePartitionsOnlyOnPurpose(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create three:3 placed:6 kept:6 direct:6 keyless:3 wide:6 late:6")
		var keys strings.Builder
		for i := range 100 {
			fmt.Fprintf(&keys, "key-%d:1\n", i)
		}
		v.must(keys.String(), "produce three -k :")
		v.must(keys.String(), "produce direct -k :")
		places := func(topic string) string { return sortedRows(v.must("", `consume -e -f %k@%p\n `+topic)) }

		v.refuses("", "copy three placed", "--repartition")
		v.refuses("", "copy three placed", "--keep-partitions")
		require.Empty(t, places("placed"))
		v.must("", "copy three placed --repartition")
		require.Equal(t, places("direct"), places("placed"))
		v.must("", "copy three kept --keep-partitions")
		require.Equal(t, places("three"), places("kept"))

		v.must("a\n", "produce keyless -p 0")
		v.must("", "copy keyless wide")
		v.must("k:"+strings.Repeat("x", 20_000)+"\n", "produce keyless -k : -p 0") // the plan samples only the first batch
		v.refuses("", "copy keyless late", "--keep-partitions")
	})
}

func TestAKeyThatLeavesTheFilterLeavesTheTable(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create people german stale -c cleanup.policy=compact")
		v.must("ann:{\"country\":\"DE\"}\nbob:{\"country\":\"DE\"}\neve:{\"country\":\"FR\"}\nann:{\"country\":\"FR\"}\n", "produce people -k :")
		sizes := func(topic string) string { return v.must("", `consume -e -f %k=%S, `+topic).out }
		first := v.must("", "copy people german --filter country=DE")
		require.Equal(t, "ann=16,bob=16,ann=-1,", sizes("german"))
		v.must("", "copy people stale --filter country=DE --no-tombstones")
		require.Equal(t, "ann=16,bob=16,", sizes("stale"))

		v.must("bob:{\"country\":\"FR\"}\n", "produce people -k :")
		v.must("", "copy people german --filter country=DE"+first.flags())
		require.Equal(t, "ann=16,bob=16,ann=-1,bob=-1,", sizes("german"))
	})
}

func TestRecordsAreNotMovedToWhereRetentionDeletesThem(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create orders")
		v.must("", "topics create table -c cleanup.policy=compact")
		v.must("", "topics create brief restored rows -c retention.ms=1m")
		v.must("k:a\n", "produce orders -k :")
		v.must("k:a\n", "produce table -k :")
		v.refuses("", "copy table rows", "--allow-loss")

		time.Sleep(2 * time.Minute)
		dump := v.must("", "consume orders -e -o jsonl").out
		for line, stdin := range map[string]string{"copy orders brief": "", "produce restored --input jsonl": dump} {
			v.refuses(stdin, line, "--allow-loss")
			v.must(stdin, line+" --allow-loss")
		}
	})
}

func TestAHeaderKeepsTheEqualsSignsOfItsValue(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	code, _, errs := typed(t, "a", "produce", "orders", "-H", "Authorization:Basic dXNlcjpwdw==",
		"-H", "content-type:application/json; charset=utf-8", "-H", "urn:id=7")
	require.Zero(t, code, errs)
	require.Contains(t, printed(t, "consume orders -e -o jsonl"), `[{"key":"Authorization","value":"Basic dXNlcjpwdw=="},`+
		`{"key":"content-type","value":"application/json; charset=utf-8"},{"key":"urn:id","value":"7"}]`)
}
