package storage

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Apache Kafka's DumpLogSegments opens both beside a running broker.
func TestASegmentOnDiskHasIndexFilesFromItsFirstBatchOn(t *testing.T) {
	fs := realDisk(t)
	l := openTest(t, fs, DefaultLogConfig())
	appendOK(t, l, batchOf("book"))
	for _, suffix := range []string{".index", ".timeindex"} {
		_, err := fs.Stat(segmentFile(l.dir, 0, suffix))
		require.NoError(t, err)
	}
}
