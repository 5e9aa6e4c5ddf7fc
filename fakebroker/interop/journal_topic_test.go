package interop

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// committedRecords returns what franz-go reads of a topic, up to a record without a key that it adds to each partition.
func committedRecords(t *testing.T, addr, topic string) (all []*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer cl.Close()
	topics, err := kadm.NewClient(cl).ListTopics(ctx, topic)
	require.NoError(t, err)
	require.NotEmpty(t, topics[topic].Partitions, "%v", topics[topic].Err)

	ends := map[int32]int64{}
	for p := range topics[topic].Partitions {
		end, err := cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p}).First()
		require.NoError(t, err)
		ends[p] = end.Offset
	}
	for len(ends) > 0 {
		fetches := cl.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		for _, r := range fetches.Records() {
			if r.Key != nil {
				all = append(all, r)
			} else if r.Offset == ends[r.Partition] {
				delete(ends, r.Partition)
			}
		}
	}
	return all
}

// compareAccounts requires that the topics have each version of each account once, and in order.
func compareAccounts(t *testing.T, db *sql.DB, addr string, topics ...string) {
	t.Helper()
	want, total := map[string]int{}, 0
	rows, err := db.Query(`SELECT key, version FROM accounts`)
	require.NoError(t, err)
	defer rows.Close()
	for rows.Next() {
		var key string
		var version int
		require.NoError(t, rows.Scan(&key, &version))
		want[key] = version
		total += version
	}
	require.NoError(t, rows.Err())
	require.NotZero(t, total)

	got, read, differences := map[string]int{}, 0, 0
	for _, topic := range topics {
		for _, r := range committedRecords(t, addr, topic) {
			read++
			if got[string(r.Key)]++; string(r.Value) != fmt.Sprint(got[string(r.Key)]) {
				if differences++; differences < 10 {
					t.Errorf("%s: change %d is %s in the topic (partition %d, offset %d)", r.Key, got[string(r.Key)], r.Value, r.Partition, r.Offset)
				}
			}
		}
	}
	t.Logf("database %d · topic %d · differences %d", total, read, differences)
	require.Equal(t, want, got)
}

func awaitEmptyOutbox(t *testing.T, db *sql.DB) {
	t.Helper()
	eventually(t, "the outbox is empty", func() bool { return count(t, db, `SELECT count(*) FROM ottla_outbox`) == 0 })
}

func execSQL(t *testing.T, db *sql.DB, statements string) {
	t.Helper()
	_, err := db.Exec(statements)
	require.NoError(t, err)
}

// grantsOfTheManual returns the statements that give the role shop its rights.
func grantsOfTheManual(t *testing.T) string {
	page, err := os.ReadFile(root + "/client/docs/outbox.md")
	require.NoError(t, err)
	grants := regexp.MustCompile(`(?m)^GRANT .* TO shop;$`).FindAllString(string(page), -1)
	require.NotEmpty(t, grants)
	return strings.Join(grants, "\n")
}
