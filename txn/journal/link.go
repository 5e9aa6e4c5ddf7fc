package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// sessions creates the transactional sessions of members. A member's transactional id is also a group id. Each
// transaction commits its last row number as that group's offset, for partition 0 of each of its topics. So this
// marker, the witness, needs no topic of its own, and a row's topics say where to find it.
type sessions struct {
	cl   *client.Client
	name string
	// cluster is the id of the journal's cluster, or empty if Open has checked it.
	cluster string
	mark    string // stored as the offsets' metadata, so that offsets of recreated tables are ignored
	opts    []txn.Option
}

// idOf is a member's transactional id, and its group.
func idOf(name string, number int) string { return fmt.Sprintf("journal-%s-%d", name, number) }

func (k sessions) take(ctx context.Context, m member) (link, error) {
	if k.cluster != "" {
		if err := k.reach(ctx); err != nil {
			return nil, err
		}
	}
	s, err := txn.New(ctx, k.cl, idOf(m.name, m.number), k.opts...)
	if err != nil {
		return nil, err
	}
	return session{s, k}, nil
}

func (k sessions) reach(ctx context.Context) error {
	found, err := admin.New(k.cl).DescribeCluster(ctx)
	if err != nil || k.cluster == "" {
		return err
	}
	return sameCluster(k.name, k.cluster, found.ID)
}

// cutOff is false for a slow broker, to which some connection is up while another one takes long.
func (k sessions) cutOff() bool {
	h := k.health()
	return slices.ContainsFunc(h.Waits, func(w client.Wait) bool {
		ofBroker := w.Role == "connection" && strings.HasPrefix(w.Broker, "broker ") // not a bootstrap server
		cannotConnect := ofBroker && slices.Contains([]string{"connection", "tls", "login"}, w.Cause)
		return cannotConnect && !slices.ContainsFunc(h.Connected, func(id int32) bool { return k.cl.BrokerName(id) == w.Broker })
	})
}

func (k sessions) health() client.Health {
	gone, cancel := context.WithCancel(context.Background())
	cancel() // with an ended ctx, Health sends no request
	return k.cl.Health(gone)
}

func sameCluster(name, registered, found string) error {
	if registered == found {
		return nil
	}
	return fmt.Errorf("journal %q belongs to the Kafka cluster %s, and this client is connected to %s: "+
		"correct the address, or take another name for it", name, registered, found)
}

func (k sessions) trouble() error {
	if last := k.health().LastError; last != "" {
		return errors.New(last)
	}
	return nil
}

type session struct {
	s *txn.Session
	k sessions
}

func (l session) witnesses(ctx context.Context, topics []string) (all []int64, err error) {
	parts := make([]admin.TopicPartition, len(topics))
	for i, t := range topics {
		parts[i] = admin.TopicPartition{Topic: t}
	}
	found, err := admin.New(l.k.cl).ListGroupOffsets(ctx, l.s.ID(), parts...) // waits for open transactions
	if err != nil {
		return nil, fmt.Errorf("what is already in Kafka: %w", err)
	}
	for _, o := range found {
		if o.Metadata == l.k.mark {
			all = append(all, o.Offset)
		}
	}
	return all, nil
}

func (l session) send(ctx context.Context, records []producer.Record, n int64) error {
	topics := topicNames(records)
	ctx, stop := l.watchTopics(ctx, topics)
	defer stop()

	err := l.awaitTopics(ctx, topics)
	if err == nil {
		err = l.transact(ctx, records, n)
	}
	if missing, ok := errors.AsType[missingTopic](context.Cause(ctx)); ok && err != nil {
		return missing
	}
	return err
}

func (l session) transact(ctx context.Context, records []producer.Record, n int64) error {
	return l.s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		offsets := map[groupmember.TopicPartition]groupmember.Offset{}
		for _, r := range records {
			if err := tx.Submit(ctx, r, nil); err != nil {
				return err
			}
			offsets[groupmember.TopicPartition{Topic: r.Topic}] = groupmember.Offset{At: n, Metadata: l.k.mark}
		}
		if err := tx.Flush(ctx); err != nil {
			return err
		}
		return tx.SendOffsets(ctx, l.s.ID(), groupmember.Generation{}, offsets)
	})
}

// close aborts an open transaction if the broker responds within a second. Otherwise the member's next session does.
func (l session) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = l.s.Shutdown(ctx)
}
