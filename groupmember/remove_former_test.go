package groupmember_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// pods is a group whose members remove former members.
type pods struct {
	*testing.T
	k        *fakebroker.Cluster
	log      wiretest.Log
	protocol groupmember.GroupProtocol
}

func inPods(t *testing.T, f func(*pods), opts ...fakebroker.Option) {
	for _, protocol := range []groupmember.GroupProtocol{groupmember.ProtocolClassic, groupmember.ProtocolConsumer} {
		t.Run(string(protocol), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, append(opts, fewOffsetPartitions, fakebroker.Topic("orders", 4))...)
				f(&pods{T: t, k: k, protocol: protocol})
			})
		})
	}
}

func (p *pods) client(id string) *client.Client {
	cl, err := client.New(client.Cluster(p.k), client.ClientID(id), client.Logger(p.log.Logger(slog.LevelInfo)))
	require.NoError(p, err)
	p.Cleanup(func() { require.NoError(p, cl.Close()) })
	return cl
}

func (p *pods) start(cl *client.Client, opts ...groupmember.Option) *groupmember.Member {
	m, err := groupmember.Start(cl, append([]groupmember.Option{groupmember.Group("g"), groupmember.Topics("orders"),
		groupmember.Protocol(p.protocol), groupmember.RemoveFormerMembers()}, opts...)...)
	require.NoError(p, err)
	return m
}

func (p *pods) join(cl *client.Client, opts ...groupmember.Option) *groupmember.Member {
	m := p.start(cl, opts...)
	require.NoError(p, m.Await(p.Context()))
	return m
}

