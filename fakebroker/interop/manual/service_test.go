//go:build unix

package manual

import (
	"context"
	"encoding/binary"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// service writes numbers to a topic in transactions, with a schema, and aborts every third. Its group billing reads them.
type service struct {
	mu          sync.Mutex
	committed   []string
	handled     []string
	assignments int
}

const serviceKey = "service"

func (s *service) consume(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("purchases"),
		consumer.OnAssigned(func(context.Context, []consumer.TopicPartition) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.assignments++
		}))
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if string(r.Key) == serviceKey {
			s.handled = append(s.handled, string(r.Value))
		}
		return nil
	})
}

// write makes three transactions. The values have the first schema of the registry, an Avro long.
func (s *service) write(t *testing.T, session *txn.Session) {
	for i := range 3 {
		value := binary.AppendVarint([]byte{0, 0, 0, 0, 1}, int64(1000*(i/2)+len(s.committed)))
		tx, err := session.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Send(t.Context(), producer.Record{Topic: "purchases", Key: []byte(serviceKey), Value: value})
		require.NoError(t, err)
		if i == 2 {
			require.NoError(t, tx.Abort(t.Context()))
			return
		}
		require.NoError(t, tx.Commit(t.Context()))
		s.committed = append(s.committed, string(value))
	}
}

func (s *service) awaitHandled(t *testing.T) {
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		s.mu.Lock()
		defer s.mu.Unlock()
		assert.Equal(t, s.committed, s.handled)
	}, time.Minute, 10*time.Millisecond)
}

// A reader may paste a recipe with the names of a running service.
func TestRecipesDoNoHarmToALiveService(t *testing.T) {
	broker, registry := startDev(t)
	dir := t.TempDir()
	shell := func(line string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", line)
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + dir, "OTTLA_BOOTSTRAP=" + broker,
			"SCHEMA_REGISTRY_URL=http://" + registry}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	lines := slices.Collect(strings.Lines(script(readPage(t, "fakebroker/docs/cli.md"))))
	out, err := shell(lines[0] + `echo '"long"' | ottla registry register - -s purchases-value --type avro`)
	require.NoError(t, err, out)

	cl, err := client.New(client.Seeds(broker), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	defer cl.Close()
	session, err := txn.New(t.Context(), cl, "till")
	require.NoError(t, err)
	defer session.Close()
	var s service
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	running.Go(func() { s.consume(ctx, cl) }) // a failure leaves records unhandled
	s.write(t, session)
	s.awaitHandled(t)
	require.Eventually(t, func() bool {
		_, err := shell("ottla groups offsets billing")
		return err == nil
	}, time.Minute, 200*time.Millisecond, "the service has committed")

	for _, line := range lines[1:] {
		s.write(t, session)
		// Only one recipe is about joining a group. All others get the name of the service's.
		if !strings.Contains(line, "consume purchases -e -g demo") {
			line = strings.ReplaceAll(line, "demo", "billing")
		}
		out, err := shell(line)
		if strings.Contains(line, "reset-offsets") || strings.Contains(line, "delete-offsets") {
			require.Error(t, err, "the group is running: %s", line)
			continue
		}
		if strings.Contains(line, "produce purchases -k :") {
			require.Error(t, err, "the service could not decode plain text: %s", line)
			require.Contains(t, out, "no schema of the subject purchases-value")
			continue
		}
		require.NoError(t, err, "%s%s", line, out)

		if strings.HasPrefix(line, "ottla copy") {
			copied, err := shell("ottla consume purchases-copy -e --decode=value --filter key:service")
			require.NoError(t, err, copied)
			require.Regexp(t, `^(\d{1,3}\n)+$`, copied, "the aborted numbers are from 1000 on")
		}
	}
	s.awaitHandled(t)
	require.Equal(t, 1, s.assignments, "no recipe has caused a rebalance")
}
