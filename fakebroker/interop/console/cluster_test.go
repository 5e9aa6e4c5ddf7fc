package console

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestStopMovesLeadersAndLosesNothing(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3))
	s.open("/topics/orders")
	const leaders = `$$('#tape .leader').map(i => i.textContent)`
	s.until(leaders + `.includes('2')`)
	var acknowledged atomic.Int32
	stop := s.beside(func(ctx context.Context) { // acks=all is the default
		for n := int32(0); ctx.Err() == nil; n = acknowledged.Add(1) {
			if _, err := s.p.Send(t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, n)}.To(n%6)); err != nil {
				t.Error(err)
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	const counted = `parseInt($('#count').textContent.replace(',', ''))`
	s.until(counted + ` > 12`)
	s.click(`[aria-label="Stop broker 2"]`)
	s.until(`/^[13]{6}$/.test(` + leaders + `.join('')) && $$('#tape .out').length == 6`)
	s.until(counted+` > %d`, acknowledged.Load()+12)
	s.click(`[aria-label="Start broker 2"]`)
	s.until(`!$('#tape .out')`)
	stop()
	s.until(counted+` == %d`, acknowledged.Load())

	c, err := consumer.New(s.client("check"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd())
	require.NoError(t, err)
	seen := map[string]int{}
	for r, err := range c.Records(t.Context()) {
		require.NoError(t, err)
		seen[string(r.Value)]++
	}
	for n := range acknowledged.Load() {
		require.Equal(t, 1, seen[fmt.Sprint(n)], "record %d", n)
	}
	t.Log(acknowledged.Load(), "records were acknowledged, counted on the page, and read back")

	s.open("/cluster")
	s.sees("#events", "moved from broker 2")
	s.click(`#network [value="3"]`)
	s.click(`[value=Split]`)
	s.click(`[value=Heal]`)
	s.until(`/Stop\(ctx, 2.*Restart\(ctx, 2.*Split\(3.*Heal/s.test($('#test [data-copy]').dataset.copy)`)
	s.click("#test [data-copy]")
	s.sees("#toast", "Copied")
}

func TestTheLagLineRisesAndFalls(t *testing.T) {
	s := newShop(t)
	s.commit("billing", "orders", 0)
	s.open("/groups/billing")
	const heights = `$('#lag-records .curve').getAttribute('d').split('L').map(p => 100 - p.split(' ')[1])`
	s.until(heights + `[0] == 0`)
	s.write(500, "order")
	s.sees("#lag-records strong", "500")
	s.until(heights + `.at(-1) == 100 && parseFloat($('#lag-seconds strong').textContent) > 0`)

	s.do(chromedp.Focus("[name=to]"))
	s.press("b" + kb.Tab + "400" + kb.Enter)
	s.sees("#plan", "skip 400")
	s.click("#plan .go")
	s.until(heights + `.at(-1) == 20`)
	line := eval[[]float64](s.tab, heights)
	require.Equal(t, []float64{0, 100}, []float64{line[0], slices.Max(line)})
}

func TestPagesOfALargeClusterOpenAtOnce(t *testing.T) {
	s, groups := newShop(t), 120
	if *full {
		groups = 1000
	}
	topics := make([]admin.NewTopic, 10*groups)
	for i := range topics {
		topics[i].Name = fmt.Sprintf("topic-%04d", i)
	}
	for some := range slices.Chunk(topics, 1000) {
		_, err := s.adm.CreateTopics(t.Context(), some...)
		require.NoError(t, err)
	}
	require.NoError(t, s.k.AwaitTopic(t.Context(), topics[len(topics)-1].Name))
	s.write(1000, `{"total":#}`)
	for i := range groups {
		s.commit(fmt.Sprintf("group-%03d", i), "orders", int64(i))
	}
	for _, page := range [][2]string{{"/topics", "topic-0098"}, {"/groups", "group-099"}, {"/topics/orders", "total: 999"}, {"/groups/group-117", "883"},
		{"/cluster", "more topics"}, {"/topics?q=1199", "topic-1199"}} {
		s.quick(fmt.Sprintf("%s with %d topics and %d groups", page[0], len(topics), groups), func() {
			s.do(chromedp.Navigate(s.url + page[0]))
			s.sees("main", page[1])
		})
		require.Less(t, eval[int](s.tab, `$$('*').length`), 2500, "elements")
	}
}
