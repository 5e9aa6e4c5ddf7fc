//go:build unix

package journals

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const (
	receiptsTopic   = "journal-orders-receipts"
	missingReceipts = "receipts are missing"
)

func TestTopicOfReceipts(t *testing.T) {
	t.Parallel()
	inEach(t, allKinds, map[string]func(*shop){
		"deleted":                 func(s *shop) { s.requireMissingReceiptsAreCounted((*shop).deleteReceipts) },
		"cut":                     func(s *shop) { s.requireMissingReceiptsAreCounted(func(s *shop) { s.cutReceipts(-1) }) },
		"recreated and longer":    func(s *shop) { s.requireMissingReceiptsAreCounted((*shop).replaceReceipts) },
		"cut before the position": (*shop).requireAppliedReceiptsMayGo,
		"deleted beside a sender": (*shop).requireTheSenderRecreatesItsTopic,
		"names":                   (*shop).requireEachNameHasItsTopic,
	})
	inEach(t, []string{"sqlite"}, map[string]func(*shop){ // these do not depend on the database
		"settings":       (*shop).requireSettingsThatLoseReceiptsAreRefused,
		"foreign record": (*shop).requireAForeignRecordIsReported,
	})
	for brokers, replicas := range map[int]int{1: 1, 2: 2, 4: 3} {
		inEach(t, []string{"sqlite"}, map[string]func(*shop){fmt.Sprint(brokers, " brokers"): func(s *shop) {
			s.open(s.way)
			s.requireReceiptsAreKept(replicas)
		}}, fakebroker.Brokers(brokers))
	}
}

func (s *shop) requireReceiptsAreKept(replicas int) {
	a := admin.New(s.cl)
	require.EventuallyWithT(s.t, func(c *assert.CollectT) {
		topics, err := a.DescribeTopics(s.t.Context(), receiptsTopic)
		require.NoError(c, err)
		require.Len(c, topics[0].Partitions, 1)
		require.Len(c, topics[0].Partitions[0].Replicas, replicas)
		configs, err := a.DescribeConfigs(s.t.Context(), admin.TopicConfigs(receiptsTopic))
		require.NoError(c, err)
		size, _ := configs[0].Get("retention.bytes")
		require.Equal(c, "1073741824", size)
	}, time.Minute, 10*time.Millisecond)
}

func (s *shop) deleteReceipts() {
	_, err := admin.New(s.cl).DeleteTopics(s.t.Context(), receiptsTopic)
	require.NoError(s.t, err)
}

// cutReceipts deletes those before an offset; -1 is the end.
func (s *shop) cutReceipts(before int) {
	_, err := admin.New(s.cl).DeleteRecords(s.t.Context(), map[admin.TopicPartition]int64{{Topic: receiptsTopic}: int64(before)})
	require.NoError(s.t, err)
}

// replaceReceipts leaves another topic, which has a receipt at each offset that the former had one at.
func (s *shop) replaceReceipts() {
	s.deleteReceipts()
	j := s.open(s.way)
	for range 20 {
		require.NoError(s.t, commit(s.t.Context(), j, s.way, `SELECT 1`, producer.Record{Topic: "invoices"}))
	}
	require.NoError(s.t, j.Close())
}

// sendThreeOfABackup sends five orders. The last three are rows of a backup.
func (s *shop) sendThreeOfABackup() (restore func()) {
	j := s.open(s.way)
	s.orders(j, 2)
	require.NoError(s.t, j.Close())
	resume := s.pause()
	j = s.open(s.way, shortLease)
	s.orders(j, 3)
	restore = s.backUp(outboxTables...)
	resume()
	require.NoError(s.t, j.Close())
	s.requireAccounts(5)
	return restore
}

