package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// numberedRows returns the lines PREFIX1:v to PREFIXn:v.
func numberedRows(prefix string, n int) string {
	var rows strings.Builder
	for i := range n {
		fmt.Fprintf(&rows, "%s%d:v\n", prefix, i+1)
	}
	return rows.String()
}

func tombstone(key string) string { return fmt.Sprintf(`{"key":%q,"value":null}`+"\n", key) }

func partitionAmong(n int32, by partition.Partitioner, key string) int32 {
	return by.Partition(&partition.Topic{Partitions: n}, []byte(key), nil)
}

func TestTombstonesFindTheirRowsAmongOtherKeys(t *testing.T) {
	type write struct{ by, rows string }
	hot := strings.Repeat(numberedRows("hot", 6), 100)
	for name, c := range map[string]struct {
		writes  []write
		refuses bool
	}{
		"hot keys":        {[]write{{"librdkafka", numberedRows("user", 200) + hot}}, false},
		"a late writer":   {[]write{{"java", numberedRows("user", 3000)}, {"librdkafka", numberedRows("other", 100)}}, false},
		"few keys":        {[]write{{"librdkafka", numberedRows("user", 7)}, {"java", numberedRows("other", 3)}}, true},
		"a few late keys": {[]write{{"java", numberedRows("other", 3000)}, {"librdkafka", numberedRows("user", 7)}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, v virtual) {
				for _, w := range c.writes {
					v.must(w.rows, "produce users -k : --partitioner "+w.by)
				}
				before := len(v.places("users"))
				for i := range 7 {
					key, command := fmt.Sprint("user", i+1), "produce users --input jsonl"
					if c.refuses && partitionAmong(3, partition.Default, key) != partitionAmong(3, partition.Librdkafka, key) {
						flag := fmt.Sprint(" -p ", partitionAmong(3, partition.Librdkafka, key))
						v.refuses(tombstone(key), command, "write to that one with 'ottla produce -p'")
						command += flag
					}
					v.must(tombstone(key), command)
				}
				require.Equal(t, before, len(v.places("users")))
			}, fakebroker.Topic("users", 3))
		})
	}
}

func TestAStrayRecordDoesNotAttractItsKey(t *testing.T) {
	for _, key := range []string{"user-1001", "user-2"} { // the sample has the row of the second one too
		inBubble(t, func(t *testing.T, v virtual) {
			own, stray := partitionAmong(6, partition.Default, key), partitionAmong(6, partition.Librdkafka, key)
			require.NotEqual(t, own, stray)
			v.must("", "topics create users:6 -c cleanup.policy=compact")
			v.must(numberedRows("user-", 3000), "produce users -k :")
			v.must(key+":stray\n", "produce users -k : --partitioner librdkafka")

			v.must(key+":corrected\n", "produce users -k :")
			require.Equal(t, fmt.Sprint(own), v.must("", "consume users -e --filter corrected -f %p").out)

			v.refuses(tombstone(key), "produce users --input jsonl", fmt.Sprint("in partition ", stray))
			v.must(tombstone(key), fmt.Sprint("produce users --input jsonl -p ", stray))
			v.must(tombstone(key), "produce users --input jsonl")
			require.Equal(t, "v|corrected||", v.must("", fmt.Sprintf("consume users -e --key %s -f %%s| -p %d", key, own)).out)
		})
	}
}

func TestKeysFollowTheWritersOfAGrownTopic(t *testing.T) {
	for _, c := range []struct {
		by   string
		keys int
	}{{"java", 12}, {"java", 31}, {"java", 32}, {"librdkafka", 200}} {
		inBubble(t, func(t *testing.T, v virtual) {
			rows := numberedRows("user", c.keys)
			v.must("", "topics create grown:3 wide:6")
			v.must(rows, "produce wide -k : --partitioner "+c.by)
			v.must(rows, "produce grown -k : --partitioner "+c.by)
			v.must("", "topics alter grown -p 6 -y")
			v.must(rows, "produce grown -k :")
			require.Subset(t, v.places("grown"), v.places("wide"), c)
		})
	}
}

func TestATombstoneForAnUnreadKeyIsNotGuessed(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create mixed:3 hot:3")
		v.must(numberedRows("user", 3000), "produce mixed -k :")
		v.must(numberedRows("other", 100), "produce mixed -k : --partitioner librdkafka")
		v.refuses(tombstone("user1500"), "produce mixed --input jsonl", "--partitioner")
		v.must(tombstone("user1500"), "produce mixed --input jsonl --partitioner java")
		require.Contains(t, v.must("user1500:w\n", "produce mixed -k :").errs, "no single partitioner")

		hot := strings.Repeat(numberedRows("hot", 6), 100)
		v.must(hot+numberedRows("user", 3000)+hot, "produce hot -k : --partitioner librdkafka")
		v.must(tombstone("user1500"), "produce hot --input jsonl")
		require.Len(t, v.places("hot"), 3006)
	})
}

