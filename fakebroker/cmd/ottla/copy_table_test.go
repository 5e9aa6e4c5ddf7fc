package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// table returns the last value of each key of a topic that has each key in one partition, without deleted keys.
func (v virtual) table(topic string) map[string]string {
	rows := map[string]string{}
	for row := range strings.Lines(v.must("", "consume -e -K | "+topic).out) {
		key, value, _ := strings.Cut(strings.TrimSpace(row), "|")
		rows[key] = value
		if value == "" {
			delete(rows, key)
		}
	}
	return rows
}

// history is a compacted topic, with the table that it holds.
type history struct {
	virtual
	random *rand.Rand
	rows   map[string]string
	clock  int64
}

// write changes and deletes random keys. A key stays in its country.
func (h *history) write(n int) {
	var input strings.Builder
	for range n {
		h.clock++
		id := h.random.IntN(60)
		key, value := fmt.Sprint("k", id), "null"
		delete(h.rows, key)
		if h.random.IntN(5) > 0 {
			value = fmt.Sprintf(`{"country":%q,"n":"%0200d"}`, []string{"DE", "FR"}[id%2], h.clock)
			h.rows[key] = value
		}
		fmt.Fprintf(&input, `{"key":%q,"value":%s,"timestamp":%d}`+"\n", key, value, h.clock)
	}
	h.must(input.String(), "produce source --input jsonl --partitioner java")
}

func TestACopyOfACompactedTopicIsItsTable(t *testing.T) {
	wiretest.LongTest(t)
	interrupted := 0
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 0, 16)) // 16 have each combination of flags
	if len(seeds) == 0 {
		seeds = []uint64{0b0000, 0b0111, 0b1011, 0b1101, 0b1110} // each combination of two flags
	}
	for _, seed := range seeds {
		inBubble(t, func(t *testing.T, v virtual) {
			repartition, filter, create, compress := seed&1 != 0, seed&2 != 0, seed&4 != 0, seed&8 != 0
			h := &history{v, rand.New(rand.NewPCG(82, seed)), map[string]string{}, time.Now().UnixMilli() - 1e6}
			v.must("", "topics create source:3 -c cleanup.policy=compact")
			h.write(150)
			line := "copy source target -o json -X batch.size=1000 -X buffer.memory=8000"
			if repartition {
				v.must("", "topics alter source -p 4")
				line += " --repartition"
			} else if !create {
				line += " --keep-partitions"
			}
			if filter {
				line += " --filter country=DE"
			}
			if create {
				line += " --create"
			} else {
				v.must("", "topics create target:7 -c cleanup.policy=compact")
			}
			if compress {
				line += " -z lz4"
			}
			h.write(150)

			// Two runs are stopped, one ends, and the last copies what was written since.
			var result struct {
				Complete bool
				Continue []string
			}
			for run := range 4 {
				rule, limit := fault.Produce().Topic("target").Delay(100*time.Millisecond), time.Hour
				switch {
				case run == 3:
					h.write(50)
				case run == 2:
				case h.random.IntN(2) == 0:
					limit = time.Duration(100+h.random.IntN(400)) * time.Millisecond
				default:
					rule = fault.Produce().Topic("target").After(h.random.IntN(6)).Times(1).Error(errcode.InvalidRecord)
				}
				trouble := v.k.Inject(rule)
				o := v.within(limit, "", line+" "+strings.Join(result.Continue, " "))
				trouble.Remove()
				if o.out != "" { // otherwise it was stopped in its plan
					require.NoError(t, json.Unmarshal([]byte(o.out), &result), o.errs)
				}
				require.True(t, run < 2 || (o.code == 0 && result.Complete), "seed %d: %s", seed, o.errs)
				require.NotContains(t, o.errs, "may end with an old value", "seed %d", seed)
				if o.code != 0 && o.out != "" {
					interrupted++
				}
			}

			for key, value := range h.rows {
				if filter && !strings.Contains(value, "DE") {
					delete(h.rows, key)
				}
			}
			require.Equal(t, h.rows, v.table("target"), "seed %d", seed)
		})
	}
	require.GreaterOrEqual(t, interrupted, len(seeds)/2)
}

