package loss_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	. "github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// shop is a cluster whose topics have 1,200 records from two days ago, and four from an hour ago.
type shop struct {
	*testing.T
	k   *fakebroker.Cluster
	adm *admin.Admin
}

func inShop(t *testing.T, test func(shop), opts ...fakebroker.Option) {
	topic := func(name, key, value string) fakebroker.Option {
		return fakebroker.TopicWith(fakebroker.TopicSpec{Name: name, Partitions: 2, Configs: map[string]string{key: value}})
	}
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, append(opts, fakebroker.Topic("orders", 2), topic("users", "cleanup.policy", "compact"),
			topic("audit", "retention.ms", "-1"))...)
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		for _, name := range []string{"orders", "users", "audit"} {
			for i := range int32(1204) {
				r := producer.Record{Topic: name, Key: []byte("k"), Timestamp: time.Now().Add(-48 * time.Hour)}
				if i >= 1200 {
					r.Timestamp = time.Now().Add(-time.Hour)
				}
				require.NoError(t, p.Submit(t.Context(), r.To(i%2), nil))
			}
		}
		require.NoError(t, p.Close())
		test(shop{t, k, admin.New(cl)})
	})
}

// changes parses KEY=VALUE and KEY=, with blanks between them.
func changes(of admin.Resource, line string) (all []admin.ConfigChange) {
	for _, word := range strings.Fields(line) {
		name, value, _ := strings.Cut(word, "=")
		c := admin.ConfigChange{Resource: of, Name: name, Value: Value(name, value)}
		if value == "" {
			c.Op = admin.DeleteConfig
		}
		all = append(all, c)
	}
	return all
}

// losses returns a line for each loss. It ends with ! if records are lost now.
func (s shop) losses(c Change) string {
	var lines []string
	for _, l := range c.Losses(s.Context(), s.adm) {
		lines = append(lines, l.Text+map[bool]string{true: "!"}[l.Records])
	}
	return strings.Join(lines, "\n")
}

func (s shop) of(r admin.Resource, line string) string {
	return s.losses(Change{Configs: changes(r, line)})
}

func (s shop) set(r admin.Resource, line string) {
	_, err := s.adm.AlterConfigs(s.Context(), changes(r, line)...)
	require.NoError(s, err)
	time.Sleep(time.Second) // for all brokers
}

func TestATopicsConfigsAreJudgedByTheirEffect(t *testing.T) {
	const later = ": deletes no record now, and later each one at that age"
	inShop(t, func(s shop) {
		for line, want := range map[string]string{
			"orders retention.ms=30":        "retention of 30 ms instead of 7 days: deletes all 1,204 records!",
			"orders retention.ms=0":         "retention of 0 s instead of 7 days: deletes all 1,204 records!",
			"orders retention.ms=6m":        "retention of 6 min instead of 7 days: deletes all 1,204 records!",
			"orders retention.ms=1d":        "retention of 24 h instead of 7 days: deletes 1,200 of 1,204 records!",
			"orders retention.ms=604000000": "retention of 604,000,000 instead of 604,800,000 ms" + later,
			"orders cleanup.policy=compact": "compaction: keeps only the newest of each key, among 1,204 records!",
			"audit retention.ms=":           "retention of 7 days instead of no limit" + later,
			"users cleanup.policy=":         "retention of 7 days instead of no limit" + later,
			"users cleanup.policy=compact,delete retention.ms=1d": "retention of 24 h instead of no limit: " +
				"deletes 1,200 of 1,204 records!",
			"users delete.retention.ms=30": "tombstones stay 30 ms instead of 24 h: a slower consumer misses deletions",
			"orders retention.bytes=1,073,741,824": "a size for each partition of 1 GiB instead of no limit: " +
				"deletes no record now, and later the oldest ones beyond that size",

			"orders max.message.bytes=10": "batches of at most 10 bytes instead of 1 MiB: larger ones are refused",
			"orders unclean.leader.election.enable=TRUE": "unclean elections: a replica that is behind may lead, " +
				"and what it lacks is lost",

			"orders retention.ms=7d": "", "orders retention.ms=8d": "", "orders retention.ms=-1": "",
			"orders retention.ms=": "", "orders retention.ms=soon": "", "orders max.message.bytes=9999999": "",
			"orders delete.retention.ms=1": "", "users retention.ms=30": "", "missing retention.ms=30": "",
			"users cleanup.policy=delete retention.ms=-1": "",
		} {
			topic, line, _ := strings.Cut(line, " ")
			if want != "" {
				want = topic + ": " + want
			}
			require.Equal(s, want, s.of(admin.TopicConfigs(topic), line), line)
		}
		require.Regexp(s, `of 1 KiB instead of no limit: deletes the oldest records, up to [\d.]+ KiB of [\d.]+ KiB!$`,
			s.of(admin.TopicConfigs("orders"), "retention.bytes=1024"))
	})
}

