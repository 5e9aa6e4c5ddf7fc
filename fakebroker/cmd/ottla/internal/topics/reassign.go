package topics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/wire"
)

// reassignCmd moves partitions between brokers.
type reassignCmd struct {
	cli.TableCmd
	Partitions []string `arg:"" optional:"" name:"partition" placeholder:"NAME[:P,P...]" help:"Topics or partitions, such as orders:0,3."`
	To         []int32  `placeholder:"ID" xor:"to" help:"The brokers that get the replicas. The first one is the preferred leader."`
	FromFile   string   `xor:"to" placeholder:"FILE" help:"Move as the JSON of kafka-reassign-partitions says. - is stdin."`
	Spread     bool     `xor:"spread" help:"Rotate the replicas, so that the preferred leaders are spread evenly."`
	Export     bool     `xor:"to,spread,wait" help:"Print the current replicas as JSON for --from-file."`
	Cancel     bool     `xor:"to,spread,wait" help:"Cancel the reassignments, and keep the old replicas."`
	Wait       bool     `xor:"wait" help:"Wait until the reassignments are complete, and show the progress."`
	Execute    bool     `short:"y" aliases:"yes" help:"Make the change. Without this flag, the command only shows it."`
}

// Run starts or cancels reassignments. Without partitions it lists the running ones.
func (c *reassignCmd) Run(ctx context.Context, io cli.Streams) error {
	needsPartitions := len(c.To) > 0 || c.Cancel || c.Export
	if (len(c.Partitions) > 0) != needsPartitions {
		return cli.Usagef("topics reassign: name partitions together with --to, --cancel or --export, " +
			"such as orders:0 --to 2,3, or use --from-file alone")
	}
	if c.Spread && len(c.To) == 0 && c.FromFile == "" {
		return cli.Usagef("topics reassign: --spread needs --to or --from-file")
	}
	for i, id := range c.To {
		if slices.Contains(c.To[:i], id) {
			return cli.Usagef("topics reassign: --to names broker %d twice", id)
		}
	}
	var fromFile []move
	if c.FromFile != "" {
		var err error
		fromFile, err = readMoves(c.FromFile, io.In)
		if err != nil {
			return cli.Usagef("--from-file: %w", err)
		}
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		if len(c.Partitions)+len(fromFile) == 0 {
			return c.list(ctx, s)
		}
		moves, now, err := c.plan(ctx, s, fromFile)
		if err != nil {
			return err
		}
		if c.Export {
			return export(ctx, s, moves)
		}
		if err := checkBrokers(ctx, s, fromFile); err != nil {
			return err
		}
		if !c.Cancel {
			warnOfMoves(ctx, s, moves, now)
		}
		return c.apply(ctx, s, moves, now)
	})
}

// plan returns the moves, and the state of all partitions.
func (c *reassignCmd) plan(ctx context.Context, s *cli.Session,
	moves []move) ([]move, map[admin.TopicPartition]admin.Partition, error) {
	names := c.Partitions
	for _, m := range moves {
		names = append(names, fmt.Sprintf("%s:%d", m.Topic, m.Partition))
	}
	chosen, now, err := choosePartitions(ctx, s, names)
	if err != nil {
		return nil, nil, err
	}
	if moves == nil {
		for _, tp := range chosen {
			m := move{tp, c.To}
			if c.Export {
				m.replicas = now[tp].Replicas
			}
			moves = append(moves, m)
		}
	}
	if c.Spread {
		spreadLeaders(moves)
	}
	return moves, now, nil
}

// export prints the replicas as a file. A partition that is moving has its old and new ones, and gets the old ones.
func export(ctx context.Context, s *cli.Session, moves []move) error {
	running, err := s.Admin.ListReassignments(ctx)
	if err != nil {
		s.Notef("warning: a partition that is moving is saved with its old and new replicas: %v", err)
	}
	before := map[admin.TopicPartition][]int32{}
	for _, r := range running {
		before[r.TopicPartition] = slices.DeleteFunc(r.Replicas, func(id int32) bool {
			return slices.Contains(r.Adding, id)
		})
	}
	moving := 0
	for i, m := range moves {
		if replicas, ok := before[m.TopicPartition]; ok {
			moves[i].replicas = replicas
			moving++
		}
	}
	if moving > 0 {
		s.Notef("%s still moving: the file has the replicas from before the move, "+
			"maybe in another order", cli.Count(moving, "partition"))
	}
	_, err = fmt.Fprintf(s.Out, "%s\n", cli.JSON(fileOf(moves)))
	return err
}

// checkBrokers returns an error for a broker that the cluster does not have, because it would make the other moves.
// Only a cluster that also lists its fenced brokers can tell.
func checkBrokers(ctx context.Context, s *cli.Session, moves []move) error {
	if len(moves) == 0 {
		return nil
	}
	cluster, err := s.Admin.DescribeCluster(ctx)
	running := slices.IndexFunc(cluster.Brokers, func(b admin.Broker) bool { return !b.Fenced })
	if err != nil || running < 0 {
		return nil
	}
	versions, _ := s.Admin.APIVersions(ctx, cluster.Brokers[running].ID) // without them, it cannot tell
	listsFenced := func(v admin.APIVersion) bool { return v.Key == wire.KeyDescribeCluster && v.Max >= 2 }
	if !slices.ContainsFunc(versions, listsFenced) {
		return nil
	}
	known := map[int32]bool{}
	for _, b := range cluster.Brokers {
		known[b.ID] = true
	}
	for _, m := range moves {
		for _, id := range m.replicas {
			if !known[id] {
				return fmt.Errorf("--from-file: %v names broker %d, which the cluster does not have: "+
					"see 'ottla brokers list'. Nothing was moved", m.TopicPartition, id)
			}
		}
	}
	return nil
}

