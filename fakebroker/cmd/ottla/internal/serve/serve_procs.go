package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// procsFlags are the flags that --procs passes on to its nodes, or uses itself.
var procsFlags = []string{"procs", "brokers", "port", "data", "topic", "config", "feature", "profile", "metrics", "log-level", "cluster-id",
	"tls", "sasl", "acl", "superuser", "no-registry", "registry-port", "no-console", "console-port", "token",
	"control", "control-token", "json", "exit-with-stdin"}

// runProcs runs a process for each broker until ctx ends. It does not restart a node that exits: users kill nodes on
// purpose.
func (c *Cmd) runProcs(ctx context.Context, io cli.Streams) (err error) {
	if err := c.checkProcs(); err != nil {
		return cli.UsageError(err)
	}
	scratch, err := os.MkdirTemp("", "ottla-")
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	defer os.RemoveAll(scratch)
	if c.Data == nil { // a node that is started again needs its data
		c.Data = &scratch
	}
	secured, err := c.flagsForNodes(scratch)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	if c.Port == 0 {
		ports, err := ReservePorts(c.Brokers + c.controllers())
		if err != nil {
			return cli.WithExitCode(cli.ExitConnect, err)
		}
		defer ports.Release()
		c.Port = ports.First
	}
	if err := c.adoptData(); err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	nodes := newChildren(c.Brokers, io.Err)
	defer func() { err = cmp.Or(err, nodes.stop()) }()
	var addrs []string
	for id := 1; id <= c.Brokers; id++ {
		if err := nodes.start(id, append(c.nodeArgs(id), secured...)); err != nil {
			return fmt.Errorf("serve: start node %d: %w", id, err)
		}
		addrs = append(addrs, Loopback(c.Port+id-1))
	}
	if err := nodes.awaitReady(ctx); err != nil {
		return err
	}
	if err := c.createTopics(ctx, addrs); err != nil {
		return cli.WithExitCode(startCode(err), fmt.Errorf("serve: %w", err))
	}
	c.explain(io.Err)
	if c.dev != nil {
		return c.dev.runServices(ctx, io, c.brokersIn(nodes, addrs))
	}
	c.attachControl(nil, nil, nil)
	line := "ready bootstrap=" + strings.Join(addrs, ",") + " pids=" + nodes.pids() + c.Security.ready()
	c.announce(io.Out, line+c.control.ready()+"\n", addrs)
	nodes.watch(ctx)
	return nil
}

func (c *Cmd) checkProcs() error {
	if err := c.checkNodeUser(); err != nil {
		return err
	}
	for _, name := range c.given {
		if !slices.Contains(procsFlags, name) {
			return fmt.Errorf("--procs and --%s do not work together: leave out one of them", name)
		}
	}
	for _, key := range []string{"node.id", "process.roles", "listeners", "advertised.listeners",
		"log.dir", "log.dirs", "metadata.log.dir", "controller.quorum.voters"} {
		if _, set := c.properties[key]; set {
			return fmt.Errorf("--procs sets %s for each node: leave out the property", key)
		}
	}
	if last := c.Port + c.Brokers + c.controllers() - 1; c.Brokers > 100 || last > 65535 {
		return fmt.Errorf("--procs with --brokers %d needs the ports up to %d: there can be 100 brokers and 65535 ports", c.Brokers, last)
	}
	if _, port := cli.SplitPort(c.Metrics); c.Metrics != "" && port <= 0 {
		return fmt.Errorf("--metrics %s: expected HOST:PORT, such as 127.0.0.1:9404; the second node takes the next port", c.Metrics)
	}
	return nil
}

// controllers returns how many of the brokers are controllers, too. The number is the same as without --procs, so both
// can use the same data directory.
func (c *Cmd) controllers() int { return min(5, c.Brokers-(c.Brokers+1)%2) }

// adoptData reads the cluster id from an existing data directory.
func (c *Cmd) adoptData() error {
	dir, _, _ := strings.Cut(*c.Data, ",")
	if _, err := storage.ReadMetaProperties(vfs.OSFS{}, dir); err == nil {
		return fmt.Errorf("the directory %s has the data of a single broker: leave out --procs, or use another directory", dir)
	}
	found, err := node.Survey(absolute(dir), int32(c.Brokers), int32(c.controllers()))
	c.ClusterID = cmp.Or(c.ClusterID, found)
	return err
}

