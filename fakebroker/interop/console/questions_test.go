package console

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// atEachWidth calls test with a function that keeps a picture.
func (s *shop) atEachWidth(test func(picture func(name string))) {
	for _, width := range widths() {
		s.do(chromedp.EmulateViewport(width, 800))
		test(func(name string) {
			if !testing.Short() {
				s.picture(fmt.Sprint(name, "-", width))
			}
		})
	}
}

func TestTheConsoleAsksFirst(t *testing.T) {
	s := newShop(t, fakebroker.Topic("dead", 1))
	s.write(1204, `{"id":#}`)
	retention := func() string {
		rows, err := s.adm.DescribeConfigs(t.Context(), admin.TopicConfigs("orders"))
		require.NoError(t, err)
		value, _ := rows[0].Get("retention.ms")
		return value
	}
	const field = `[aria-label="retention.ms"]`
	enter := func(value string) {
		s.click(field)
		s.fill(field, value)
		s.press(kb.Enter)
	}
	s.atEachWidth(func(picture func(string)) {
		s.refusals.Add(4) // three questions and a wrong name
		s.open("/topics/orders/settings")
		enter("30")
		s.sees("#panel", "30 ms instead of 7 days: deletes all")
		s.until(`$('[name=confirm]:focus')`)
		picture("ask-retention")
		s.press("yes" + kb.Enter)
		s.sees("#panel [role=alert]", "type the name of the topic")
		s.click("#close")
		require.Equal(t, "604800000", retention())

		enter("1d")
		s.sees("#panel", "deletes no record now")
		picture("ask-later")
		s.click("#panel .go")
		s.sees("#toast", "retention.ms of orders is 86400000")
		s.click(field)
		s.click(`form:has(` + field + `) [name=default]`)
		s.sees("#toast", "has its default")

		s.open("/topics/_schemas/settings")
		s.sees("main", "_schemas holds all schemas")
		picture("internal-topic")

		ack, err := s.p.Send(t.Context(), producer.Record{Topic: "dead", Key: []byte("pay\u202efdp.exe"),
			Value:   []byte(`{"city":"K\u00f6ln","team":"R\u0026D"}`),
			Headers: producer.Headers{{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}}})
		require.NoError(t, err)
		s.open(fmt.Sprint("/topics/dead/records/0/", ack.Offset))
		s.sees("#panel", `pay\u202efdp.exe`)
		s.sees("#panel", `"Köln"`)
		picture("escapes")
		s.click("#panel form button")
		s.sees("#toast", "Sent to orders")
		s.click("#panel form button")
		s.sees("#panel", "was sent back before")
		picture("ask-duplicate")
		s.click("#panel .go")
		s.sees(".title", "orders")
	})
	s.refusals.Add(1)
	s.open("/topics/orders/settings")
	enter("30")
	s.until(`$('[name=confirm]:focus')`)
	s.press("orders" + kb.Enter)
	s.sees("#toast", "retention.ms of orders is 30")
	require.Equal(t, "30", retention())
}

func TestAllBrokersStopAndStartByButtons(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3))
	s.write(3, "order #")
	s.atEachWidth(func(picture func(string)) {
		s.open("/cluster")
		s.click(`[value="Stop all"]`)
		s.click(`#broker-3 [value="Start 3"]`)
		s.sees("#broker-3", "Waits for a majority")
		picture("starting")
		s.click(`[value="Start all"]`)
		s.until(`$$('.card.running').length == 3 && !$('#trouble').innerText && !$('#vitals a')`)
	})
	s.open("/topics/orders")
	s.sees("#rows", "order 2")
}
