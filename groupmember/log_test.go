package groupmember_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// What a member gets is a line of level Info. That the group has dropped or fenced it is a warning, once.
func TestTheLogTellsOfTheMembership(t *testing.T) {
	bubble(t, func(t *testing.T, _ *client.Client, s *scripted, peer *wiretest.Peer) {
		var log wiretest.Log
		cl, err := client.New(client.Cluster(peer), client.Logger(log.Logger(slog.LevelInfo)))
		require.NoError(t, err)
		lines := func() (out []string) {
			synctest.Wait()
			for line := range strings.Lines(log.String()) {
				_, line, _ = strings.Cut(line, " level=")
				out = append(out, strings.TrimSpace(line))
			}
			log.Reset()
			return out
		}
		_, err = groupmember.Join(t.Context(), cl, groupmember.Group("g"), groupmember.Topics("a"))
		require.NoError(t, err)
		require.Equal(t, []string{`INFO msg="kafka group member: new assignment" group=g generation=1 gained=a-0,1 partitions=2`}, lines())
		s.set(func() { s.code = errcode.UnknownMemberId })
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{
			`WARN msg="kafka group member: partitions lost" group=g partitions=a-0,1 cause="partition lost"`,
			`INFO msg="kafka group member: new assignment" group=g generation=2 gained=a-0,1 partitions=2`}, lines())
		s.set(func() { s.code = errcode.FencedInstanceId })
		time.Sleep(10 * time.Second)
		got := lines()
		require.Len(t, got, 1)
		require.Contains(t, got[0], `WARN msg="kafka group member: membership ended" group=g lost=a-0,1 error=`)
		require.NoError(t, cl.Close())
		require.Empty(t, lines())
	})
}

// After a long outage, a member of a streams group joins anew. The restarted coordinator still has its old session.
func TestAStreamsMemberWarnsOnceThatItsInstanceIDIsTaken(t *testing.T) {
	withApplication(t, func(t *testing.T, a *application) {
		var log wiretest.Log
		cl, err := client.New(client.Cluster(a.k), client.Logger(log.Logger(slog.LevelWarn)))
		require.NoError(t, err)
		defer cl.Close()
		_, err = groupmember.JoinStreams(t.Context(), cl, groupmember.Streams{Topology: counting},
			groupmember.Group("app"), groupmember.InstanceID("one"))
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.NoError(t, a.k.Kill(t.Context()))
		time.Sleep(time.Minute)
		require.NoError(t, a.k.Restart(t.Context()))
		time.Sleep(5 * time.Minute)
		require.Len(t, log.Lines("WARN", "work waits", "another member with this group.instance.id"), 1, log.String())
	})
}
