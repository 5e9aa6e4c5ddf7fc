package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// QuorumCmd groups the commands for the KRaft controller quorum.
type QuorumCmd struct {
	Describe    quorumDescribeCmd    `cmd:"" help:"Show the active controller, the voters and the observers."`
	Replication quorumReplicationCmd `cmd:"" help:"Show how far each node has replicated the metadata log."`
	AddVoter    addVoterCmd          `cmd:"" name:"add-voter" help:"Make a running controller a voter. The quorum must be dynamic (kraft.version 1)."`
	RemoveVoter removeVoterCmd       `cmd:"" name:"remove-voter" help:"Remove a controller from the voters."`
}

// describeQuorum waits for an active controller as long as a command waits for a broker.
func describeQuorum(ctx context.Context, s *cli.Session) (admin.Quorum, error) {
	bounded, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	q, err := s.Admin.DescribeQuorum(bounded)
	timedOut := bounded.Err() != nil || errors.Is(err, client.ErrTimeout)
	if err != nil && ctx.Err() == nil && timedOut {
		err = fmt.Errorf("no broker has reached an active controller within %s (default.api.timeout.ms): most of the voters have to run and reach each other; "+
			"the logs of the nodes say which are unreachable", s.Timeout)
	}
	return q, err
}

type quorumDescribeCmd struct{ cli.TableCmd }

// RunConnected prints the state of the quorum as one row.
func (c *quorumDescribeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	q, err := describeQuorum(ctx, s)
	if err != nil {
		return err
	}

	t := cli.NewTable("leader", "epoch", "high_watermark", "voters", "observers")
	t.Add(q.Leader, q.Epoch, cli.NilIfNegative(q.HighWatermark), nodeIDs(q.Voters), nodeIDs(q.Observers))
	return s.PrintTable(t)
}

func nodeIDs(all []admin.QuorumReplica) (ids []int32) {
	for _, r := range all {
		ids = append(ids, r.ID)
	}
	return ids
}

type quorumReplicationCmd quorumDescribeCmd

// RunConnected prints the voters, then the observers. The lag is the number of committed records that a node lacks.
func (c *quorumReplicationCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	q, err := describeQuorum(ctx, s)
	if err != nil {
		return err
	}

	t := cli.NewTable("node", "role", "address", "directory_id", "log_end_offset", "lag", "last_fetch")
	for i, r := range append(q.Voters, q.Observers...) {
		role := "follower"
		var directory, lag, fetched any
		if i >= len(q.Voters) {
			role = "observer"
		} else if r.ID == q.Leader {
			role = "leader"
		}
		if !r.DirectoryID.IsZero() {
			directory = r.DirectoryID.String()
		}
		if !r.LastFetch.IsZero() {
			lag, fetched = max(0, q.HighWatermark-r.LogEndOffset), r.LastFetch.UTC().Format(time.RFC3339)
		}
		t.Add(r.ID, role, cli.NilIfEmpty(r.Addr), directory, cli.NilIfNegative(r.LogEndOffset), lag, fetched)
	}
	return s.PrintTable(t)
}

type addVoterCmd struct {
	cli.Connection
	ID      int32  `arg:"" name:"node" help:"The id of the controller."`
	Address string `arg:"" help:"HOST:PORT of its controller listener."`
}

// Run promotes the observer with this node id. The quorum's description supplies its directory id.
func (c *addVoterCmd) Run(ctx context.Context, io cli.Streams) error {
	if host, port := cli.SplitPort(c.Address); host == "" || port <= 0 {
		return cli.Usagef("quorum add-voter: %s: expected HOST:PORT, such as 127.0.0.1:9192", c.Address)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		q, err := describeQuorum(ctx, s)
		if err != nil {
			return err
		}

		if _, votes := replicaOf(q.Voters, c.ID); votes {
			return fmt.Errorf("node %d is a voter already: if it has a new disk, use remove-voter first", c.ID)
		}
		r, found := replicaOf(q.Observers, c.ID)
		if !found {
			return fmt.Errorf("node %d is not among the observers %v: start the controller first", c.ID, nodeIDs(q.Observers))
		}
		leader, _ := replicaOf(q.Voters, q.Leader)
		r.Addr, r.Listener = c.Address, leader.Listener
		if err := s.Admin.AddVoter(ctx, r.Voter); err != nil {
			return err
		}
		io.Printf("node %d is a voter: %s\n", c.ID, describeTolerance(len(q.Voters)+1))
		return nil
	})
}

type removeVoterCmd struct {
	cli.Connection
	ID      int32 `arg:"" name:"node" help:"The id of the controller."`
	Execute bool  `short:"y" aliases:"yes" help:"Make the change. Without this flag, the command only shows it."`
}

// RunConnected removes the voter with this node id. The quorum's description supplies its directory id.
func (c *removeVoterCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	q, err := describeQuorum(ctx, s)
	if err != nil {
		return err
	}

	r, found := replicaOf(q.Voters, c.ID)
	switch {
	case !found:
		return fmt.Errorf("node %d is not among the voters %v", c.ID, nodeIDs(q.Voters))
	case len(q.Voters) == 1:
		return fmt.Errorf("node %d is the only voter: add another one first", c.ID)
	case r.DirectoryID.IsZero():
		return fmt.Errorf("the voters %v are static: run 'ottla features set kraft.version=1' first", nodeIDs(q.Voters))
	case !c.Execute:
		s.Notef("nothing was changed: add --execute to remove voter %d; %s", c.ID, describeTolerance(len(q.Voters)-1))
		return nil
	}
	if err := s.Admin.RemoveVoter(ctx, r.Voter); err != nil {
		return err
	}
	s.Printf("node %d is no voter any more: %s\n", c.ID, describeTolerance(len(q.Voters)-1))
	s.Notef("start node %d only with --join and the other controllers: "+
		"without it, an empty data directory founds a second cluster", c.ID)
	return nil
}

// replicaOf finds a node by id. A node with a new disk is listed twice, so the entry with the latest fetch wins.
func replicaOf(all []admin.QuorumReplica, id int32) (last admin.QuorumReplica, found bool) {
	for _, r := range all {
		if r.ID == id && !r.LastFetch.Before(last.LastFetch) {
			last, found = r, true
		}
	}
	return last, found
}

func describeTolerance(voters int) string {
	return fmt.Sprintf("a quorum of %d survives the failure of %d", voters, (voters-1)/2)
}
