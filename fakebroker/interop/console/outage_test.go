package console

import (
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestTopicsSayWhatIsOfflineWithoutAQuorum(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3))
	s.open("/topics")
	s.sees("#list", "in sync")
	s.open("/cluster")
	for _, id := range []string{"2", "3"} {
		s.click(`#broker-` + id + ` [value="Kill ` + id + `"]`)
		s.until(`$('#broker-%s.stopped')`, id)
	}
	s.open("/topics?q=orders")
	s.sees("#list", " offline")
	s.sees("#vitals", " offline")
	s.until(`!$('#list').innerText.includes('in sync')`)

	s.open("/cluster")
	s.click(`[value="Stop all"]`)
	s.until(`$$('.card.stopped').length == 3`)
	s.open("/topics?q=orders")
	s.sees("#list", "6 offline")
}

func TestAnUnknownLagIsExplained(t *testing.T) {
	s := newShop(t)
	s.write(3, "order #")
	s.commit("billing", "orders", 3)
	for range 7 {
		s.send(producer.Record{Topic: "orders", Value: []byte("pen")}.To(2))
	}
	s.open("/groups/billing")
	s.sees("#lag", "Partition 2 of orders has no commit, and holds 7 records.")
}
