package brokers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
)

const clusterID = "ottla-benchmark-run-1A" // has the form of a Kafka UUID

// OnDisk describes a cluster whose nodes are brokers and controllers. Both makes read the same server.properties.
type OnDisk struct {
	Dir         string // a new directory is made in it
	Nodes       int
	Certificate *Certificate // adds a listener with TLS
	// DefaultGroups keeps Kafka's delays before it assigns partitions. Otherwise a new member gets them at once.
	DefaultGroups bool
}

// KafkaLibs returns the directory of Apache Kafka's jars.
func KafkaLibs() (string, error) {
	libs := os.Getenv("OTTLA_KAFKA_LIBS")
	if jars, _ := filepath.Glob(filepath.Join(libs, "kafka_*.jar")); libs == "" || len(jars) == 0 {
		return "", fmt.Errorf("OTTLA_KAFKA_LIBS=%q is no directory with Apache Kafka's jars. At the top of the "+
			"repository, run\n\n\tset -a; eval \"$(bash .ci/install | grep ^OTTLA_)\"; set +a\n\n"+
			"To measure without Java, use -target ottla", libs)
	}
	_, err := exec.LookPath("java")
	return libs, err
}

// StartKafka formats and starts Apache Kafka, with the heap and the collector of its own start script.
func (d OnDisk) StartKafka(ctx context.Context) (*Cluster, error) {
	libs, err := KafkaLibs()
	if err != nil {
		return nil, err
	}
	java := func(args ...string) *exec.Cmd {
		return proc.Command(ctx, "java", append([]string{
			"-XX:-UsePerfData", "-Djava.io.tmpdir=" + d.Dir, "-cp", filepath.Join(libs, "*"),
		}, args...)...)
	}
	return d.start(func(file string) (*exec.Cmd, error) {
		_, err := proc.Output(java("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
			"kafka.tools.StorageTool", "format", "-t", clusterID, "-c", file))
		return java("-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "kafka.Kafka", file), err
	})
}

// StartOttla starts a process of the command ottla for each node.
func (d OnDisk) StartOttla(ctx context.Context, program string) (*Cluster, error) {
	return d.start(func(file string) (*exec.Cmd, error) {
		return proc.Command(ctx, program, "serve", file, "--cluster-id", clusterID), nil
	})
}

// start prepares each node from its server.properties, and then starts all. It does not wait until they are ready.
func (d OnDisk) start(prepare func(file string) (*exec.Cmd, error)) (_ *Cluster, err error) {
	ports, err := freePorts(3 * d.Nodes)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Addr: address(ports[0]), TLSAddr: address(ports[2])}
	c.dir, err = os.MkdirTemp(d.Dir, "cluster-")
	if err != nil {
		return nil, err
	}
	cmds := make([]*exec.Cmd, d.Nodes)
	for i := 0; i < d.Nodes && err == nil; i++ {
		data := filepath.Join(c.dir, fmt.Sprint("node-", i+1))
		err = os.WriteFile(data+".properties", []byte(d.properties(i, ports, data)), 0o644)
		if err == nil {
			cmds[i], err = prepare(data + ".properties")
		}
	}
	for i := 0; i < d.Nodes && err == nil; i++ {
		err = c.add(cmds[i])
	}
	if err != nil {
		c.Stop()
		return nil, errors.Join(errors.New("the cluster does not start"), err)
	}
	return c, nil
}

// properties is the server.properties of node i+1. Each node has three ports: plain, controller and TLS.
func (d OnDisk) properties(i int, ports []int, data string) string {
	var voters []string
	for v := range d.Nodes {
		voters = append(voters, fmt.Sprintf("%d@%s", v+1, address(ports[3*v+1])))
	}
	listeners := fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s", address(ports[3*i]), address(ports[3*i+1]))
	if d.Certificate != nil {
		listeners += fmt.Sprintf(",SSL://%s\nssl.keystore.type=PEM\nssl.keystore.location=%s",
			address(ports[3*i+2]), filepath.Join(d.Certificate.Dir, keyStore))
	}
	groups := "group.initial.rebalance.delay.ms=0\ngroup.consumer.assignment.interval.ms=0\n" +
		"group.consumer.assignor.offload.enable=false\n" +
		"group.share.min.heartbeat.interval.ms=200\ngroup.share.heartbeat.interval.ms=200\n" +
		"group.share.assignment.interval.ms=0"
	if d.DefaultGroups {
		groups = ""
	}
	return strings.Join([]string{
		"process.roles=broker,controller", fmt.Sprint("node.id=", i+1), "log.dirs=" + data, listeners,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
		"controller.listener.names=CONTROLLER", "controller.quorum.voters=" + strings.Join(voters, ","),
		fmt.Sprint("initial.broker.registration.timeout.ms=", startTimeout.Milliseconds()),
		fmt.Sprint("default.replication.factor=", d.Nodes), fmt.Sprint("min.insync.replicas=", d.Nodes/2+1),
		fmt.Sprint("offsets.topic.replication.factor=", d.Nodes), "offsets.topic.num.partitions=4",
		fmt.Sprint("transaction.state.log.replication.factor=", d.Nodes), "transaction.state.log.num.partitions=4",
		"transaction.state.log.min.isr=1",
		fmt.Sprint("share.coordinator.state.topic.replication.factor=", d.Nodes),
		"share.coordinator.state.topic.min.isr=1", "share.coordinator.state.topic.num.partitions=4",
		groups,
		// A deleted topic frees its disk space at once.
		"log.segment.delete.delay.ms=50", "log.initial.task.delay.ms=100",
	}, "\n") + "\n"
}
