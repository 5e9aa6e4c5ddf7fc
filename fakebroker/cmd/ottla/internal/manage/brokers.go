package manage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// BrokersCmd groups the commands of 'ottla brokers'.
type BrokersCmd struct {
	List       brokersListCmd       `cmd:"" help:"List the registered brokers, including stopped ones."`
	Describe   brokersDescribeCmd   `cmd:"" help:"Show how many leaders, replicas and bytes each broker has."`
	Config     brokersConfigCmd     `cmd:"" aliases:"configs" help:"Show or change the configs of brokers."`
	Unregister brokersUnregisterCmd `cmd:"" help:"Remove a stopped broker permanently, so that new topics get no replicas on it."`
}

type brokersListCmd struct{ cli.TableCmd }

// RunConnected prints the brokers by id.
func (c *brokersListCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	cluster, err := s.Admin.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	t := cli.NewTable("broker", "address", "rack", "fenced")
	for _, b := range cluster.Brokers {
		t.Add(b.ID, b.Addr(), cli.NilIfEmpty(b.Rack), b.Fenced)
	}
	return s.PrintTable(t)
}

type brokersDescribeCmd brokersListCmd

// RunConnected prints the load of each broker. The bytes of a broker are unknown if its log dirs cannot be described.
func (c *brokersDescribeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	var topics []admin.Topic
	var dirs []admin.LogDir
	var topicsErr, dirsErr error
	var others sync.WaitGroup // each ends with its request
	others.Go(func() { topics, topicsErr = s.Admin.ListTopics(ctx) })
	others.Go(func() { dirs, dirsErr = s.Admin.DescribeLogDirs(ctx) })
	cluster, err := s.Admin.DescribeCluster(ctx)
	others.Wait()
	if err != nil || topicsErr != nil {
		return cmp.Or(err, topicsErr)
	}
	leaders := map[int32]int{}
	replicas := map[int32]int{}
	outOfSync := map[int32]int{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			leaders[p.Leader]++
			for _, id := range p.Replicas {
				replicas[id]++
				if !slices.Contains(p.ISR, id) {
					outOfSync[id]++
				}
			}
		}
	}
	t := cli.NewTable("broker", "address", "fenced", "leaders", "replicas", "out_of_sync", "bytes", "cluster_id")
	for _, b := range cluster.Brokers {
		t.Add(b.ID, b.Addr(), b.Fenced, leaders[b.ID], replicas[b.ID], outOfSync[b.ID], bytesOn(b.ID, dirs), cluster.ID)
	}
	return s.Show(t, dirsErr)
}

// bytesOn returns the size of a broker's replicas, or nil if none of its log dirs is described.
func bytesOn(broker int32, dirs []admin.LogDir) (cell any) {
	var sum int64
	for _, d := range dirs {
		if d.Broker == broker && d.Err == nil {
			for _, r := range d.Replicas {
				sum += r.Bytes
			}
			cell = sum
		}
	}
	return cell
}

type brokersUnregisterCmd struct {
	cli.Connection
	ID      int32 `arg:"" name:"broker" help:"The id of the broker."`
	Force   bool  `help:"Unregister it even if it has replicas. Their partitions lack a replica until you reassign them."`
	Execute bool  `short:"y" aliases:"yes" help:"Make the change. Without this flag, the command only shows it."`
}

// RunConnected refuses to unregister a running broker, which would keep running outside the cluster.
func (c *brokersUnregisterCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	cluster, err := s.Admin.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(cluster.Brokers, func(b admin.Broker) bool { return b.ID == c.ID && !b.Fenced }) {
		return fmt.Errorf("broker %d still runs: move its replicas with 'ottla topics reassign', and stop it first", c.ID)
	}
	topics, err := s.Admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	var hosted []admin.TopicPartition
	for _, t := range topics {
		for _, p := range t.Partitions {
			if slices.Contains(p.Replicas, c.ID) {
				hosted = append(hosted, admin.TopicPartition{Topic: t.Name, Partition: p.ID})
			}
		}
	}
	switch {
	case len(hosted) > 0 && !c.Force:
		return fmt.Errorf("broker %d still has replicas (%d, the first of %s:%d): move them with 'ottla topics reassign', or add --force",
			c.ID, len(hosted), hosted[0].Topic, hosted[0].Partition)
	case !c.Execute:
		s.Notef("nothing was changed: add --execute to unregister broker %d", c.ID)
		return nil
	}
	if err := s.Admin.UnregisterBroker(ctx, c.ID); err != nil {
		return err
	}
	s.Printf("broker %d is unregistered\n", c.ID)
	return nil
}