func TestACopySaysWhyAKeyMayKeepAnOldValue(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create source:2 german:2 -c cleanup.policy=compact")
		v.must(`{"key":"ann","value":{"country":"DE"},"partition":0}
			{"key":"ann","value":null,"partition":0}
			{"key":"bob","value":{"country":"DE"},"partition":0}
			{"key":"bob","value":{"country":"FR"},"partition":0}
			{"key":"cy","value":{"country":"FR"},"partition":0}`, "produce source --input jsonl")
		v.must("", "copy source german --filter country=DE")
		require.Empty(t, v.table("german"))

		o := v.must("", "copy source bob --create --filter key:bob")
		require.NotContains(t, o.errs, "warning")
		require.Equal(t, "bob bob ", v.must("", `consume bob -e -f %k\x20`).out, "ann's tombstone stays out")
		require.Contains(t, v.must("", "copy source last --create -o -1").errs, "keys may be missing")

		now := time.Now().UnixMilli()
		v.must(fmt.Sprintf(`{"key":"dan","value":"1","partition":0,"timestamp":%d}
			{"key":"dan","value":"2","partition":1,"timestamp":%[1]d}`, now), "produce source --input jsonl")
		v.refuses("", "copy source doubt --create --repartition", "--allow-loss")
		require.Contains(t, v.must("", "copy source tie --create --repartition --allow-loss").errs, "up to 1 key may end with an old value")
	})
}

func TestACopyPlansItsTarget(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create source:3 -c cleanup.policy=compact -c max.message.bytes=2000000 -c flush.ms=5")
		v.must(strings.Repeat("ann:"+strings.Repeat("a", 1000)+"\n", 100), "produce source -k : -z zstd")
		missing := v.within(time.Minute, "", "copy source target")
		require.Equal(t, cli.ExitFailed, missing.code)
		require.Contains(t, missing.errs, "that is in cluster "+v.bootstrap+": add --create")

		plan := v.must("", "copy source target --create --dry-run")
		require.Regexp(t, `source +source +read +3 +compact +100 .*\ntarget +target +create +3 +compact +0 .*zstd.*max.message.bytes=2000000\n`, plan.out)
		require.Contains(t, plan.errs, "leaves out these configs of the source: flush.ms")
		require.Contains(t, v.must("", "copy source target --create --dry-run -o jsonl").out, `"action":"create","partitions":3`)
		require.NotContains(t, v.must("", "topics list").out, "target")

		first := v.must("", "copy source target --create")
		require.Regexp(t, `^TOPIC +PARTITION +RECORDS +FIRST-OFFSET +LAST-OFFSET\ntarget +\d +100 +0 +99\n$`, first.out)
		require.Regexp(t, `(?s)partitions 3.*cleanup.policy=compact`, v.must("", "topics describe target").out)
		require.Regexp(t, `"bytes":\d{3,4}[,}]`, v.must("", "log-dirs describe target -o jsonl").out, "100 kB stay compressed")

		v.must("bob:1\n", "produce source -k :")
		rest := v.must("", "copy source target --create"+first.flags())
		require.NotContains(t, rest.errs, "warning")
		require.Equal(t, 101, strings.Count(v.must("", "consume target -e").out, "\n"))

		v.refuses("", "copy source plain", "retention (7 days) deletes keys that have not changed")
		early := v.must("", "copy source plain --until 10 -o json --allow-loss")
		require.Contains(t, early.errs, "stopped before the end of the source, with 9")
		require.Regexp(t, `^{"complete":true,"written":\[{"topic":"plain".*"offsets_left":9\d,"continue":\["-o","0:`, early.out)

		v.k.Inject(fault.On(new(message.DescribeConfigsRequest).Key()).Error(errcode.TopicAuthorizationFailed))
		require.Contains(t, v.must("", "copy source plain --append").errs, "are not checked")
	}, fakebroker.Topic("plain", 3))
}

