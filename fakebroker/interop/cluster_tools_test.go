package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

var clusterTools = map[string]string{"topics": topicCommand, "quorum": quorumCommand, "reassign": reassignCommand, "features": featureCommand,
	"configs": configCommand, "versions": apiVersions, "cluster": clusterTool,
	"elect": "org.apache.kafka.tools.LeaderElectionCommand", "dirs": "org.apache.kafka.tools.LogDirsCommand"}

// clusterStory is told to both clusters. A line is a tool with its arguments, or stops or starts node 3. Behind " => " is a pattern that
// both have to print: the line is repeated until then, for brokers learn of a change a moment later. All output is compared.
const clusterStory = `
versions {b} => AddRaftVoter\(80\): 0 to 1
cluster list-endpoints {b}
cluster list-endpoints {c} => (?s)(controller.*){3}
quorum {b} describe --status
quorum {c} describe --status
quorum {b} describe --replication
features {b} describe
features {c} describe
features {b} upgrade --feature transaction.version=3
features {b} upgrade --feature transaction.version=1
features {b} upgrade --feature nothing=1
features {b} downgrade --feature metadata.version=20
features {b} downgrade --feature transaction.version=1 --dry-run
features {b} downgrade --feature transaction.version=1
features {b} disable --feature streams.version
features {b} describe => streams.version.*FinalizedVersionLevel: 0
features {b} upgrade --feature transaction.version=2 --feature streams.version=1
topics {b} --create --topic orders --replica-assignment 1:2,3:1,2:3
topics {b} --create --topic lone --replica-assignment 3
topics {b} --create --topic many --replication-factor 4
topics {b} --create --topic nowhere --replica-assignment 1:9
topics {b} --describe --topic orders|lone => Topic: lone
dirs {b} --describe --topic-list orders,lone => (orders-.*){6}
dirs {b} --describe --broker-list 9
elect {b} --election-type preferred --topic orders --partition 0
elect {b} --election-type preferred --topic absent --partition 0
stop
topics {b} --describe --topic orders|lone => Leader: none
topics {b} --describe --topic orders|lone --under-replicated-partitions
topics {b} --describe --topic orders|lone --under-min-isr-partitions
topics {b} --describe --topic orders|lone --unavailable-partitions
cluster list-endpoints {b} --include-fenced-brokers
elect {b} --election-type preferred --topic orders --partition 1
elect {b} --election-type unclean --topic lone --partition 0
reassign {b} --execute --reassignment-json-file {dir}/move.json
start
reassign {b} --execute --reassignment-json-file {dir}/nowhere.json
elect {b} --election-type preferred --all-topic-partitions
reassign {b} --execute --reassignment-json-file {dir}/move.json --throttle 100000
reassign {b} --list => No partition reassignments
topics {b} --describe --topic orders => Partition: 0.*Replicas: 3,2 Isr
configs {b} --describe --entity-type brokers --entity-name 1 => throttled.rate=100000
configs {b} --alter --entity-type brokers --entity-name 1 --add-config leader.replication.throttled.rate=fast
configs {b} --alter --entity-type brokers --entity-name 1 --add-config leader.replication.throttled.rate=-1
reassign {b} --verify --reassignment-json-file {dir}/move.json => is completed
stop
move
reassign {b} --list => adding: 3
topics {b} --describe --topic stuck => Adding Replicas: 3
reassign {b} --verify --reassignment-json-file {dir}/stuck.json
reassign {b} --cancel --preserve-throttles --reassignment-json-file {dir}/stuck.json
reassign {b} --list => No partition reassignments
start
quorum {b} --command-config {file} add-controller
quorum {b} remove-controller -i 3 --controller-directory-id={folder}
features {b} upgrade --feature kraft.version=1 => was upgraded
features {b} describe => kraft.version.*FinalizedVersionLevel: 1
features {b} downgrade --feature kraft.version=0
quorum {b} describe --status => directoryId
quorum {b} --command-config {file} add-controller
quorum {b} remove-controller -i 7 --controller-directory-id={folder}
quorum {b} remove-controller -i 3 --controller-directory-id={folder} => Removed
quorum {b} describe --status => CurrentObservers: ..\"id\": 3
quorum {b} --command-config {file} add-controller => Added
quorum {b} describe --status => CurrentObservers: \[\]
cluster unregister {b} --id 9
cluster unregister-controller {b} --id 9
cluster unregister-controller {b} --id 3
stop
cluster unregister {b} --id 3
`

// steadyNodes keep their roles on a busy machine, so that both clusters are in the same state.
var steadyNodes = []string{"broker.session.timeout.ms=30000", "controller.quorum.fetch.timeout.ms=10000",
	"controller.quorum.request.timeout.ms=10000", "controller.quorum.election.timeout.ms=3000"}

