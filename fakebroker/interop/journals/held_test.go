//go:build unix

package journals

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func (s *shop) createTopic(name string, configs map[string]string) {
	_, err := admin.New(s.cl).CreateTopics(s.t.Context(), admin.NewTopic{Name: name, Partitions: 1, Configs: configs})
	require.NoError(s.t, err)
}

func (s *shop) setConfig(topic, name, value string) {
	_, err := admin.New(s.cl).AlterConfigs(s.t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs(topic), Name: name, Value: value})
	require.NoError(s.t, err)
}

// health waits while a busy machine makes the sender's queries slow, because that trouble hides all others.
func (s *shop) health(j *journal.Journal) journal.Health {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		h, err := j.Health(s.t.Context())
		require.NoError(s.t, err)
		if !strings.Contains(fmt.Sprint(h.Trouble), "queries are slow") || time.Since(began) > time.Minute {
			return h
		}
	}
}

// obstacle keeps a record for heldTopic out of Kafka.
type obstacle struct {
	reason string // a part of it
	record producer.Record
	set    func(*shop) // while its row, the second one, waits
	remove func(*shop)
}

var (
	refund  = producer.Record{Topic: heldTopic, Value: []byte("refund")}
	noWrite = acl.Deny("User:ANONYMOUS", acl.Topic(heldTopic), acl.Write)

	allowAll = fakebroker.ACLs(acl.Allow("User:ANONYMOUS", acl.Topic("*"), acl.All), acl.Allow("User:ANONYMOUS", acl.Group("*"), acl.All),
		acl.Allow("User:ANONYMOUS", acl.TransactionalID("*"), acl.All), acl.Allow("User:ANONYMOUS", acl.Cluster(), acl.All))
)

func obstacles() map[string]obstacle {
	large := make([]byte, 5000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large) // so that no compression helps
	const second = ` WHERE id = (SELECT id FROM old_ottla_outbox ORDER BY id LIMIT 1 OFFSET 1)`
	return map[string]obstacle{
		"missing topic": {"UNKNOWN_TOPIC_OR_PARTITION", refund, func(*shop) {}, func(s *shop) { s.createTopic(heldTopic, nil) }},
		"missing partition": {"a partition that the topic does not have", refund.To(1),
			func(s *shop) { s.createTopic(heldTopic, nil) },
			func(s *shop) {
				_, err := admin.New(s.cl).CreatePartitions(s.t.Context(), admin.MorePartitions{Topic: heldTopic, Total: 2})
				require.NoError(s.t, err)
			}},
		"too large": {"MESSAGE_TOO_LARGE", producer.Record{Topic: heldTopic, Value: large},
			func(s *shop) { s.createTopic(heldTopic, map[string]string{"max.message.bytes": "1000"}) },
			func(s *shop) { s.setConfig(heldTopic, "max.message.bytes", "10000") }},
		"no key": {"INVALID_RECORD", refund,
			func(s *shop) { s.createTopic(heldTopic, map[string]string{"cleanup.policy": "compact"}) },
			func(s *shop) { s.setConfig(heldTopic, "cleanup.policy", "delete") }},
		"no right": {"TOPIC_AUTHORIZATION_FAILED", refund,
			func(s *shop) {
				s.createTopic(heldTopic, nil)
				_, err := admin.New(s.cl).CreateACLs(s.t.Context(), noWrite...)
				require.NoError(s.t, err)
			},
			func(s *shop) {
				_, err := admin.New(s.cl).DeleteACLs(s.t.Context(), noWrite[0].Exactly())
				require.NoError(s.t, err)
			}},
		"damaged": {"it is damaged", refund,
			func(s *shop) {
				s.createTopic(heldTopic, nil)
				s.backUp("ottla_outbox")
				s.exec(`UPDATE ottla_outbox SET records = substr(records, 1, length(records) - 3)` + second)
			},
			func(s *shop) {
				s.exec(`UPDATE ottla_outbox SET records = (SELECT records FROM old_ottla_outbox` + second + `)` + second)
			}},
	}
}

func TestHeldRows(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*shop){}
	for name, o := range obstacles() {
		tests[name+"/removed"] = func(s *shop) { s.requireHeldRowsFollow(o, false) }
		tests[name+"/deleted"] = func(s *shop) { s.requireHeldRowsFollow(o, true) }
	}
	tests["one in 100"] = (*shop).requireOnlySharedKeysWait
	tests["deleted topic"] = (*shop).requireRowsOutliveTheirTopic
	inEach(t, allKinds, tests, allowAll)

	noRight := obstacles()["no right"]
	inEach(t, allKinds, map[string]func(*shop){
		"no right, transaction.version 1/removed": func(s *shop) { s.requireHeldRowsFollow(noRight, false) },
		"no right, transaction.version 1/deleted": func(s *shop) { s.requireHeldRowsFollow(noRight, true) },
	}, allowAll, fakebroker.Feature("transaction.version", 1))
}

