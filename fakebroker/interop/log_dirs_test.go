package interop

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const logDirsCommand = "org.apache.kafka.tools.LogDirsCommand"

// threeDirs names three log dirs in a folder.
func threeDirs(dir string) string {
	return strings.Join([]string{filepath.Join(dir, "data"), filepath.Join(dir, "b"), filepath.Join(dir, "c")}, ",")
}

// TestLogDirs tells both brokers the story of three log dirs: what is in them, a log that moves, and a disk that breaks.
func TestLogDirs(t *testing.T) {
	long(t)
	t.Parallel()
	theirs, ours := "", t.TempDir()
	kafka, err := onFreePorts(t.TempDir(), 2, func(dir string, port int) (*process, error) {
		theirs = dir
		at := listeners{"PLAINTEXT": fmt.Sprintf("127.0.0.1:%d", port)}
		return formatKafka(dir, nil, at, append(smallSettings(filepath.Join(dir, "data"), port), "log.dirs="+threeDirs(dir)))
	})
	require.NoError(t, err)
	t.Cleanup(func() { kafka.stop() })
	ottla := startOttla(t, "--data", threeDirs(ours))
	requireSameTranscripts(t, tellLogDirs(t, kafka.addr, theirs), tellLogDirs(t, ottla.addr, ours))
}

// byLogDir puts the tool's output into the order of log dirs. It goes by a hash of their paths.
func byLogDir(t *testing.T, out string) string {
	text, list, found := strings.Cut(out, "{")
	if !found {
		return out
	}
	var told struct {
		Brokers []struct {
			Broker  int
			LogDirs []struct {
				LogDir     string
				Error      *string
				Partitions []json.RawMessage
			}
		}
		Version int
	}
	require.NoError(t, json.Unmarshal([]byte("{"+list), &told))
	for _, b := range told.Brokers {
		sort.Slice(b.LogDirs, func(i, j int) bool { return b.LogDirs[i].LogDir < b.LogDirs[j].LogDir })
	}
	sorted, err := json.Marshal(told)
	require.NoError(t, err)
	return text + string(sorted)
}

var diskBytes = regexp.MustCompile(`"(totalBytes|usableBytes)":\d+`)