func TestABrokersConfigsReachTheTopicsThatInheritThem(t *testing.T) {
	inShop(t, func(s shop) {
		all, second := admin.AllBrokersConfigs(), admin.BrokerConfigs(2)
		const wipes = "orders: retention of 7 ms instead of 7 days: deletes all 1,204 records!"
		require.Equal(s, wipes, s.of(all, "log.retention.ms=7"))
		require.Equal(s, wipes, s.of(second, "log.retention.ms=7"), "each partition has a replica there")
		require.Empty(s, s.of(all, "log.retention.ms=8d log.cleanup.policy=delete message.max.bytes=9999999"))
		require.Contains(s, s.of(all, "log.cleanup.policy=compact"), "audit: compaction")

		s.set(all, "log.retention.ms=30d")
		require.Contains(s, s.of(all, "log.retention.ms="), "orders: retention of 7 days instead of 30 days")
		require.Contains(s, s.of(admin.TopicConfigs("audit"), "retention.ms="), "30 days instead of no limit")
		for id := range int32(3) {
			s.set(admin.BrokerConfigs(id+1), "log.retention.ms=90d")
		}
		require.Empty(s, s.of(all, "log.retention.ms=7"), "the value of each broker wins")
		require.Contains(s, s.of(second, "log.retention.ms="), "orders: retention of 30 days instead of 90 days")
	}, fakebroker.Brokers(3))
}

func TestPartitionsAndInternalTopics(t *testing.T) {
	inShop(t, func(s shop) {
		grow := func(topic string, total int) Change {
			return Change{Partitions: []admin.MorePartitions{{Topic: topic, Total: total}}}
		}
		require.Contains(s, s.losses(grow("orders", 60)), "orders: 60 partitions instead of 2: partitions cannot be removed")
		require.Empty(s, s.losses(grow("orders", 2))+s.losses(grow("missing", 2)))
		require.Empty(s, s.losses(Change{Writes: []string{"orders"}, Deletes: []string{"_mine"}}))
		for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state",
			"__remote_log_metadata", "_schemas"} {
			for _, c := range []Change{grow(topic, 2), {Writes: []string{topic}}, {Deletes: []string{topic}},
				{Configs: changes(admin.TopicConfigs(topic), "segment.ms=1")}} {
				require.Contains(s, s.losses(c), topic+" holds ")
			}
		}
	})
}

func TestAnOutageDelaysAChangeByAtMostTheTimeout(t *testing.T) {
	inShop(t, func(s shop) {
		require.NoError(s, s.k.Pause(s.Context()))
		began := time.Now()
		require.Regexp(s, `^retention.ms may delete records.*!$`, s.of(admin.TopicConfigs("orders"), "retention.ms=30"))
		require.Equal(s, 5*time.Second, time.Since(began))
		require.NoError(s, s.k.Resume(s.Context()))
	})
}

func TestARegistrysTopicIsKnownByItsTransactionalID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("contracts", 1), fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		r, err := registry.New(t.Context(), cl, registry.Topic("contracts"))
		require.NoError(t, err)
		defer r.Close()
		losses := Change{Deletes: []string{"contracts", "orders"}}.Losses(t.Context(), admin.New(cl))
		require.Len(t, losses, 1)
		require.Contains(t, losses[0].Text, "contracts holds all schemas of the registry, and this deletes that")
	})
}
