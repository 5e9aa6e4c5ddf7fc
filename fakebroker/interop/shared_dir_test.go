package interop

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
)

// TestOneFolderForBothBrokers lets Apache Kafka and ottla take turns on one data folder. Each finds what the other has left, asks for all
// of it, and goes on: with the same producers, groups and transactions. Nothing that a broker says may change by the change of brokers,
// and neither may find anything wrong with the files.
func TestOneFolderForBothBrokers(t *testing.T) {
	long(t)
	t.Parallel()
	const ottla, kafka = "ottla", "kafka"
	sequences := map[string][]turn{
		"ottla first": {{ottla, stopped}, {kafka, killed}, {ottla, stopped}},
		"kafka first": {{kafka, stopped}, {ottla, killed}, {kafka, stopped}},
	}
	for name, turns := range sequences {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSharedDir(t)
			for _, next := range turns {
				c.turn(next)
			}
		})
	}
}

// turn is one broker's time with the folder.
type turn struct {
	who string
	end func(*process) error
}

func stopped(p *process) error { return ended(p) }

func killed(p *process) error {
	p.kill()
	return nil
}

// sharedDir is a data folder and what has to be in it.
type sharedDir struct {
	t        *testing.T
	data     string
	port     int
	settings []string // of either broker
	turns    int
	clean    bool   // how the last one ended
	left     survey // what it said at its end

	writer     *sequencer
	open       *txnProducer // commits in the next turn
	doomed     *txnProducer // aborts there
	member     string       // of the group crown-classic
	generation int32
	epoch      int32 // of the one member of the group crown-consumer
}

func newSharedDir(t *testing.T) *sharedDir {
	c := &sharedDir{t: t, data: filepath.Join(t.TempDir(), "data"), port: reserve(t, 2), clean: true, left: survey{}}
	c.settings = slices.Concat(smallSettings(c.data, c.port), []string{
		"log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=20000000", "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=100",
		"log.flush.start.offset.checkpoint.interval.ms=100",
		"group.consumer.max.session.timeout.ms=600000", "group.consumer.session.timeout.ms=600000",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		// Checkpoints after every few changes, and a metadata log that begins behind them.
		"metadata.log.max.record.bytes.between.snapshots=2000", "metadata.max.retention.bytes=4000",
	})
	return c
}

// start runs a broker on the folder.
func (c *sharedDir) start(who string) *process {
	if who == "ottla" {
		args := []string{"--data", c.data, "--port", fmt.Sprint(c.port), "--log-level", "info"}
		for _, s := range c.settings {
			if key, _, _ := strings.Cut(s, "="); !strings.Contains(key, "listener") && !strings.HasPrefix(key, "controller") && key != "process.roles" && key != "node.id" && key != "log.dirs" {
				args = append(args, "--config", s)
			}
		}
		return startOttla(c.t, args...)
	}
	conf := filepath.Join(c.t.TempDir(), "server.properties")
	require.NoError(c.t, os.WriteFile(conf, []byte(strings.Join(c.settings, "\n")), 0o644))
	if !exists(filepath.Join(c.data, checkpoint.MetaPropertiesFile)) {
		java(c.t, "", "kafka.tools.StorageTool", "format", "--standalone", "-t", "ottla-interop-crown-AA", "-c", conf)
	}
	p, err := runKafka(conf, c.data, listeners{"PLAINTEXT": fmt.Sprintf("127.0.0.1:%d", c.port)}, "LOG4J_CONFIGURATION_FILE="+logSettings(c.t))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { p.kill() })
	return p
}

// logSettings has Apache Kafka log what it finds in its files.
func logSettings(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "log4j2.properties")
	require.NoError(t, os.WriteFile(file, []byte(`
appender.out.type=Console
appender.out.name=out
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=%p %c{1} %m%n
rootLogger.level=info
rootLogger.appenderRef.out.ref=out
`), 0o644))
	return file
}

