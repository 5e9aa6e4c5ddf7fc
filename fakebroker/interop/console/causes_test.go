package console

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func TestTheCausesOfLagAppearAndStayText(t *testing.T) {
	const markup = `<img src=x onerror='window.hacked=1'>`
	s := newShop(t)
	s.do(chromedp.EmulateViewport(1280, 1100))
	s.commit("billing", "orders", 0)
	s.open("/groups/billing")

	session, err := txn.New(t.Context(), s.client("checkout"), markup, txn.TransactionTimeout(10*time.Minute))
	require.NoError(t, err)
	defer session.Close()
	tx, err := session.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Send(t.Context(), producer.Record{Topic: "orders"}.To(1))
	require.NoError(t, err)
	_, err = s.p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte(markup)}.To(0))
	require.NoError(t, err)
	s.write(50, "order #")
	s.sees("#causes", "The group has no members.")

	c, err := consumer.New(s.client("consumer-billing-service-europe-1"), consumer.Group("billing"), consumer.Topics("orders"),
		consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	s.beside(func(ctx context.Context) {
		defer c.Close()
		_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			if r.Key != nil {
				return errors.New("bad")
			}
			return nil
		}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000))
	})
	s.sees("#causes", `The key "`+markup+`" waits at offset 0 of orders-0`)
	s.sees("#causes", `The transaction of "`+markup+`" has been open`)
	require.True(t, eval[bool](s.tab, `!window.hacked && !$('body script, img')`))
	require.Empty(t, eval[[]string](s.tab, `$$('th, #lag td:nth-child(odd), td:has(.link)').
		filter(e => e.scrollWidth > e.clientWidth).map(e => e.innerText)`), "these cells are cut")
	s.picture("causes-1280")
	s.click("#positions td .link")
	s.sees("#plan", "A reset does not help")
	s.picture("causes-plan-1280")
	s.do(chromedp.EmulateViewport(390, 800))
	s.picture("causes-390")

	s.open("/groups")
	for _, width := range []int64{1280, 1000, 390} {
		s.do(chromedp.EmulateViewport(width, 800))
		s.sees("td.why", "open transaction")
		s.sees("td.why", "waiting key")
		require.Empty(t, eval[[]string](s.tab, `$$('th, td.why, td.name').filter(e => e.scrollWidth > e.clientWidth).map(e => e.innerText)`), width)
		s.picture(fmt.Sprint("causes-list-", width))
	}
}
