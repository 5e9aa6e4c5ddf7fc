package consumer_test

import (
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/testdata/newkafka"
)

//go:embed testdata/consumer.tsv
var kafkaKeys string

// load reads properties into the defaults. The error is that of a consumer with a topic.
func load(properties map[string]string) (consumer.Config, error) {
	c := consumer.DefaultConfig()
	consumer.Properties(properties)(&c)
	complete := c
	consumer.Topics("orders")(&complete)
	return c, complete.Validate()
}

func property(key string) (def, differs, refuse string, ok bool) {
	p, found := keyTable().Lookup(key)
	return p.Default, p.Differs, p.Refuse, found
}

func TestMappedKeysHaveKafkasDefaults(t *testing.T) {
	newkafka.Hint(t)
	for line := range strings.Lines(kafkaKeys) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		key, def := f[0], f[2]
		if key == "name" {
			continue
		}
		got, _, refuse, ok := property(key)
		if !ok {
			continue // of the client; client.TestKafkasKeysAreMappedOrRefused has those
		}
		if got == "(null)" && def == "" {
			got = "" // an empty list and none are the same to Kafka
		}
		require.Equal(t, def, got, "default of %s", key)
		if refuse != "" {
			require.Greater(t, len(refuse), 20, "%s is refused without saying why", key)
		}
	}
}

func TestKafkasDefaultsAreOurs(t *testing.T) {
	for line := range strings.Lines(kafkaKeys) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		key, def := f[0], f[2]
		_, note, refuse, _ := property(key)
		if key == "name" || strings.HasPrefix(def, "(") || note != "" || refuse != "" || key == "sasl.mechanism" {
			continue
		}
		c, err := load(map[string]string{key: def})
		require.NoError(t, err, key)
		want := consumer.DefaultConfig()
		switch key { // a size that is set does not follow the link, an interval that is set is kept, and a start that is set is no warning
		case "auto.offset.reset":
			consumer.From(want.From)(&want)
		case "heartbeat.interval.ms":
			consumer.HeartbeatInterval(want.Group.HeartbeatInterval)(&want)
		case "enable.auto.commit", "auto.commit.interval.ms":
			consumer.AutoCommit(want.Group.AutoCommitInterval)(&want)
		case "fetch.max.bytes":
			consumer.MaxBytes(want.MaxBytes)(&want)
		case "max.partition.fetch.bytes":
			consumer.MaxPartitionBytes(want.MaxPartitionBytes)(&want)
		}
		require.Equal(t, want, c, key)
	}
}

func TestPropertiesReachTheirFields(t *testing.T) {
	c, err := load(map[string]string{
		"bootstrap.servers": "a:1,b:2", "client.rack": "r1", "fetch.min.bytes": "7", "fetch.max.wait.ms": "8", "fetch.max.bytes": "9",
		"max.partition.fetch.bytes": "10", "max.poll.records": "11", "check.crcs": "false", "isolation.level": "read_committed",
		"auto.offset.reset": "by_duration:PT1H30M", "key.deserializer": "org.apache.kafka.common.serialization.StringDeserializer",
		"value.deserializer": "int64", "group.id": "g", "enable.auto.commit": "false", "group.protocol": "CONSUMER",
		"partition.assignment.strategy": "org.apache.kafka.clients.consumer.StickyAssignor,range", "default.api.timeout.ms": "12",
		"allow.auto.create.topics": "false", "max.decompressed.batch.bytes": "13",
		"group.instance.id": "i", "group.remote.assignor": "uniform", "session.timeout.ms": "9000", "heartbeat.interval.ms": "700",
		"max.poll.interval.ms": "80000", "auto.commit.interval.ms": "60", "exclude.internal.topics": "false",
	})
	require.NoError(t, err)
	want := consumer.DefaultConfig()
	want.Rack, want.MinBytes, want.MaxWait = "r1", 7, 8*time.Millisecond
	consumer.MaxBytes(9)(&want)
	consumer.MaxPartitionBytes(10)(&want)
	// The formats have no fields. TestFormatsDecodeWhatJavaWrote shows what their names do.
	consumer.Properties(map[string]string{"key.deserializer": "string", "value.deserializer": "int64"})(&want)
	want.MaxPollRecords, want.CheckCRC = 11, false
	consumer.Isolation(consumer.ReadCommitted)(&want)
	want.From = consumer.ByDuration(90 * time.Minute)
	want.APITimeout, want.MaxDecompressed = 12*time.Millisecond, 13
	consumer.AutoCommit(60 * time.Millisecond)(&want)
	want.Group.ID, want.Group.AutoCommit, want.Group.Protocol, want.Group.Assignors = "g", false, "consumer", []string{"sticky", "range"}
	g := &want.Group
	g.InstanceID, g.RemoteAssignor, g.SessionTimeout = "i", "uniform", 9*time.Second
	consumer.HeartbeatInterval(700 * time.Millisecond)(&want)
	g.MaxPollInterval, want.ExcludeInternal = 80*time.Second, false
	require.Equal(t, want, c)
	consumer.Topics("orders")(&c)
	require.NoError(t, c.Validate())
	m := hooks.ForTests.MemberConfig(&c)
	require.Equal(t, "g i uniform 9s 700ms 1m20s false r1 consumer", fmt.Sprint(m.GroupID, " ", m.InstanceID, " ", m.RemoteAssignor, " ", m.SessionTimeout, " ",
		m.HeartbeatInterval, " ", m.RebalanceTimeout, " ", m.ExcludeInternal, " ", m.Rack, " ", m.Protocol))
	require.Equal(t, "sticky range", m.Assignors[0].Name()+" "+m.Assignors[1].Name())
}

