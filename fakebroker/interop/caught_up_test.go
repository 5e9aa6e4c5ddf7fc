package interop

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/message"
)

// caughtUp returns the arguments that give a node of Apache Kafka the plug-in peers/CaughtUp.java. Without it, a read that
// follows a change of topics, configs, ACLs, users or quotas sees the change only most of the time.
// The plug-in needs the controller in the same process, and JmxReporter among metric.reporters. Benchmarks must not pay for it.
func caughtUp(conf string) ([]string, error) {
	settings, err := os.ReadFile(conf)
	if err != nil || !strings.Contains(string(settings), "process.roles=broker,controller") || flag.Lookup("test.bench").Value.String() != "" {
		return nil, err
	}
	_, err = peerClasses()
	return []string{"--override", "listener.name.plaintext.principal.builder.class=CaughtUp"}, err
}

// The comparisons with Apache Kafka rely on this.
func TestApacheKafkaShowsEachChangeAtOnce(t *testing.T) {
	t.Parallel()
	c := newConversation(t, kafkaAddr)
	for i := range 10 {
		name := fmt.Sprint("caught-up-", i)
		create := message.NewCreateTopicsRequest()
		create.Topics, create.TimeoutMs = []message.CreatableTopic{{Name: name, NumPartitions: 2, ReplicationFactor: 1}}, 10000
		require.Zero(t, c.quiet(7, create).(*message.CreateTopicsResponse).Topics[0].ErrorCode)
		write := c.produceRequest(12, name, 1, -1, batch{records: values("a")}.bytes(t))
		require.Zero(t, c.quiet(12, write).(*message.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode)
		c.drop(name)
	}
}