func TestOnlyACompactedTopicRefusesValuesForTheirPartition(t *testing.T) {
	var spread strings.Builder // as a balancer writes that ignores keys
	for i := range 2000 {
		fmt.Fprintf(&spread, `{"key":"user%d","value":"v","partition":%d}`+"\n", i, i%6)
	}
	require.NotEqual(t, int32(1), partitionAmong(6, partition.Default, "user1"))
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create events:6")
		v.must("", "topics create table:6 -c cleanup.policy=compact")
		v.must(spread.String(), "produce events --input jsonl")
		v.must(spread.String(), "produce table --input jsonl")

		notes := v.must("user1:w\nuser1000:w\nnew:w\n", "produce events -k :").errs
		require.Equal(t, 1, strings.Count(notes, "no single partitioner"), notes)
		v.refuses("user1:w\n", "produce table -k :", "in partition 1")
		v.must("user1:w\n", "produce table -k : -p 1")
		v.must("new:w\n", "produce table -k :")
	})
}

func TestAnOfflinePartitionDoesNotHideThePartitioner(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create users:6 --replicas 1")
		v.must(numberedRows("user", 60), "produce users -k : --partitioner librdkafka")
		before := v.places("users")
		const down = 3
		var tombstones string
		for i := range 60 {
			key := fmt.Sprint("user", i+1)
			if v.k.Leader("users", partitionAmong(6, partition.Librdkafka, key)) != down {
				tombstones += tombstone(key)
			}
		}
		require.NoError(t, v.k.Stop(t.Context(), down))
		require.NotContains(t, v.must(tombstones, "produce users --input jsonl").errs, "warning")
		require.NoError(t, v.k.Restart(t.Context(), down))
		require.Equal(t, before, v.places("users"))
	}, fakebroker.Brokers(3))
}

func TestKeysFollowJavaIntoNewPartitions(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create grown:3 wide:6")
		v.must(numberedRows("user", 3000), "produce grown -k :")
		v.must("", "topics alter grown -p 6 -y")
		v.must(numberedRows("user", 100), "produce grown -k :")
		v.must(numberedRows("user", 100), "produce wide -k :")
		require.Subset(t, v.places("grown"), v.places("wide"))
	})
}

func TestKeysFollowJavaRightAfterATopicHasGrown(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create grown:6 wide:7")
		v.must(numberedRows("user", 60), "produce wide -k :")
		v.must(numberedRows("user", 60), "produce grown -k :")
		v.must("", "topics alter grown -p 7 -y")
		v.must(numberedRows("user", 60), "produce grown -k :")
		require.Subset(t, v.places("grown"), v.places("wide"))
	})
}

func TestNewKeysFollowAFewThatAllFitOnePartitioner(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must(numberedRows("user", 5), "produce users -k : --partitioner librdkafka")
		v.must(numberedRows("new", 30), "produce users -k :")
		v.must(numberedRows("new", 30), "produce users -k : --partitioner librdkafka")
		require.Len(t, v.places("users"), 35)
	}, fakebroker.Topic("users", 3))
}

func TestAGuessOfThePartitionerIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create few:6 wide:6 narrow:4")
		v.must("user1:v\n", "produce few -k : --partitioner java")
		v.must("user4:v\n", "produce few -k : --partitioner librdkafka")
		require.NotContains(t, v.must("user1:w\n", "produce few -k :").errs, "warning")
		require.Contains(t, v.must("new:v\n", "produce few -k :").errs, "no single partitioner, so this write uses that of java")

		v.must(numberedRows("user", 40), "produce wide -k : --partitioner librdkafka")
		dump := v.must("", "consume wide -e -p 5 -o jsonl").out
		v.refuses(dump, "produce narrow --input jsonl", "--partitioner librdkafka")
		require.Contains(t, v.must(dump, "produce narrow --input jsonl --repartition").errs, "--partitioner librdkafka")
	})
}

func TestAFewKeysThatAllFitOnePartitionerAreNotSplit(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must(numberedRows("user", 6), "produce users -k : --partitioner librdkafka")
		require.Contains(t, v.must(numberedRows("user", 7), "produce users -k :").errs, "uses that of librdkafka")
		require.Len(t, v.places("users"), 7)
	}, fakebroker.Topic("users", 2))
}

func TestNoRowIsReplacedIfTheSampleFails(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must(numberedRows("user", 60), "produce users -k : --partitioner librdkafka")
		v.must("", "topics create table:6 -c cleanup.policy=compact")
		v.must(numberedRows("user", 60), "produce table -k : --partitioner librdkafka")
		v.k.Inject(fault.Fetch().Hang())
		v.refuses("user1:w\n", "produce table -k :", "try again")
		v.refuses(tombstone("user1"), "produce users --input jsonl", "may miss its row")
		require.Contains(t, v.must("user1:w\n", "produce users -k :").errs, "cannot read where topic users has its keys")
	}, fakebroker.Topic("users", 6))
}

func TestTheRefusalOnAGrownTopicNamesThePartitionOfTheRow(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must(numberedRows("user", 12), "produce grown -k : --partitioner java")
		v.must("", "topics alter grown -p 6 -y")
		for i := range 12 {
			key := fmt.Sprint("user", i+1)
			if row := partitionAmong(3, partition.Default, key); row != partitionAmong(6, partition.Default, key) {
				v.refuses(tombstone(key), "produce grown --input jsonl", fmt.Sprint("has a value of it in partition ", row))
				v.must(tombstone(key), fmt.Sprint("produce grown --input jsonl -p ", row))
			}
		}
		require.Len(t, v.places("grown"), 12)
	}, fakebroker.Topic("grown", 3))
}
