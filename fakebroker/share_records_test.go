package fakebroker_test

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// compareShareRecords holds both logs against what Apache Kafka's coordinators wrote. Each group has the same records in the same
// order, byte for byte but for ids of topics, their hashes, and times. The states of different partitions are written side by side.
func compareShareRecords(t *testing.T, k *fakebroker.Cluster, m *mapping) {
	want, got := shareRecords{}, shareRecords{}
	var ids []string
	for theirs, ours := range m.ours {
		if text, ok := strings.CutPrefix(theirs, "topicId"); ok {
			a, _ := wire.ParseUUID(text[len(text)-22:])
			b, _ := wire.ParseUUID(ours)
			ids = append(ids, string(b[:]), string(a[:]))
		}
	}
	recorded := strings.NewReplacer(ids...)
	readLines(t, "testdata/share_records.jsonl.gz", func(line []byte) {
		var e struct{ Topic, KeyHex, ValueHex string }
		require.NoError(t, json.Unmarshal(line, &e))
		key, err1 := hex.DecodeString(e.KeyHex)
		value, err2 := hex.DecodeString(e.ValueHex)
		require.NoError(t, errors.Join(err1, err2))
		want.add(t, e.Topic, key, value)
	})
	for topic := range shareLogs {
		records, err := k.Records(topic, 0, 0)
		require.NoError(t, err)
		for _, r := range records {
			got.add(t, topic, []byte(recorded.Replace(string(r.Key))), []byte(recorded.Replace(string(r.Value))))
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(got)))
	same := 0
	for name, w := range want {
		g := got[name]
		if d, ok := shareRecordsDiffer[name]; ok {
			assert.NotEqual(t, w, g, "%s is said to differ: %s", name, d.why)
			differs := regexp.MustCompile(d.records).MatchString
			w, g = slices.DeleteFunc(w, differs), slices.DeleteFunc(g, differs)
		}
		if assert.Equal(t, w, g, name) {
			same += len(w)
		}
	}
	t.Logf("%d records are the same", same)
}

// shareRecordsDiffer are the groups and states in which some records differ: a pattern for these, and why.
var shareRecordsDiffer = map[string]struct{ records, why string }{
	"g1":                             {`"(Topic|Assigned)Partitions":`, "who gets which partition follows the order of Java's hash maps"},
	"off":                            {`^ShareGroupStatePartitionMetadata`, "Apache Kafka also writes lists of partitions that have not changed"},
	"off:Y_UgnrmaR161yhr9iodBqw:0":   {`^ShareUpdate.*"SnapshotEpoch":1,`, "a new start counts at once"},
	"start:rcRCF0xUTYyWQtZR1Dui5Q:0": {`^ShareUpdate.*"StateBatches":\[\]`, "Apache Kafka writes empty updates when locks below the log start end"},
}

var shareLogs = map[string]logrecord.Log{"__consumer_offsets": logrecord.GroupLog, "__share_group_state": logrecord.ShareLog}

// shareRecords has the records of each group and of each state.
type shareRecords map[string][]string

func (all shareRecords) add(t *testing.T, topic string, rawKey, rawValue []byte) {
	key, err := logrecord.ReadKey(shareLogs[topic], rawKey)
	require.NoError(t, err)
	fields := reflect.ValueOf(key).Elem()
	if !strings.HasPrefix(fields.Type().Name(), "Share") {
		return
	}
	name, text := fields.FieldByName("GroupId").String(), fmt.Sprintf("%s %v", fields.Type().Name(), key)
	if p := fields.FieldByName("Partition"); p.IsValid() {
		name = fmt.Sprintf("%s:%v:%d", name, fields.FieldByName("TopicId"), p.Int())
	}
	if len(rawValue) > 0 {
		value, version, err := logrecord.ReadValue(shareLogs[topic], key.APIKey(), rawValue)
		require.NoError(t, err)
		again, err := logrecord.AppendValue(nil, value, version)
		require.NoError(t, err)
		require.Equal(t, rawValue, again, "equal fields are equal bytes")
		for _, madeUp := range []string{"MetadataHash", "AssignmentTimestamp", "CreateTimestamp", "WriteTimestamp"} {
			if f := reflect.ValueOf(value).Elem().FieldByName(madeUp); f.IsValid() && f.Int() != 0 {
				f.SetInt(1)
			}
		}
		if v, ok := value.(*logrecord.ShareGroupStatePartitionMetadataValue); ok { // topics come in the order of their random ids
			byName := func(a, b logrecord.TopicPartitionsInfo) int { return strings.Compare(a.TopicName, b.TopicName) }
			slices.SortFunc(v.InitializingTopics, byName)
			slices.SortFunc(v.InitializedTopics, byName)
		}
		plain, err := json.Marshal(value)
		require.NoError(t, err)
		text += fmt.Sprintf(" v%d %s", version, plain)
	}
	all[name] = append(all[name], text)
}