func TestBadPropertiesAreAllReported(t *testing.T) {
	_, err := load(map[string]string{
		"auto.offset.rest": "latest", "auto.offset.reset": "sometimes", "interceptor.classes": "com.example.Mine",
		"value.deserializer": "com.example.MyDeserializer", "isolation.level": "serializable",
		"partition.assignment.strategy": "com.example.Mine", "fetch.min.bytes": "many",
	})
	require.ErrorContains(t, err, "did you mean auto.offset.reset?")
	for _, part := range []string{"auto.offset.reset=sometimes", "use consumer.Intercept", "write a Decoder and use NewTyped",
		"isolation.level=serializable", "is not an assignor", "fetch.min.bytes=many"} {
		require.ErrorContains(t, err, part)
	}
	var field *client.FieldError
	require.True(t, errors.As(err, &field))
}

func TestISODurations(t *testing.T) {
	parse := func(text string) (consumer.Config, error) {
		return load(map[string]string{"auto.offset.reset": "by_duration:" + text})
	}
	good := map[string]time.Duration{"P1D": 24 * time.Hour, "PT1H": time.Hour, "pt15m": 15 * time.Minute, "PT0.5S": 500 * time.Millisecond,
		"P2DT3H4M5S": 51*time.Hour + 4*time.Minute + 5*time.Second, "PT0S": 0}
	for text, want := range good {
		got, err := parse(text)
		require.NoError(t, err, text)
		require.Equal(t, consumer.ByDuration(want), got.From, text)
	}
	for _, text := range []string{"", "P", "PT", "1H", "PT1D", "P1H", "PT1", "PT1M1H", "PT-1H", "PT1.5H", "PT1e3S", "PTinfS", "P1DT", "P200000D00D"} {
		_, err := parse(text)
		require.Error(t, err, text)
	}
	_, err := parse("P200000D")
	require.ErrorContains(t, err, "292 years")
}

func TestValidateSaysEverythingThatIsWrong(t *testing.T) {
	c := consumer.DefaultConfig()
	c.MinBytes, c.MaxPollRecords, c.MaxDecompressed = -1, 0, 0
	c.From = consumer.AtOffset(-3)
	c.Group.ID = "g"
	c.Assigned = []consumer.Assignment{
		{TopicPartition: consumer.TopicPartition{Topic: "a b", Partition: 0}},
		{TopicPartition: consumer.TopicPartition{Topic: "t", Partition: -1}},
		{TopicPartition: consumer.TopicPartition{Topic: "t", Partition: 1}},
		{TopicPartition: consumer.TopicPartition{Topic: "t", Partition: 1}},
		{TopicPartition: consumer.TopicPartition{Topic: "t", Partition: 2}, Start: consumer.At(time.Unix(-5, 0))},
	}
	c.Interceptors = []consumer.Interceptor{nil}
	err := c.Validate()
	for _, part := range []string{"fetch.min.bytes=-1", "max.poll.records=0", "max.decompressed.batch.bytes=0", "auto.offset.reset=offset -3",
		"not a legal topic name", "negative partition", "t-1: is assigned twice", "before 1970", "nil interceptor"} {
		require.ErrorContains(t, err, part)
	}
	ok := consumer.DefaultConfig()
	require.ErrorContains(t, ok.Validate(), "there is nothing to read")
	consumer.Topics("orders")(&ok)
	require.NoError(t, ok.Validate())
	consumer.Assign("bills")(&ok)
	require.ErrorContains(t, ok.Validate(), "bills: is assigned without a partition")
}

func TestLintSaysWhatIsProbablyNotMeant(t *testing.T) {
	c := consumer.DefaultConfig()
	require.Empty(t, c.Lint())
	c.MaxPartitionBytes, c.MaxBytes, c.MinBytes, c.MaxWait, c.CheckCRC = 3000, 1000, 2000, 0, false
	consumer.Assign("orders", 0)(&c)
	require.Len(t, c.Lint(), 5)
	consumer.Group("g")(&c)
	consumer.InstanceID("i")(&c)
	require.Len(t, c.Lint(), 6)
	consumer.InstanceID("")(&c)
	consumer.Topics("orders")(&c)
	c.Group.HeartbeatInterval = 40 * time.Second
	require.Len(t, c.Lint(), 6)
}

func TestKeysOfOtherProgramsAreReadOrReported(t *testing.T) {
	c, err := load(map[string]string{"fetch.wait.max.ms": "20", "auto.offset.reset": "smallest", "enable.partition.eof": "true",
		"value.deserializer": "io.confluent.kafka.serializers.KafkaAvroDeserializer"})
	require.NoError(t, err)
	require.Equal(t, []any{20 * time.Millisecond, consumer.Earliest}, []any{c.MaxWait, c.From})
	require.Contains(t, c.Lint()[0], "KafkaAvroDeserializer is a Java class")
	require.Contains(t, c.Lint()[1], "are ignored: enable.partition.eof")
	decoder := anyConsumer(t, func(cfg *consumer.Config) { *cfg = c })
	_, err = decoder.Decode(consumer.Record{Value: []byte("Avro")})
	require.ErrorContains(t, err, "use package serde")
}