func TestACopyCountsAcknowledgementsAndRepeatsNothingAfterCtrlC(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must(strings.Repeat(strings.Repeat("a", 1000)+"\n", 6000), "produce source")
		slow := v.k.Inject(fault.Produce().Delay(100 * time.Millisecond))
		o := v.within(11*time.Second, "", "copy source target -X max.request.size=20000 -X max.in.flight.requests.per.connection=1")
		slow.Remove()
		require.Equal(t, cli.ExitInterrupted, o.code, o.errs)
		require.NotContains(t, o.errs, "written twice")

		written := strings.Count(v.must("", "consume target -e").out, "\n")
		require.Contains(t, o.errs, fmt.Sprintf("its own -o: -o 0:%d --after", written))
		var thousands, rest int
		_, err := fmt.Sscanf(regexp.MustCompile(`copied .*`).FindString(o.errs), "copied %d,%d of 6,000", &thousands, &rest)
		require.NoError(t, err, o.errs)
		require.LessOrEqual(t, 1000*thousands+rest, written)
	}, fakebroker.Topic("source", 1), fakebroker.Topic("target", 1))
}

func TestACopyIsNotCompressedForATargetThatRefusesIt(t *testing.T) {
	target := startBroker(t, fakebroker.Profile("eventhubs"), fakebroker.Topic("orders", 1))
	startBroker(t, fakebroker.Topic("orders", 1))
	line(t, strings.Repeat("aaaaaaaaaa\n", 100), "produce orders -z gzip")
	require.Contains(t, said(t, "copy orders orders --to-brokers %s", target.Addrs()[0]), "the target refuses gzip")
	require.Len(t, target.stored(t, "orders", 0), 100)
}

func TestACopyDoesNotAdviseToMoveTheKeysOfLibrdkafka(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		var input strings.Builder
		for i := range 20 {
			fmt.Fprintf(&input, `{"key":"%d","partition":%d}`+"\n", i, crc32.ChecksumIEEE(fmt.Append(nil, i))%3)
		}
		v.must(input.String(), "produce source --input jsonl")
		require.NotContains(t, v.must("", "copy source target --create").errs, "--repartition")
	}, fakebroker.Topic("source", 3))
}

func TestAMergeOfManyPartitionsKeepsTheOrderOfTimes(t *testing.T) {
	wiretest.LongTest(t)
	for _, codec := range []string{"none", "zstd"} {
		t.Run(codec, func(t *testing.T) { testMergeOfManyPartitions(t, codec) })
	}
}

func testMergeOfManyPartitions(t *testing.T, codec string) {
	inBubble(t, func(t *testing.T, v virtual) {
		// Each partition has more than its share of the merge's memory.
		const records, size = 350, 50_000
		cl, err := client.New(client.Cluster(v.k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl, producer.Compression(producer.Codec(codec)))
		require.NoError(t, err)
		value := []byte(strings.Repeat("0", size))
		first := time.Now().UnixMilli() - records
		for i := range int64(records) {
			r := producer.Record{Topic: "source", Key: fmt.Append(nil, i), Value: value}
			r.Timestamp = time.UnixMilli(first + i)
			require.NoError(t, p.Submit(t.Context(), r.To(int32(i%14)), nil))
		}
		require.NoError(t, p.Close())

		var patient atomic.Int32 // whether such a fetch does wait depends on the order of goroutines
		v.k.Inject(fault.Fetch().OnArrival(func(p fault.Point) {
			if p.Request().(*message.FetchRequest).MaxWaitMs > 20 {
				patient.Add(1)
			}
		}))
		require.Less(t, v.must("", "copy source target --repartition").took, 400*time.Millisecond, "no fetch waits at the end of a log")
		require.Zero(t, patient.Load(), "fetches that a broker may hold for long")

		for i, key := range strings.Fields(v.must("", `consume target -e -f %k\n`).out) {
			require.Equal(t, strconv.Itoa(i), key)
		}
		require.Contains(t, v.must("", "topics describe target --offsets -o jsonl").out, `"end":350`)
	}, fakebroker.Topic("source", 14), fakebroker.Topic("target", 1))
}
