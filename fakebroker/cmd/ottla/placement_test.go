package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// numberedRows returns the lines PREFIX1:v to PREFIXn:v.
func numberedRows(prefix string, n int) string {
	var rows strings.Builder
	for i := range n {
		fmt.Fprintf(&rows, "%s%d:v\n", prefix, i+1)
	}
	return rows.String()
}

func TestTombstonesFindTheirRowsAmongOtherKeys(t *testing.T) {
	type write struct{ by, rows string }
	hot := strings.Repeat(numberedRows("hot", 6), 100)
	for name, writes := range map[string][]write{
		"hot keys":        {{"librdkafka", numberedRows("user", 200) + hot}},
		"few keys":        {{"librdkafka", numberedRows("user", 7)}, {"java", numberedRows("other", 3)}},
		"a late writer":   {{"java", numberedRows("user", 3000)}, {"librdkafka", numberedRows("other", 100)}},
		"a few late keys": {{"java", numberedRows("other", 3000)}, {"librdkafka", numberedRows("user", 7)}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, v virtual) {
				for _, w := range writes {
					v.must(w.rows, "produce users -k : --partitioner "+w.by)
				}
				before := len(v.places("users"))
				for i := range 7 {
					v.must(fmt.Sprintf(`{"key":"user%d","value":null}`, i+1), "produce users --input jsonl")
				}
				require.Equal(t, before, len(v.places("users")))
			}, fakebroker.Topic("users", 3))
		})
	}
}

func TestThePartitionOfAnUnreadKeyIsNotGuessed(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("", "topics create mixed:3 hot:3")
		v.must(numberedRows("user", 3000), "produce mixed -k :")
		v.must(numberedRows("other", 100), "produce mixed -k : --partitioner librdkafka")
		hot := strings.Repeat(numberedRows("hot", 6), 100)
		v.must(hot+numberedRows("user", 3000)+hot, "produce hot -k : --partitioner librdkafka")
		for _, topic := range []string{"mixed", "hot"} {
			v.refuses("user1500:w\n", "produce -k : "+topic, "--partitioner")
			v.must("user1500:w\n", "produce -k : --partitioner java "+topic)
		}
	})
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
		v.must("user1:v\n", "produce few -k : --partitioner sarama")
		v.must("user2:v\n", "produce few -k : --partitioner librdkafka")
		require.NotContains(t, v.must("user1:w\n", "produce few -k :").errs, "warning")
		require.Contains(t, v.must("new:v\n", "produce few -k :").errs, "new keys get Java's")

		v.must(numberedRows("user", 40), "produce wide -k : --partitioner librdkafka")
		dump := v.must("", "consume wide -e -p 5 -o jsonl").out
		v.refuses(dump, "produce narrow --input jsonl", "--partitioner librdkafka")
		require.Contains(t, v.must(dump, "produce narrow --input jsonl --repartition").errs, "--partitioner librdkafka")
	})
}
