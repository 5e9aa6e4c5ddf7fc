package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// sampleSettings keep the samples small. Brokers do not store them.
func sampleSettings(more ...fakebroker.Option) []fakebroker.Option {
	return append(more,
		fakebroker.Config("offsets.topic.num.partitions", "1"),
		fakebroker.Config("transaction.state.log.num.partitions", "1"))
}

// fillSample writes what the first data directory could hold: topics, configs, records, offsets and transactions.
func fillSample(t *testing.T, cl *client.Client, replicas int) {
	ctx, a := t.Context(), admin.New(cl)
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	topic := func(name string, configs map[string]string) admin.NewTopic {
		return admin.NewTopic{Name: name, Partitions: 1, Replicas: replicas, Configs: configs}
	}
	ok(a.CreateTopics(ctx, topic("orders", map[string]string{"retention.ms": "-1", "max.message.bytes": "500000"}),
		topic("invoices", map[string]string{"cleanup.policy": "compact"}), topic("deleted", nil)))
	ok(a.CreatePartitions(ctx, admin.MorePartitions{Topic: "orders", Total: 2}))
	ok(a.DeleteTopics(ctx, "deleted"))
	ok(a.AlterConfigs(ctx,
		admin.ConfigChange{Resource: admin.TopicConfigs("orders"), Name: "max.message.bytes", Value: "600000"},
		admin.ConfigChange{Resource: admin.AllBrokersConfigs(), Name: "log.retention.ms", Value: "999999999"},
		admin.ConfigChange{Resource: admin.BrokerConfigs(1), Name: "message.max.bytes", Value: "700000"}))
	time.Sleep(time.Second) // until all brokers know the topics

	for i, codec := range sampleCodecs {
		p, err := producer.New(cl, producer.Compression(codec))
		require.NoError(t, err)
		closeLater(t, p)
		ok(p.Send(ctx, producer.Record{Topic: "orders", Key: fmt.Append(nil, "key-", i),
			Value:   bytes.Repeat([]byte("book "), 8),
			Headers: []producer.Header{{Key: "trace", Value: []byte{0, 255}}, {Key: "null"}}}.To(0)))
		ok(p.Send(ctx, producer.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)}.To(1)))
	}
	ok(a.DeleteRecords(ctx, map[admin.TopicPartition]int64{{Topic: "orders", Partition: 1}: 2}))
	ok(a.AlterGroupOffsets(ctx, "shipping", map[admin.TopicPartition]admin.NewOffset{
		{Topic: "orders"}:               {Offset: 3, LeaderEpoch: new(int32(0)), Metadata: "note"},
		{Topic: "orders", Partition: 1}: {Offset: 4}}))

	leaveOpen := func(*txn.Tx, context.Context) error { return nil }
	for i, c := range []struct {
		id  string
		end func(*txn.Tx, context.Context) error
	}{{"committed", (*txn.Tx).Commit}, {"aborted", (*txn.Tx).Abort}, {"open", leaveOpen}} {
		s, err := txn.New(ctx, cl, c.id, txn.TransactionTimeout(10*time.Minute))
		require.NoError(t, err)
		closeLater(t, s)
		tx, err := s.Begin(ctx)
		require.NoError(t, err)
		ok(tx.Send(ctx, producer.Record{Topic: "invoices", Key: []byte(c.id), Value: []byte("invoice")}))
		require.NoError(t, tx.SendOffsets(ctx, "billing", groupmember.Generation{},
			map[groupmember.TopicPartition]groupmember.Offset{{Topic: "orders"}: {At: int64(i + 1), Metadata: c.id}}))
		require.NoError(t, c.end(tx, ctx))
	}
	time.Sleep(time.Second) // until the markers are written
}

// packDirectory archives a data directory. Git would drop its empty directories.
func packDirectory(t *testing.T, file, dir string) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	archive := tar.NewWriter(z)
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		require.NoError(t, err)
		if d.IsDir() {
			return archive.WriteHeader(&tar.Header{Name: name + "/", Typeflag: tar.TypeDir, Mode: 0o755})
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.NoError(t, archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(content)), Mode: 0o644}))
		_, err = archive.Write(content)
		return err
	}))
	require.NoError(t, archive.Close())
	require.NoError(t, z.Close())
	require.NoError(t, os.WriteFile(file, packed.Bytes(), 0o644))
}