func tellLogDirs(t *testing.T, addr, dir string) []string {
	c := newConversation(t, addr)
	c.keeps = true
	c.create("dirs", 6)
	for p := range int32(6) {
		c.write("dirs", p, batch{records: values("a", strings.Repeat("b", int(p)))})
	}
	describe := func(label string) {
		for _, v := range versions(wire.KeyDescribeLogDirs) {
			c.ask(label, v, &message.DescribeLogDirsRequest{})
		}
	}
	describe("all")
	c.ask("none", 5, &message.DescribeLogDirsRequest{Topics: []message.DescribableLogDirTopic{}})
	c.ask("named", 5, &message.DescribeLogDirsRequest{Topics: []message.DescribableLogDirTopic{{Topic: "dirs", Partitions: []int32{1, 2, 9}}, {Topic: "no", Partitions: []int32{0}}}})
	tool := func(args string) {
		r := run(t, javaCommand(t.Context(), logDirsCommand, strings.Fields("--bootstrap-server "+addr+" --describe "+args)...), "")
		c.transcript = append(c.transcript, fmt.Sprintf("tool %s: %d %s", args, r.code, byLogDir(t, normal(r.stdout))))
	}
	tool("--topic-list dirs --broker-list 1")
	tool("--broker-list 1,7")

	reassign := func(label, topic string, partition int32, replicas []int32) {
		for _, v := range versions(wire.KeyAlterPartitionReassignments) {
			c.ask(label, v, &message.AlterPartitionReassignmentsRequest{TimeoutMs: 60000, AllowReplicationFactorChange: true, Topics: []message.ReassignableTopic{
				{Name: topic, Partitions: []message.ReassignablePartition{{PartitionIndex: partition, Replicas: replicas}}}}})
		}
	}
	reassign("the same replicas", "dirs", 0, []int32{1})
	reassign("another broker", "dirs", 0, []int32{2})
	reassign("twice", "dirs", 0, []int32{1, 1})
	reassign("no replicas", "dirs", 0, []int32{})
	reassign("cancel", "dirs", 0, nil)
	reassign("no such partition", "dirs", 9, []int32{1})
	reassign("no such topic", "no", 0, []int32{1})
	plan := filepath.Join(dir, "plan.json")
	require.NoError(t, os.WriteFile(plan, fmt.Appendf(nil, `{"version":1,"partitions":[{"topic":"dirs","partition":3,"replicas":[1],"log_dirs":["%s"]}]}`, filepath.Join(dir, "b")), 0o644))
	for _, args := range []string{"--execute", "--verify"} {
		eventually(t, "kafka-reassign-partitions "+args+" ends well", func() bool {
			r := run(t, javaCommand(t.Context(), reassignCommand, "--bootstrap-server", addr, "--reassignment-json-file", plan, args), "")
			if r.code != 0 || args == "--verify" && !strings.Contains(r.stdout, "completed successfully") {
				return false // it is still being moved
			}
			c.transcript = append(c.transcript, "reassign "+args+": "+normal(r.stdout))
			return true
		})
	}

	move := func(label, to, topic string, partitions ...int32) {
		for _, v := range versions(wire.KeyAlterReplicaLogDirs) {
			c.ask(label, v, &message.AlterReplicaLogDirsRequest{Dirs: []message.AlterReplicaLogDir{{Path: to, Topics: []message.AlterReplicaLogDirTopic{{Name: topic, Partitions: partitions}}}}})
		}
	}
	move("no such dir", filepath.Join(dir, "d"), "dirs", 0)
	move("no such topic", filepath.Join(dir, "c"), "no", 0)
	move("no such partition", filepath.Join(dir, "c"), "dirs", 7)
	move("where it is", filepath.Join(dir, "data"), "dirs", 0)
	move("elsewhere", filepath.Join(dir, "c"), "dirs", 0)
	in := func(path string) (partitions int, code errcode.Code) {
		for _, r := range c.quiet(5, &message.DescribeLogDirsRequest{}).(*message.DescribeLogDirsResponse).Results {
			if r.LogDir == filepath.Join(dir, path) {
				for _, top := range r.Topics {
					partitions += len(top.Partitions)
				}
				code = errcode.Code(r.ErrorCode)
			}
		}
		return partitions, code
	}
	eventually(t, "dirs-0 has moved", func() bool { there, _ := in("c"); gone, _ := in("data"); return there == 3 && gone == 0 })
	describe("moved")
	c.write("dirs", 0, batch{records: values("later")})

	cordon := func(label, path string) {
		req := message.NewIncrementalAlterConfigsRequest()
		req.Resources = []message.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: 4, ResourceName: "1", Configs: []message.IncrementalAlterConfigsRequestAlterableConfig{{Name: "cordoned.log.dirs", Value: &path}}}}
		c.ask(label, 1, req)
	}
	cordon("cordon an unknown one", filepath.Join(dir, "d"))
	cordon("cordon", filepath.Join(dir, "c"))
	eventually(t, "c is cordoned", func() bool {
		return slices.ContainsFunc(c.quiet(5, &message.DescribeLogDirsRequest{}).(*message.DescribeLogDirsResponse).Results, func(r message.DescribeLogDirsResult) bool { return r.IsCordoned })
	})
	c.create("elsewhere", 3) // all go where the fewest are
	describe("cordoned")
	move("cordoned", filepath.Join(dir, "c"), "dirs", 3)
	cordon("all", "*")
	eventually(t, "all are cordoned", func() bool {
		return !slices.ContainsFunc(c.quiet(5, &message.DescribeLogDirsRequest{}).(*message.DescribeLogDirsResponse).Results, func(r message.DescribeLogDirsResult) bool { return !r.IsCordoned })
	})
	refused := message.NewCreateTopicsRequest()
	refused.TimeoutMs, refused.Topics = 10000, []message.CreatableTopic{{Name: "nowhere", NumPartitions: 1, ReplicationFactor: 1}}
	for try := 0; try < 50 && c.quiet(7, &message.CreateTopicsRequest{TimeoutMs: 10000, ValidateOnly: true, Topics: refused.Topics}).(*message.CreateTopicsResponse).Topics[0].ErrorCode == 0; try++ {
		time.Sleep(100 * time.Millisecond) // the controller hears of it with the next heartbeat
	}
	c.ask("all cordoned", 7, refused)
	cordon("none", "")
	eventually(t, "none is cordoned", func() bool {
		return c.quiet(7, &message.CreateTopicsRequest{TimeoutMs: 10000, ValidateOnly: true, Topics: refused.Topics}).(*message.CreateTopicsResponse).Topics[0].ErrorCode == 0
	})

	require.NoError(t, os.Rename(filepath.Join(dir, "b"), filepath.Join(dir, "b.gone")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "b"), nil, 0o644))
	eventually(t, "the broker notices that b is gone", func() bool { _, code := in("b"); return code == errcode.KafkaStorageError })
	name := "dirs"
	metadata := &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &name}}}
	eventually(t, "the controller knows", func() bool {
		return c.quiet(12, metadata).(*message.MetadataResponse).Topics[0].Partitions[1].LeaderId == -1
	})
	describe("broken")
	tool("--topic-list dirs")
	c.ask("metadata", 12, metadata)
	move("broken", filepath.Join(dir, "data"), "dirs", 0)
	move("to the broken one", filepath.Join(dir, "b"), "dirs", 0)
	for p := range int32(2) {
		c.ask("produce", 9, c.produceRequest(9, "dirs", p, -1, batch{records: values("x")}.bytes(t)))
		fetch := c.fetchRequest(12, part("dirs", p, 0))
		fetch.MaxWaitMs = 0
		c.ask("fetch", 12, fetch)
		c.ask("offsets", 7, c.offsetsRequest("dirs", -1))
	}
	c.create("after", 4)
	for p := range int32(4) {
		c.write("after", p, batch{records: values("a")})
	}
	describe("more topics")
	for i, line := range c.transcript {
		c.transcript[i] = diskBytes.ReplaceAllString(strings.ReplaceAll(line, dir, "DIR"), `"$1":N`)
	}
	return c.transcript
}
