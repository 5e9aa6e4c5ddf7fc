// Package restart tests a broker on the real disk, in a process that is killed. It is the sample for each system.
package restart

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/producer"
)

const dirEnv = "OTTLA_TEST_DIR"

// TestMain is the broker when a test starts a process. That ends with its stdin.
func TestMain(m *testing.M) {
	dir := os.Getenv(dirEnv)
	if dir == "" {
		os.Exit(m.Run())
	}
	k, err := fakebroker.New(fakebroker.Dir(dir), fakebroker.Listen("127.0.0.1:0"))
	if err != nil {
		panic(err)
	}
	fmt.Println(k.Addrs()[0])
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func TestAKilledBrokerKeepsItsRecords(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	self, err := os.Executable()
	require.NoError(t, err)
	for round := range int64(3) {
		cmd := exec.CommandContext(ctx, self)
		cmd.Env, cmd.Stderr = append(os.Environ(), dirEnv+"="+dir), os.Stderr
		_, err := cmd.StdinPipe()
		require.NoError(t, err)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		addr, err := bufio.NewReader(out).ReadString('\n')
		require.NoError(t, err)
		_, err = fakebroker.New(fakebroker.Dir(dir))
		require.ErrorIs(t, err, vfs.ErrLocked)

		cl, err := client.New(client.Seeds(strings.TrimSpace(addr)))
		require.NoError(t, err)
		p, err := producer.New(cl)
		require.NoError(t, err)
		adm, scratch := admin.New(cl), fmt.Sprint("scratch", round)
		for topic, offset := range map[string]int64{"orders": round, scratch: 0} {
			if offset == 0 {
				_, err = adm.CreateTopics(ctx, admin.NewTopic{Name: topic, Partitions: 1})
				require.NoError(t, err)
			}
			ack, err := p.Send(ctx, producer.Record{Topic: topic, Value: []byte("book")})
			require.NoError(t, err)
			require.Equal(t, offset, ack.Offset, topic)
		}
		_, err = adm.DeleteTopics(ctx, scratch) // renames a directory with open files
		require.NoError(t, err)
		require.NoError(t, cl.Close())
		require.NoError(t, cmd.Process.Kill())
		require.Error(t, cmd.Wait())
	}
	k := fakebroker.Start(t, fakebroker.Dir(dir))
	records, err := k.Records("orders", 0, 0)
	require.NoError(t, err)
	require.Len(t, records, 3)
}
