// This test wrote the sample in this directory. Commit 3a6d761 has an older API, so it needs a writer of its own.
//
// To run it, check out 3a6d761 and make a directory there. Copy this file into it, with released_fill_test.go and
// released_contents_test.go of fakebroker/cmd/ottla. Take those two from the commit that added this file.
// Then run go test there. It writes the sample beside the three files.
package main

import (
	"context"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/compress"
)

var sampleCodecs = []compress.Codec{compress.None, compress.Gzip, compress.Snappy, compress.Lz4, compress.Zstd}

func closeLater(t *testing.T, c interface{ Close(context.Context) error }) {
	t.Cleanup(func() { _ = c.Close(t.Context()) }) // the broker is gone, and the context has ended
}

func TestWriteFirstDataDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		k := fakebroker.Start(t, sampleSettings(fakebroker.Dir(dir))...)
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		closeLater(t, cl)
		fillSample(t, cl, 1)
		var c sampleContents
		c.addData(t, k, cl)
		require.NoError(t, k.Stop(t.Context()))
		packDirectory(t, "brokers-1.directory.tar.gz", dir)
		require.NoError(t, os.WriteFile("brokers-1.txt", c.text(), 0o644))
	})
}