// absolute returns the absolute path, or path itself if that fails.
func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

// nodeArgs returns the command line of a node. The controllers listen on the ports after those of the brokers.
func (c *Cmd) nodeArgs(id int) []string {
	var voters, dirs []string
	for i := range c.controllers() {
		voters = append(voters, fmt.Sprint(i+1, "@", Loopback(c.Port+c.Brokers+i)))
	}
	for dir := range strings.SplitSeq(*c.Data, ",") {
		dirs = append(dirs, node.DirOf(absolute(dir), int32(id)))
	}
	args := []string{"serve", "--node-id", fmt.Sprint(id), "--port", fmt.Sprint(c.Port + id - 1),
		"--data", strings.Join(dirs, ","), "--voters", strings.Join(voters, ",")}
	add := func(wanted bool, more ...string) {
		if wanted {
			args = append(args, more...)
		}
	}
	host, port := cli.SplitPort(c.Metrics)
	add(c.Metrics != "", "--metrics", net.JoinHostPort(host, fmt.Sprint(port+id-1)))
	add(c.Brokers != len(voters), "--brokers", fmt.Sprint(c.Brokers))
	add(c.Profile != "", "--profile", c.Profile)
	add(c.ClusterID != "", "--cluster-id="+c.ClusterID)
	add(c.has("log-level"), "--log-level", c.LogLevel)
	for _, key := range slices.Sorted(maps.Keys(c.Config)) {
		args = append(args, "--config", key+"="+c.Config[key])
	}
	for _, name := range slices.Sorted(maps.Keys(c.Feature)) {
		args = append(args, "--feature", fmt.Sprint(name, "=", c.Feature[name]))
	}
	add(c.Properties != "", c.Properties)
	return args
}

// createTopics creates the topics of --topic. It runs when all nodes are ready, so all can get replicas.
func (c *Cmd) createTopics(ctx context.Context, addrs []string) error {
	cl, err := client.New(c.asFirstUser(addrs)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := admin.New(cl)
	for _, t := range c.Topic {
		name, partitions, _ := parseTopic(t) // options has checked it
		_, err := adm.CreateTopics(ctx, admin.NewTopic{Name: name, Partitions: partitions})
		if errors.Is(err, client.ErrUnsupportedVersion) { // a profile before 2.4 has no default for replicas
			replicas, _ := strconv.Atoi(c.properties["default.replication.factor"])
			_, err = adm.CreateTopics(ctx, admin.NewTopic{Name: name, Partitions: partitions, Replicas: cmp.Or(replicas, min(c.Brokers, 3))})
		}
		if err == nil {
			err = errors.Join(adm.AwaitTopic(ctx, name), c.awaitOnAllBrokers(ctx, cl, name))
		}
		if err != nil && !errors.Is(err, errcode.TopicAlreadyExists) {
			return err
		}
	}
	return nil
}

// awaitOnAllBrokers waits until each broker knows a new topic. After the ready line, a client may connect to any of
// them.
func (c *Cmd) awaitOnAllBrokers(ctx context.Context, cl *client.Client, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, cl.Config().APITimeout)
	defer cancel()
	req := message.NewMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []message.MetadataRequestTopic{{Name: &topic}}, false
	for id := 1; id <= c.Brokers; {
		resp, err := cl.Request(ctx, client.Broker(int32(id)).Versions(4, 0), req)
		if resp == nil {
			return fmt.Errorf("wait until node %d knows the topic %s: %w", id, topic, err)
		}
		if slices.ContainsFunc(resp.(*message.MetadataResponse).Topics, func(t message.MetadataResponseTopic) bool { return t.ErrorCode == 0 }) {
			id++
		} else {
			time.Sleep(5 * time.Millisecond)
		}
	}
	return nil
}

// Loopback returns the address of a port on 127.0.0.1.
func Loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
