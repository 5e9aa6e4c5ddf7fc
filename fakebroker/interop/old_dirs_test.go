package interop

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// TestOldBrokersFolders starts ottla on folders of older versions of Apache Kafka, whose metadata is of an older level, and then the
// older version again.
func TestOldBrokersFolders(t *testing.T) {
	if oldKafkas == "" {
		t.Skip("only by name: .ci/run old")
	}
	for _, one := range strings.Fields(oldKafkas) {
		version, libs, _ := strings.Cut(one, "=")
		if !since(version, "3.3") { // with ZooKeeper
			continue
		}
		t.Run(version, func(t *testing.T) {
			old := startOldKafka(t, version, libs)
			want := 0
			turn := func(who string, p *process) {
				cl, err := client.New(client.Seeds(p.addr))
				require.NoError(t, err)
				defer func() { require.NoError(t, ended(p), "%s: %s", who, p.log) }()
				defer cl.Close()
				a := admin.New(cl)
				tp := admin.TopicPartition{Topic: "old"}
				if want == 0 {
					_, err := a.CreateTopics(t.Context(), admin.NewTopic{Name: "old", Partitions: 1, Replicas: 1, Configs: map[string]string{"retention.ms": "-1"}})
					require.NoError(t, err)
					require.NoError(t, a.AwaitTopic(t.Context(), "old"))
				} else {
					offsets, err := a.ListGroupOffsets(t.Context(), "old", tp)
					require.NoError(t, err)
					require.EqualValues(t, want, offsets[0].Offset, who)
				}
				_, err = a.CreateTopics(t.Context(), admin.NewTopic{Name: "by-" + who, Partitions: 2, Replicas: 1})
				require.NoError(t, err)
				s, err := txn.New(t.Context(), cl, "old")
				require.NoError(t, err)
				for _, codec := range codecs {
					w, err := producer.New(cl, producer.Compression(producer.Codec(codec.String())))
					require.NoError(t, err)
					_, err = w.Send(t.Context(), producer.Record{Topic: "old", Value: fmt.Append(nil, want)})
					require.NoError(t, err)
					require.NoError(t, w.Shutdown(t.Context()))
					want++
				}
				require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
					_, err := tx.Send(ctx, producer.Record{Topic: "by-" + who, Value: []byte("paid")})
					return err
				}))
				require.NoError(t, s.Close())
				all := readAll(t, cl, "old", 1)
				require.Len(t, all, want, who)
				for i, r := range all {
					require.Equal(t, fmt.Sprint(i), string(r.Value), who)
				}
				_, err = a.AlterGroupOffsets(t.Context(), "old", map[admin.TopicPartition]admin.NewOffset{tp: {Offset: int64(want)}})
				require.NoError(t, err)
			}
			turn("kafka", old)
			ottla := startOttla(t, "--data", old.data, "--port", old.addr[strings.LastIndex(old.addr, ":")+1:])
			turn("ottla", ottla)
			require.NotContains(t, ottla.log.String(), "level=")
			again, err := launch(exec.Command(old.cmd.Args[0], old.cmd.Args[1:]...))
			require.NoError(t, err)
			t.Cleanup(again.kill)
			again.addr = old.addr
			require.NoError(t, again.awaitBroker("", old.addr))
			turn("kafka-again", again)
		})
	}
}