// warnOfMoves warns of internal topics, of fewer replicas, and of brokers that the metadata lacks.
// Such a broker may only be down.
func warnOfMoves(ctx context.Context, s *cli.Session, moves []move,
	now map[admin.TopicPartition]admin.Partition) {
	var change loss.Change
	reduced := map[string]bool{}
	seen := map[int32]bool{}
	for _, n := range s.Client.Topology().Nodes() {
		seen[n.ID] = true
	}
	for _, m := range moves {
		if had := len(now[m.TopicPartition].Replicas); len(m.replicas) < had && !reduced[m.Topic] {
			reduced[m.Topic] = true
			s.Notef("warning: %s: %s instead of %d: its records survive the loss of fewer brokers",
				m.Topic, cli.Count(len(m.replicas), "replica"), had)
		}
		change.Writes = append(change.Writes, m.Topic)
		for _, id := range m.replicas {
			if !seen[id] {
				seen[id] = true
				s.Notef("warning: broker %d is not running: the cluster refuses the move if it has "+
					"no such broker, and otherwise waits for it; see 'ottla brokers list'", id)
			}
		}
	}
	s.WarnOf(ctx, change)
}

// apply prints the moves, and starts or cancels them with --execute.
func (c *reassignCmd) apply(ctx context.Context, s *cli.Session, moves []move,
	now map[admin.TopicPartition]admin.Partition) (err error) {
	if len(moves) > 1 && len(c.To) > 1 && !c.Spread {
		s.Notef("broker %d is the preferred leader of all %d partitions; --spread spreads them",
			c.To[0], len(moves))
	}
	var chosen []admin.TopicPartition
	replicas := map[admin.TopicPartition][]int32{}
	for _, m := range moves {
		chosen, replicas[m.TopicPartition] = append(chosen, m.TopicPartition), m.replicas
	}
	var rows []admin.ChangedPartition
	switch {
	case !c.Execute:
		s.Notef("nothing was changed: add --execute to change these partitions")
	case c.Cancel:
		rows, err = s.Admin.CancelReassignments(ctx, chosen...)
	default:
		rows, err = s.Admin.Reassign(ctx, replicas)
	}
	if c.Execute {
		chosen = changedPartitions(rows)
	}
	t := cli.NewTable("topic", "partition", "from", "to")
	for _, tp := range chosen {
		t.Add(tp.Topic, tp.Partition, now[tp].Replicas, replicas[tp])
	}
	if err := s.Show(t, err); err != nil || !c.Execute {
		return err
	}
	return c.await(ctx, s, func(r admin.Reassignment) bool { return slices.Contains(chosen, r.TopicPartition) })
}

func (c *reassignCmd) list(ctx context.Context, s *cli.Session) error {
	rows, err := s.Admin.ListReassignments(ctx)
	t := cli.NewTable("topic", "partition", "replicas", "adding", "removing")
	for _, r := range rows {
		t.Add(r.Topic, r.Partition, r.Replicas, r.Adding, r.Removing)
	}
	if err := s.Show(t, err); err != nil {
		return err
	}
	return c.await(ctx, s, func(admin.Reassignment) bool { return true })
}

// await waits, with --wait, until none of the chosen reassignments is running.
func (c *reassignCmd) await(ctx context.Context, s *cli.Session,
	chosen func(admin.Reassignment) bool) error {
	const steps = 10_000
	progress, total := cli.NewProgress(s.Err, steps), 0
	defer progress.Done()
	var copied map[admin.TopicPartition]float64
	for poll := 0; c.Wait; poll++ {
		moving, err := s.Admin.ListReassignments(ctx)
		moving = slices.DeleteFunc(moving, func(r admin.Reassignment) bool { return !chosen(r) })
		if err != nil || len(moving) == 0 {
			return err
		}
		if poll%8 == 0 && cli.IsTerminal(s.Err) { // the sizes of all replicas are costly in a large cluster
			copied = copiedShares(ctx, s, moving)
		}
		total = max(total, len(moving))
		done := float64(total - len(moving))
		for _, r := range moving {
			done += copied[r.TopicPartition]
		}
		progress.SetOrLog(int64(steps*done/float64(total)), cli.Count(len(moving), "partition")+" still moving")
		if err := wait.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// copiedShares returns the part of each partition that its new replicas have copied, from 0 to 1.
// It is 0 where the sizes are unknown, for example without the permission to describe log dirs.
func copiedShares(ctx context.Context, s *cli.Session, moving []admin.Reassignment) map[admin.TopicPartition]float64 {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a broker that is down must not stop the bar
	defer cancel()
	dirs, _ := s.Admin.DescribeLogDirs(ctx) // the rows of the other brokers are enough
	sizes := map[admin.TopicPartition]map[int32]int64{}
	for _, r := range moving {
		sizes[r.TopicPartition] = map[int32]int64{}
	}
	for _, dir := range dirs {
		for _, r := range dir.Replicas {
			if byBroker := sizes[r.TopicPartition]; byBroker != nil && !r.Future {
				byBroker[dir.Broker] = r.Bytes
			}
		}
	}
	shares := map[admin.TopicPartition]float64{}
	for _, r := range moving {
		largest := int64(1)
		for _, size := range sizes[r.TopicPartition] {
			largest = max(largest, size)
		}
		for _, broker := range r.Adding {
			shares[r.TopicPartition] += float64(sizes[r.TopicPartition][broker]) / float64(largest) / float64(len(r.Adding))
		}
	}
	return shares
}