// takeOver starts a process, and returns the time until it has all partitions.
func (p *pods) takeOver(id string, opts ...groupmember.Option) time.Duration {
	began, m := time.Now(), p.start(p.client(id), opts...)
	for len(m.Assignment()) < 4 {
		require.Less(p, time.Since(began), 2*time.Minute, "%s", &p.log)
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(began)
}

func (p *pods) removals() int {
	synctest.Wait()
	return len(p.log.Lines("removed the members"))
}

func without(c *groupmember.Config) { c.RemoveFormerMembers = false }

func TestARestartRemovesTheFormerMembers(t *testing.T) {
	inPods(t, func(p *pods) {
		cl := p.client("pod")
		first, second := p.join(cl), p.join(cl)
		first.Abandon()
		second.Abandon()
		require.LessOrEqual(p, p.takeOver("pod"), 2*time.Second)
		require.Equal(p, 1, p.removals())
	})
}

func TestAFormerMemberOfTheOtherProtocolIsRemoved(t *testing.T) {
	inPods(t, func(p *pods) {
		other := groupmember.ProtocolClassic
		if p.protocol == other {
			other = groupmember.ProtocolConsumer
		}
		p.join(p.client("pod"), groupmember.Protocol(other)).Abandon()
		require.LessOrEqual(p, p.takeOver("pod"), 5*time.Second)
	})
}

func TestOnlyTheOwnClientIDIsRemovedAndOnlyOnRequest(t *testing.T) {
	for id, opt := range map[string]groupmember.Option{"another pod": nil, "pod": without} {
		inPods(t, func(p *pods) {
			p.join(p.client("pod")).Abandon()
			require.Greater(p, p.takeOver(id, opt), 40*time.Second)
		})
	}
}

func TestNoMemberOfTheOwnProcessIsRemoved(t *testing.T) {
	inPods(t, func(p *pods) {
		cl := p.client("pod")
		members := []*groupmember.Member{p.join(cl, without), p.join(p.client("pod"), without, groupmember.InstanceID("a"))}
		for _, of := range []*client.Client{cl, cl, p.client("pod"), p.client("pod")} {
			members = append(members, p.start(of))
		}
		time.Sleep(time.Minute)
		require.Zero(p, p.k.Requests(wire.KeyLeaveGroup))
		for _, m := range members {
			require.Equal(p, groupmember.StateStable, m.State())
		}
	})
}

func TestAStaticMemberThatHasClosedIsNotRemoved(t *testing.T) {
	inPods(t, func(p *pods) {
		cl := p.client("pod")
		a, b := p.join(cl, groupmember.InstanceID("a")), p.join(cl, groupmember.InstanceID("b"))
		time.Sleep(10 * time.Second)
		had, generation := a.Assignment(), a.Generation().ID
		require.NoError(p, a.Close())
		require.NoError(p, b.Close())

		a = p.join(p.client("pod"), groupmember.InstanceID("a"))
		time.Sleep(10 * time.Second)
		require.Zero(p, p.k.Requests(wire.KeyLeaveGroup))
		require.Equal(p, had, a.Assignment())
		require.Equal(p, generation, a.Generation().ID)
	})
}

func TestAClientRemovesARunningProcessOnlyOnce(t *testing.T) {
	inPods(t, func(p *pods) {
		older, newer := p.client("shared"), p.client("shared")
		seam.OwnProcess(newer)
		victim := p.join(older)
		for range 3 {
			m := p.join(newer)
			time.Sleep(10 * time.Second)
			require.Len(p, victim.Assignment(), 2)
			require.NoError(p, m.Close())
		}
		require.Equal(p, 1, p.removals())
	})
}

func TestMembersOnSeveralHostsAreNotRemoved(t *testing.T) {
	inPods(t, func(p *pods) {
		p.k.Inject(fault.On(wire.KeyConsumerGroupDescribe).Respond(func(fault.Point) message.Response {
			return &message.ConsumerGroupDescribeResponse{Groups: []message.ConsumerGroupDescribeResponseDescribedGroup{{
				GroupId: "g", Members: []message.ConsumerGroupDescribeResponseMember{
					{MemberId: "a", ClientId: "shared", ClientHost: "/10.0.0.1"},
					{MemberId: "b", ClientId: "shared", ClientHost: "/10.0.0.2"},
					{MemberId: "c", ClientId: "other", ClientHost: "/10.0.0.3"},
				}}}}
		}))
		p.takeOver("shared")
		require.Zero(p, p.k.Requests(wire.KeyLeaveGroup))
		require.Len(p, p.log.Lines("level=WARN", "several hosts", `hosts="[/10.0.0.1 /10.0.0.2]"`), 1)
	})
}

func TestAFailedRemovalWarnsAndJoins(t *testing.T) {
	describe := fault.On(wire.KeyConsumerGroupDescribe)
	for name, rule := range map[string]fault.Rule{
		"describing is refused": describe.Error(errcode.GroupAuthorizationFailed),
		"describing hangs":      describe.Hang(),
		"the group loads":       describe.Error(errcode.CoordinatorLoadInProgress),
		"removing is refused":   fault.On(wire.KeyLeaveGroup).Times(1).Error(errcode.GroupAuthorizationFailed),
	} {
		t.Run(name, func(t *testing.T) {
			inPods(t, func(p *pods) {
				p.join(p.client("pod")).Abandon()
				p.k.Inject(rule)
				require.InDelta(p, 46, p.takeOver("pod").Seconds(), 3)
				require.Len(p, p.log.Lines("level=WARN", "cannot remove former members"), 1)
			})
		})
	}
}

func TestARemovalThatHangsWarnsAndIsTriedAgain(t *testing.T) {
	inPods(t, func(p *pods) {
		p.join(p.client("pod")).Abandon()
		p.k.Inject(fault.On(wire.KeyLeaveGroup).Times(1).Hang())
		require.LessOrEqual(p, p.takeOver("pod"), 12*time.Second)
		require.Len(p, p.log.Lines("level=WARN", "cannot remove former members"), 1)
	})
}

func TestARemovalOutlastsAFailoverOfTheCoordinator(t *testing.T) {
	inPods(t, func(p *pods) {
		cl := p.client("pod")
		m := p.join(cl)
		coordinator := m.Coordinator()
		m.Abandon()
		require.NoError(p, p.k.Kill(p.Context(), coordinator))
		require.LessOrEqual(p, p.takeOver("pod"), 25*time.Second)
	}, fakebroker.Brokers(3))
}

func TestASlowRemovalDelaysTheJoinByFiveSeconds(t *testing.T) {
	inPods(t, func(p *pods) {
		p.k.Inject(fault.On(wire.KeyConsumerGroupDescribe).Hang())
		require.LessOrEqual(p, p.takeOver("pod"), 5200*time.Millisecond)
	})
}

func TestARemovalOutlastsABriefFailure(t *testing.T) {
	inPods(t, func(p *pods) {
		p.join(p.client("pod")).Abandon()
		p.k.Inject(fault.On(wire.KeyConsumerGroupDescribe).Times(2).Error(errcode.NotCoordinator))
		p.k.Inject(fault.On(wire.KeyLeaveGroup).Times(1).LoseResponse())
		require.LessOrEqual(p, p.takeOver("pod"), 3*time.Second)
		require.Empty(p, p.log.Lines("level=WARN", "former"))
	})
}

func TestCloseDoesNotWaitForARemoval(t *testing.T) {
	inPods(t, func(p *pods) {
		p.join(p.client("pod")).Abandon()
		p.k.Inject(fault.On(wire.KeyConsumerGroupDescribe).Times(1).Hang())
		cl := p.client("pod")
		m := p.start(cl)
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		require.NoError(p, m.Shutdown(ctx))
		require.Empty(p, p.log.Lines("level=WARN", "former"))

		p.join(cl)
		require.Equal(p, 1, p.removals(), "the next member of the client makes up for it")
	})
}

func TestAnOldBrokerCannotRemoveFormerMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fewOffsetPartitions, fakebroker.Topic("orders", 4))
		p := &pods{T: t, k: k, protocol: groupmember.ProtocolAuto}
		cl, err := client.New(client.Cluster(k), client.ClientID("pod"), client.Logger(p.log.Logger(slog.LevelWarn)),
			client.MaxVersion(wire.KeyConsumerGroupHeartbeat, 0), client.MaxVersion(wire.KeyDescribeGroups, 3))
		require.NoError(t, err)
		defer cl.Close()
		p.join(cl)
		require.Len(t, p.log.Lines("cannot remove former members"), 1)
	})
}

func TestRemoveFormerMembersIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pods{T: t, k: fakebroker.Start(t)}
		opts := []groupmember.Option{groupmember.Group("g"), groupmember.Topics("orders"), groupmember.RemoveFormerMembers()}
		for _, id := range []string{"", client.DefaultConfig().ClientID} {
			_, err := groupmember.Start(p.client(id), opts...)
			require.ErrorContains(t, err, "set client.ClientID")
		}
		_, err := groupmember.StartShare(p.client("pod"), opts...)
		require.ErrorContains(t, err, "RemoveFormerMembers")
	})
}