func (s *shop) requireMissingReceiptsAreCounted(lose func(*shop)) {
	restore := s.sendThreeOfABackup()
	lose(s)
	restore()
	var log wiretest.Log
	for range 2 { // the count stays, and does not grow
		j := s.logging(&log).open(s.way)
		s.requireOrders("1 2 3 4 5 3 4 5")
		h := s.health(j)
		require.Equal(s.t, 3, h.MayRepeat)
		require.Contains(s.t, h.String(), "3 rows may repeat")
		require.NoError(s.t, j.Close())
	}
	require.Len(s.t, log.Lines(missingReceipts), 1, "%s", &log)
	require.Len(s.t, log.Lines(missingReceipts, "may_repeat=3"), 1, "%s", &log)
}

func (s *shop) requireAppliedReceiptsMayGo() {
	s.sendThreeOfABackup()()
	s.cutReceipts(s.count(`SELECT next - 1 FROM ottla_outbox_position`))
	var log wiretest.Log
	j := s.logging(&log).open(s.way)
	s.orders(j, 1)
	s.requireAccounts(6)
	require.Zero(s.t, s.health(j).MayRepeat)
	require.Empty(s.t, log.Lines(missingReceipts))
}

func (s *shop) requireTheSenderRecreatesItsTopic() {
	var log wiretest.Log
	j := s.logging(&log).open(s.way)
	s.orders(j, 3)
	s.requireAccounts(3)
	s.deleteReceipts()
	s.orders(j, 3)
	s.requireAccounts(6)
	s.requireReceiptsAreKept(1)
	require.Len(s.t, log.Lines(missingReceipts), 1, "%s", &log)
}

func (s *shop) requireSettingsThatLoseReceiptsAreRefused() {
	s.createTopic(receiptsTopic, nil)
	for _, c := range [][3]string{{"retention.ms", "604800000", "-1"}, {"cleanup.policy", "compact", "delete"},
		{"cleanup.policy", "compact,delete", "delete"}} {
		s.setConfig(receiptsTopic, c[0], c[1])
		_, err := journal.Open(s.t.Context(), s.cl, s.tables(s.way), "orders")
		require.ErrorContains(s.t, err, c[0]+"="+c[1])
		require.ErrorContains(s.t, err, "set cleanup.policy=delete and retention.ms=-1")

		s.setConfig(receiptsTopic, c[0], c[2])
		j := s.open(s.way)
		s.orders(j, 1)
		require.NoError(s.t, j.Close())
	}
	s.requireAccounts(3)
}

// The record may be a receipt of a later release, so nothing is sent until an operator has followed the error's advice.
func (s *shop) requireAForeignRecordIsReported() {
	require.NoError(s.t, s.open(s.way).Close())
	p, err := producer.New(s.cl)
	require.NoError(s.t, err)
	defer p.Close()
	ack, err := p.Send(s.t.Context(), producer.Record{Topic: receiptsTopic, Key: make([]byte, 8), Value: []byte{2}})
	require.NoError(s.t, err)
	j := s.open(s.way)
	s.orders(j, 1)
	require.EventuallyWithT(s.t, func(c *assert.CollectT) {
		h, _ := j.Health(s.t.Context())
		require.ErrorContains(c, h.Trouble, "is no receipt that this release knows")
	}, time.Minute, 10*time.Millisecond)
	require.Equal(s.t, 1, s.count(allRows))
	s.cutReceipts(int(ack.Offset) + 1)
	s.requireAccounts(1)
}

// Kafka refuses some of these characters in a topic's name, and takes a dot for an underscore.
func (s *shop) requireEachNameHasItsTopic() {
	names := []string{"shop/orders", "shop-orders", "shop.orders", "shop_orders", "shop orders", `Läden's "100%" $1`, strings.Repeat("/", 200)}
	for _, name := range names {
		for range 2 {
			j := s.openAs(name, s.way)
			require.NoError(s.t, s.order(j, s.way, "orders", "a"), name)
			require.Zero(s.t, s.health(j).MayRepeat)
			require.NoError(s.t, j.Close())
		}
	}
	s.requireAccounts(2 * len(names))
	topics, err := admin.New(s.cl).ListTopics(s.t.Context())
	require.NoError(s.t, err)
	require.Len(s.t, slices.DeleteFunc(topics, func(t admin.Topic) bool { return !strings.HasSuffix(t.Name, "-receipts") }), len(names))
}
