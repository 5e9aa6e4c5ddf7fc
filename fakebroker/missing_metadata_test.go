package fakebroker_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// pathsBelow returns the paths of all files and directories below dir.
func pathsBelow(t *testing.T, dir string) (all []string) {
	require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		all = append(all, path)
		return err
	}))
	return all
}

// writeHundredOrders writes 100 records to the topic orders, with different keys.
func writeHundredOrders(t *testing.T, k *fakebroker.Cluster) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range 100 {
		require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Key: fmt.Append(nil, i)}, nil))
	}
	require.NoError(t, p.Flush(t.Context()))
}

func TestABrokerDoesNotStartWithoutTheMetadataOfItsPartitions(t *testing.T) {
	for _, c := range []struct{ name, dirs, says string }{
		{"swapped", "d2,d1", "first among the data directories"},
		{"a new first disk", "d0,d1,d2", "first among the data directories"},
		{"the first disk is left out", "d2", "has no metadata log"},
		{"the first disk is not mounted", "d0,d2", "has no metadata log"},
	} {
		for _, brokers := range []int{1, 3} {
			t.Run(fmt.Sprint(c.name, "/", brokers), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					root := t.TempDir()
					on := func(dirs string) fakebroker.Option {
						return func(s *fakebroker.Settings) {
							fakebroker.Brokers(brokers)(s)
							fakebroker.Config("log.dirs", strings.ReplaceAll(dirs, "d", filepath.Join(root, "d")))(s)
						}
					}
					k := fakebroker.Start(t, on("d1,d2"), fakebroker.Topic("orders", 4))
					writeHundredOrders(t, k)
					require.NoError(t, k.Close())
					before := pathsBelow(t, root)

					wrong, err := fakebroker.New(on(c.dirs))
					if err == nil {
						require.NoError(t, wrong.Close())
					}
					require.ErrorContains(t, err, c.says)
					require.Equal(t, before, pathsBelow(t, root), "the refused start has written")

					records, err := fakebroker.Start(t, on("d1,d2")).TopicRecords(t.Context(), "orders", 100)
					require.NoError(t, err)
					require.Len(t, records, 100)
				})
			})
		}
	}
}

// Operators of Apache Kafka remove this file to change the voters.
func TestABrokerStartsWithoutItsQuorumState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		k := fakebroker.Start(t, fakebroker.Dir(dir), fakebroker.Topic("orders", 1))
		require.Zero(t, produce(connect(t, k), "orders", 0, batch(t, "book")).ErrorCode)
		require.NoError(t, k.Close())
		require.NoError(t, os.Remove(filepath.Join(dir, "__cluster_metadata-0", "quorum-state")))
		k = fakebroker.Start(t, fakebroker.Dir(dir))
		require.EqualValues(t, 1, produce(connect(t, k), "orders", 0, batch(t, "pen")).BaseOffset)
	})
}