// TestClusterToolsSeeNoDifference runs Apache Kafka's tools on three nodes of each make.
func TestClusterToolsSeeNoDifference(t *testing.T) {
	makes, dir := []string{byKafka, byOttla}, t.TempDir()
	var clusters []*trio
	for _, by := range makes {
		clusters = append(clusters, startTrio(t, by, steadyNodes...))
	}
	for name, move := range map[string]string{"move": `"orders","replicas":[3,2]`, "nowhere": `"orders","replicas":[9]`, "stuck": `"stuck","replicas":[3]`} {
		writeFile(t, dir, name+".json", `{"version":1,"partitions":[{"partition":0,"topic":`+move+`}]}`)
	}
	jvm := startTools(t)
	for line := range strings.SplitSeq(strings.TrimSpace(clusterStory), "\n") {
		var said [2]string
		for i, c := range clusters {
			switch line {
			case "stop":
				require.NoError(t, ended(c.nodes[3]))
			case "start":
				c.start(makes[i], 3)
				c.inSync()
			case "move": // the tool would refuse a broker that is stopped
				_, err := c.adm.CreateTopics(t.Context(), admin.NewTopic{Name: "stuck", Assignment: map[int32][]int32{0: {1}}})
				require.NoError(t, err)
				_, err = c.adm.Reassign(t.Context(), map[admin.TopicPartition][]int32{{Topic: "stuck"}: {3}})
				require.NoError(t, err)
			default:
				said[i] = c.tell(jvm, strings.ReplaceAll(line, "{dir}", dir))
			}
		}
		t.Logf("%s\n%.600s", line, said[0])
		assert.Equal(t, said[0], said[1], line)
	}
}

// tell runs a line of clusterStory.
func (c *trio) tell(jvm *tools, line string) (said string) {
	line, want, _ := strings.Cut(line, " => ")
	third, err := storage.ReadMetaProperties(vfs.OSFS{}, c.data(3))
	require.NoError(c.t, err)
	folder := third.DirectoryID.String()
	words := strings.Fields(strings.NewReplacer("{b}", "--bootstrap-server "+c.addr(1), "{c}", "--bootstrap-controller "+c.controller(1),
		"{folder}", folder, "{file}", c.file(3)).Replace(line))
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		r, err := jvm.run(clusterTools[words[0]], words[1:]...)
		require.NoError(c.t, err)
		said = normalCluster(strings.NewReplacer(c.dir, "", folder, "FOLDER").Replace(fmt.Sprint("exit ", r.code, "\n", r.stdout, "\n", r.stderr)))
		if regexp.MustCompile(want).MatchString(said) {
			return said
		}
	}
	c.t.Errorf("%s does not print %s: %s", line, want, said)
	return said
}

// byChance are the parts of the output that depend on an election, a clock, or a hash table.
var byChance = [][2]string{
	{`(?m)^(\d)\s+\S+(\s+-?\d+){4}\s+(Leader|Follower)`, "$1 is a voter"},
	{`(LeaderId|MaxFollowerLag|MaxFollowerLagTimeMs):\s+-?\d+`, "$1: N"},
	{`(?m)^.*Telemetry.*\n`, ""}, // Apache Kafka lists them only with a plug-in
	{`Local controller \d`, "Local controller N"},
	{`\[(ReplicaKey\([^)]*\)(, )?){3}\]`, "[three voters]"},
	{`(?m)^\s+at .*\n`, ""},
	{`[ \t]+`, " "},
	{`(?m) $`, ""},
}

func normalCluster(s string) string {
	for _, m := range byChance {
		s = regexp.MustCompile(m[0]).ReplaceAllString(s, m[1])
	}
	lines := strings.Split(normal(s), "\n")
	slices.Sort(lines)
	return strings.TrimSpace(strings.Join(lines, "\n"))
}

// laterStart is what the tool says of each segment that does not begin at 0, also of Apache Kafka's. A node that comes late fetches a
// snapshot, and has such a segment.
var laterStart = regexp.MustCompile(`Non-consecutive offsets in .*\n  -1 is followed by \d+\n`)

// TestDumpLogSegmentsReadsTheMetadataOfAQuorum has Apache Kafka decode the metadata log and the snapshots of three processes.
func TestDumpLogSegmentsReadsTheMetadataOfAQuorum(t *testing.T) {
	long(t)
	t.Parallel()
	data := t.TempDir()
	p := startOttla(t, "--procs", "--brokers", "3", "--port", fmt.Sprint(reserve(t, 6)), "--data", data, "--topic", "orders:3",
		"--config", "metadata.log.max.record.bytes.between.snapshots=200")
	adm := admin.New(newClient(t, strings.Split(p.addr, ",")[0]))
	eventually(t, "the quorum is dynamic", func() bool {
		return adm.UpdateFeatures(t.Context(), admin.FeatureChange{Name: "kraft.version", Level: 1}) == nil
	})
	_, err := adm.CreateTopics(t.Context(), admin.NewTopic{Name: "later", Partitions: 9})
	require.NoError(t, err)
	require.NoError(t, p.stop())
	jvm := startTools(t)
	for kind, only := range map[string]string{"log": "LeaderChange", "checkpoint": "SnapshotFooter"} {
		files, err := filepath.Glob(data + "/broker-?/__cluster_metadata-0/*." + kind)
		require.NoError(t, err)
		r, err := jvm.run(dumpLog, "--cluster-metadata-decoder", "--files", strings.Join(files, ","))
		require.NoError(t, err)
		require.Equal(t, result{}, result{code: r.code, stderr: laterStart.ReplaceAllString(r.stderr, "")})
		require.NotRegexp(t, `isvalid: false|Error at|invalid bytes`, r.stdout)
		for _, name := range []string{only, "KRaftVoters", "REGISTER_BROKER_RECORD", "REGISTER_CONTROLLER_RECORD", "PARTITION_RECORD"} {
			require.Contains(t, r.stdout, name, kind)
		}
		t.Logf("%d files *.%s with %d records", len(files), kind, strings.Count(r.stdout, "| offset:"))
	}
}
