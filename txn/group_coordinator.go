package txn

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ageTimeout limits the version check of a group's coordinator. After it, reading starts anyway; a coordinator that is
// too old then ends the pipe at its first commit.
const ageTimeout = 3 * time.Second

// namelessAPIVersions is the last version of ApiVersions without the client's software name, which the handshake has
// sent already.
const namelessAPIVersions = 2

// checkAge rejects a group member whose coordinator cannot fence commits by generation (KIP-447), before anything is
// read. A consumer with manually assigned partitions has no generation, so any coordinator will do.
func (s *Session) checkAge(ctx context.Context, op string, cfg consumer.Config) error {
	subscribes := len(cfg.Topics) > 0 || cfg.Pattern != ""
	level, _, _ := s.cl.Feature("transaction.version") // only brokers from 4.0 on have it, and then all of them
	if !subscribes || level > 0 || s.fences.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ageTimeout)
	defer cancel()
	coordinator := client.Coordinator(client.GroupCoordinator, cfg.Group.ID).Versions(0, namelessAPIVersions)
	resp, err := s.cl.Request(ctx, coordinator, message.NewApiVersionsRequest())
	if err != nil {
		return nil
	}
	least, most := int16(-1), int16(-1)
	for _, k := range resp.(*message.ApiVersionsResponse).ApiKeys {
		if wire.Key(k.ApiKey) == wire.KeyTxnOffsetCommit {
			least, most = k.MinVersion, k.MaxVersion
		}
	}
	if most >= machine.FencingOffsetCommit {
		s.fences.Store(true)
		return nil
	}
	_, newest, _ := wire.Versions(wire.KeyTxnOffsetCommit)
	old := &client.VersionError{Key: wire.KeyTxnOffsetCommit, WantMin: machine.FencingOffsetCommit, WantMax: newest, BrokerMin: least, BrokerMax: most}
	if most < 0 {
		return &Error{Class: Abortable, Op: op, ID: s.cfg.ID, Err: fmt.Errorf("the cluster has no transactions: %w", old),
			Hint: "use a cluster or a service tier that has them, or use Consumer.Run, which handles each record at least once"}
	}
	return &Error{Class: Abortable, Op: op, ID: s.cfg.ID, Hint: machine.TooOldToFence,
		Err: fmt.Errorf("the coordinator of group %q is too old: %w", cfg.Group.ID, old)}
}

// reachGroup finds a group's coordinator and connects to it, while the consumer joins and fetches. That takes three
// round trips off the first commit. After a failure the commit does both itself, and reports the error.
func (s *Session) reachGroup(group string) {
	nodes, _, _ := s.cl.Coordinators(s.life, client.GroupCoordinator, group)
	node, found := nodes[group]
	if !found {
		return
	}
	who := machine.Coordinator{Kind: client.GroupCoordinator, Key: group}
	s.step(machine.CoordinatorFound{Coordinator: who, Broker: node.ID})
	req := message.NewApiVersionsRequest() // any request opens the connection
	seam.Issue(s.cl, node.ID, seam.Transactions,
		&seam.Call{Key: req.Key(), MaxVersion: namelessAPIVersions, Append: req.AppendTo, Done: func(seam.Reply) {}})
}