// requireKeys requires the committed values of the topic orders. Each begins with its key.
func (s *shop) requireKeys(words string) {
	s.t.Helper()
	got := valuesOf(s.committed("orders", len(strings.Fields(words))))
	slices.SortStableFunc(got, func(a, b string) int { return cmp.Compare(a[0], b[0]) })
	require.Equal(s.t, words, strings.Join(got, " "))
}

func (s *shop) requireHeldRowsFollow(o obstacle, deletes bool) {
	resume := s.pause()
	j := s.open(s.way, shortLease)
	do := func(words string, more ...producer.Record) {
		var records []producer.Record
		for value := range strings.FieldsSeq(words) {
			records = append(records, update(value[:1], value))
		}
		require.NoError(s.t, s.transact(j, s.way, func(w work) { require.NoError(s.t, w.put(append(records, more...)...)) }))
	}
	do("a1")
	do("a2", o.record)
	do("c1")
	do("a3 b1")
	do("b2") // shares no key with the rejected row
	do("c2")
	o.set(s)
	resume()
	s.await(allRows, 3)
	s.await(heldRows, 3)
	s.requireKeys("a1 c1 c2")

	require.ErrorIs(s.t, abandon(j), journal.ErrPending)
	j = s.open(s.way, shortLease) // the next sender knows the held keys too
	do("b3")
	do("c3")
	s.await(allRows, 4)
	s.await(heldRows, 4)
	s.requireKeys("a1 c1 c2 c3")
	h := s.health(j)
	require.Len(s.t, h.Held, 2, "%s", h)
	require.Contains(s.t, h.Held[0].Reason, o.reason)
	require.Equal(s.t, []int{4, 1, 3}, []int{h.Rows, h.Held[0].Rows, h.Held[1].Rows})
	require.ErrorContains(s.t, h.Trouble, o.reason)

	if deletes {
		s.exec(`DELETE FROM ottla_outbox WHERE held = '` + strings.ReplaceAll(h.Held[0].Reason, "'", "''") + `'`)
	} else {
		o.remove(s)
	}
	do("a4 b4")
	s.await(allRows, 0)
	if deletes {
		s.requireKeys("a1 a3 a4 b1 b2 b3 b4 c1 c2 c3")
	} else {
		s.requireKeys("a1 a2 a3 a4 b1 b2 b3 b4 c1 c2 c3")
		require.Equal(s.t, o.record.Value, s.read(heldTopic, 1)[0].Value)
	}
	require.NoError(s.t, s.health(j).Trouble)
}

// With OTTLA_EFFORT=full, there are 3000 orders.
func (s *shop) requireOnlySharedKeysWait() {
	orders := wiretest.Effort(s.t, 400, 3000)
	j, random := s.open(s.way), rand.New(rand.NewPCG(1, 2))
	versions, blocked, mustWait := map[string]int{}, map[string]bool{}, 0
	for i := range orders {
		key := fmt.Sprint(random.IntN(orders / 5))
		versions[key]++
		records := []producer.Record{update(key, fmt.Sprint(versions[key]))}
		if i%100 == 10 {
			records, blocked[key] = append(records, refund), true
		}
		if blocked[key] {
			mustWait++
		}
		require.NoError(s.t, s.transact(j, s.way, func(w work) {
			w.exec(s.raise(key))
			require.NoError(s.t, w.put(records...))
		}))
	}
	s.await(allRows, mustWait)
	s.await(heldRows, mustWait)
	s.committed("orders", orders-mustWait)
	s.t.Logf("%d of %d orders wait", mustWait, orders)

	s.createTopic(heldTopic, nil)
	s.requireAccounts(orders)
	s.read(heldTopic, orders/100)
}

// The sender has used the topic, so its metadata is out of date.
func (s *shop) requireRowsOutliveTheirTopic() {
	j := s.open(s.way)
	require.NoError(s.t, s.order(j, s.way, "invoices", "b"))
	_, err := admin.New(s.cl).DeleteTopics(s.t.Context(), "invoices")
	require.NoError(s.t, err)
	require.NoError(s.t, s.order(j, s.way, "invoices", "b", journal.NoWait()))
	require.NoError(s.t, s.order(j, s.way, "orders", "a"))
	s.await(heldRows, 1)
	s.createTopic("invoices", nil)
	require.Equal(s.t, []string{"2"}, valuesOf(s.read("invoices", 1)))
	s.read("orders", 1)
}