func (c *sharedDir) turn(next turn) {
	who := fmt.Sprintf("turn %d of %s", c.turns, next.who)
	if c.turns > 0 {
		require.Equal(c.t, c.clean, exists(filepath.Join(c.data, checkpoint.CleanShutdownFile)), "the one before %s ended cleanly", who)
	}
	p := c.start(next.who)
	awaitTransactions(c.t, p.addr)
	g := newTxnTalk(c.t, p.addr)
	g.keeps = true
	if c.turns > 0 {
		c.requireSame(who, surveyed(g))
		c.goOn(g)
	} else {
		c.begin(g)
	}
	c.work(g, p)
	if next.who == "kafka" && c.left["share groups"] == nil {
		fillRooms(g)
	}
	said := surveyed(g)
	for subject := range roomsOfKafka {
		if lines, known := c.left[subject]; known && said[subject] == nil {
			said[subject] = lines
		}
	}
	c.left = said
	eventually(c.t, "new partitions have their topic id", func() bool { // which comes a moment after them
		folders, err := filepath.Glob(filepath.Join(c.data, "*-[0-9]"))
		return err == nil && !slices.ContainsFunc(folders, func(f string) bool { return !exists(filepath.Join(f, "partition.metadata")) })
	})
	c.turns++
	require.NoError(c.t, next.end(p), "%s: %s", who, p.log)
	c.judge(who, p.log.String())
	c.clean = exists(filepath.Join(c.data, checkpoint.CleanShutdownFile))
	images, err := filepath.Glob(filepath.Join(c.data, "__cluster_metadata-0", "*.checkpoint"))
	require.NoError(c.t, err)
	require.NotContains(c.t, images[len(images)-1], "/00000000000000000000-", "%s has written a checkpoint of the metadata", who)
}

// requireSame compares what a broker says with what the one before said at its end.
func (c *sharedDir) requireSame(who string, found survey) {
	for _, subject := range slices.Sorted(maps.Keys(c.left)) {
		want, got := c.left[subject], found[subject]
		if got == nil && roomsOfKafka[subject] {
			continue
		}
		if strings.HasSuffix(subject, " epochs") && len(got) > len(want) { // the new broker leads under a new one
			got = got[:len(want)]
		}
		require.Equal(c.t, strings.Join(want, "\n"), strings.Join(got, "\n"), "%s finds other %s", who, subject)
	}
}

// aboutFiles are the warnings and errors of the parts of Apache Kafka that read the folder. Others say that a machine is busy.
var aboutFiles = regexp.MustCompile(`^(WARN|ERROR|FATAL) (Log(Loader|Manager|Segments?|Cleaner\w*)|Cleaner|UnifiedLog|LocalLog|FileRecords|ProducerStateManager|LeaderEpoch\w+|\w*Checkpoint\w*|\w+Index|Kafka(Raft|Metadata)Log|Snapshot\w*|FileQuorumStateStore|MetadataLoader) `)

// recovered are the lines about partitions whose last run did not end cleanly.
var recovered = regexp.MustCompile(`Recovering \d+ logs|marked as RECOVERING|logs were recovered`)

// judge reads a broker's log: it finds nothing wrong with the files, and recovers them only after a kill.
func (c *sharedDir) judge(who, log string) {
	if dir := os.Getenv("CROWN_LOGS"); dir != "" {
		require.NoError(c.t, os.WriteFile(filepath.Join(dir, strings.ReplaceAll(c.t.Name()+" "+who, "/", "_")), []byte(log), 0o644))
	}
	for line := range strings.Lines(log) {
		worse := aboutFiles.MatchString(line) || strings.Contains(line, "level=WARN") || strings.Contains(line, "level=ERROR")
		require.False(c.t, worse, "%s says: %s", who, line)
		require.False(c.t, c.clean && recovered.MatchString(line), "%s recovers after a clean stop: %s", who, line)
	}
}
