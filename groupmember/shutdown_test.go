package groupmember_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
)

// closings are the ways in which a program ends a member. None has a context of its own: those of the program have ended.
var closings = map[string]func(*client.Client, *groupmember.Member) error{
	"member, then client": func(cl *client.Client, m *groupmember.Member) error { return errors.Join(m.Close(), cl.Close()) },
	"client, then member": func(cl *client.Client, m *groupmember.Member) error { return errors.Join(cl.Close(), m.Close()) },
	"client alone":        func(cl *client.Client, _ *groupmember.Member) error { return cl.Close() },
	"twice":               func(_ *client.Client, m *groupmember.Member) error { return errors.Join(m.Close(), m.Close()) },
	"from two goroutines": func(cl *client.Client, m *groupmember.Member) error {
		errs := make([]error, 2)
		var both sync.WaitGroup
		both.Go(func() { errs[0] = m.Close() })
		both.Go(func() { errs[1] = cl.Close() })
		both.Wait()
		return errors.Join(errs...)
	},
}

// Each way to close leaves the group, so that the next member has the partitions at once and not after the session timeout.
func TestCloseLeavesTheGroup(t *testing.T) {
	for name, closing := range closings {
		for _, way := range ways {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					fakebroker.CheckLeaks(t)
					k := fakebroker.Start(t, fakebroker.Topic("orders", 4), fewOffsetPartitions)
					join := func() (*client.Client, *groupmember.Member) {
						cl, err := client.New(client.Cluster(k))
						require.NoError(t, err)
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						defer cancel()
						m, err := groupmember.Join(ctx, cl, append([]groupmember.Option{groupmember.Group("g"), groupmember.Topics("orders")}, way...)...)
						require.NoError(t, err)
						return cl, m
					}
					cl, first := join()
					require.Len(t, first.Assignment(), 4)
					require.NoError(t, closing(cl, first))
					require.Equal(t, groupmember.State("Ended"), first.State())
					other, second := join()
					require.Len(t, second.Assignment(), 4)
					require.NoError(t, other.Close())
					require.NoError(t, cl.Close())
				})
			})
		}
	}
}

// A member that has reached no broker yet has nothing to leave.
func TestCloseBeforeTheFirstConnection(t *testing.T) {
	for name, closing := range closings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl, err := client.New(client.Seeds("nowhere:9092"), client.Logger(nil),
					client.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) { return nil, errors.New("unreachable") }))
				require.NoError(t, err)
				for _, wait := range []time.Duration{0, time.Minute} {
					m, err := groupmember.Start(cl, groupmember.Group("g"), groupmember.Topics("orders"))
					require.NoError(t, err)
					time.Sleep(wait)
					began := time.Now()
					require.NoError(t, closing(cl, m))
					require.Zero(t, time.Since(began))
				}
				require.NoError(t, cl.Close())
			})
		})
	}
}

// When no broker responds, Close still returns, and says how long the group keeps the partitions.
func TestCloseWithoutABroker(t *testing.T) {
	for name, closing := range closings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Topic("orders", 4), fewOffsetPartitions)
				cl, err := client.New(client.Cluster(k), client.CloseTimeout(2*time.Second))
				require.NoError(t, err)
				m, err := groupmember.Join(t.Context(), cl, groupmember.Group("g"), groupmember.Topics("orders"))
				require.NoError(t, err)
				k.Inject(fault.Any().Hang())
				began := time.Now()
				require.ErrorContains(t, closing(cl, m), "keeps 4 partitions for this member until session.timeout.ms (45s) has passed")
				require.LessOrEqual(t, time.Since(began), 2*time.Second)
				require.NoError(t, cl.Close())
			})
		})
	}
}
