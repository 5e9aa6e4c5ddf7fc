package journal

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// receipt is a record in partition 0 of the topic of receipts. It names rows whose records are in its transaction.
// Its key is its id, in 8 bytes. Its value is a version, 1, and 16 bytes for each row.
type receipt struct {
	offset int64
	id     int64 // random, and never 0
	rows   []sending.ID
}

const (
	receiptVersion = 1
	receiptRows    = 1000 // so that a receipt fits into any sensible limit of a record
)

var unfit = regexp.MustCompile(`[^a-zA-Z0-9_-]`) // to Kafka, a dot is the same as an underscore

// receiptsTopic adds a hash to a name that had to change, so that no two journals share a topic.
func receiptsTopic(name string) string {
	if fitted := unfit.ReplaceAllString(name, "-"); fitted != name {
		hash := sha256.Sum256([]byte(name))
		name = fmt.Sprintf("%s-%x", fitted, hash[:4])
	}
	return "journal-" + name + "-receipts"
}

// prepare lets receipts expire only by size, so that no outage removes one. That limits only the age of a backup.
func (k brokers) prepare(ctx context.Context) error {
	a := admin.New(k.cl)
	found, err := a.DescribeConfigs(ctx, admin.TopicConfigs(k.topic))
	if errors.Is(err, errcode.UnknownTopicOrPartition) {
		err = k.create(ctx, a)
	} else if err == nil {
		return checkReceiptsTopic(found[0])
	}
	if errors.Is(err, errcode.TopicAuthorizationFailed) {
		return fmt.Errorf("allow Create, DescribeConfigs, Read and Write on the topic %s: %w", k.topic, err)
	}
	return err
}

// create takes fewer than three replicas only if the brokers refuse those. A hosted service may insist on three,
// however many brokers it lists.
func (k brokers) create(ctx context.Context, a *admin.Admin) (err error) {
	for replicas := 3; replicas > 0; replicas-- {
		_, err = a.CreateTopics(ctx, admin.NewTopic{Name: k.topic, Partitions: 1, Replicas: replicas,
			Configs: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "1073741824"}})
		if !errors.Is(err, errcode.InvalidReplicationFactor) {
			break
		}
	}
	if errors.Is(err, errcode.TopicAlreadyExists) { // another process was faster
		return nil
	}
	return err
}

func checkReceiptsTopic(c admin.ResourceConfigs) error {
	policy, _ := c.Get("cleanup.policy")
	retention, isSet := c.Get("retention.ms")
	if !strings.Contains(policy, "compact") && (!isSet || retention == "-1") {
		return nil
	}
	return fmt.Errorf("the topic %s has cleanup.policy=%s and retention.ms=%s, so it can lose receipts, and records could "+
		"be sent twice: set cleanup.policy=delete and retention.ms=-1", c.Resource.Name, policy, retention)
}

// writeReceipts adds at least one receipt to a transaction, and returns the last.
func (k brokers) writeReceipts(ctx context.Context, tx *txn.Tx, rows []sending.ID) (receipt, error) {
	for {
		n, id := min(len(rows), receiptRows), 1+rand.Int64N(1<<62)
		r := producer.Record{Topic: k.topic, Key: binary.BigEndian.AppendUint64(nil, uint64(id)),
			Value: packIDs([]byte{receiptVersion}, rows[:n])}.To(0)
		rows = rows[n:]
		if len(rows) > 0 {
			if err := tx.Submit(ctx, r, nil); err != nil {
				return receipt{}, err
			}
			continue
		}
		ack, err := tx.Send(ctx, r)
		if err == nil && ack.Offset < 0 {
			err = errors.New("the broker has not reported the offset of a receipt")
		}
		return receipt{offset: ack.Offset, id: id}, err
	}
}

func (k brokers) firstOffset(ctx context.Context) (int64, error) {
	found, err := admin.New(k.cl).ListOffsets(ctx, admin.Earliest, admin.TopicPartition{Topic: k.topic})
	if err != nil {
		return 0, err
	}
	return found[0].Offset, nil
}

func (k brokers) receipts(ctx context.Context, from int64, each func(receipt) bool) error {
	return k.readReceipts(ctx, consumer.AtOffset(from), each)
}

func (k brokers) receiptsSince(ctx context.Context, from time.Time, each func(receipt) bool) error {
	return k.readReceipts(ctx, consumer.At(from), each)
}

func (k brokers) readReceipts(ctx context.Context, from consumer.Where, each func(receipt) bool) error {
	c, err := consumer.New(k.cl, consumer.AssignAt(k.topic, 0, from), consumer.Isolation(consumer.ReadCommitted),
		consumer.MaxWait(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer c.Close()
	for record, err := range c.Records(ctx) {
		if err != nil {
			return err
		}
		r, err := receiptOf(record)
		if err != nil || !each(r) {
			return err
		}
	}
	return context.Cause(ctx)
}

// receiptOf skips nothing that it does not know, because that may name rows.
func receiptOf(record consumer.Record) (receipt, error) {
	const idSize = len(sending.ID{})
	if len(record.Key) != 8 || len(record.Value)%idSize != 1 || record.Value[0] != receiptVersion {
		return receipt{}, fmt.Errorf("offset %d of the topic %s is no receipt that this release knows: "+
			"run the release that wrote it, or delete the topic's records up to there", record.Offset, record.Topic)
	}
	r := receipt{offset: record.Offset, id: int64(binary.BigEndian.Uint64(record.Key))}
	for id := range slices.Chunk(record.Value[1:], idSize) {
		r.rows = append(r.rows, idOf(id))
	}
	return r, nil
}
