package console

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func (s *shop) send(r producer.Record) {
	_, err := s.p.Send(s.Context(), r)
	require.NoError(s, err)
}

// end returns the end offset of a partition of orders.
func (s *shop) end(partition int32) int64 {
	ends, err := s.adm.ListOffsets(s.Context(), admin.Latest, admin.TopicPartition{Topic: "orders", Partition: partition})
	require.NoError(s, err)
	return ends[0].Offset
}

// letter returns a dead letter of partition 0 of orders.
func letter(topic string, value []byte, more ...producer.Header) producer.Record {
	return producer.Record{Topic: topic, Value: value, Headers: append(producer.Headers{
		{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}, {Key: consumer.HeaderDeadPartition, Value: []byte("0")}}, more...)}
}

func TestTheFormWritesTheSchemaThatItNames(t *testing.T) {
	const sale = `{"type":"record","name":"Sale","fields":[{"name":"total","type":"int"}%s]}`
	s := newShop(t)
	s.register("orders-value", "AVRO", fmt.Sprintf(sale, ""))
	s.open("/topics/orders")
	s.sees("#rail", "orders-value")
	s.click(`[href$="/send"]`)
	s.sees("[name=value-format]", "orders-value 1")
	s.register("orders-value", "AVRO", fmt.Sprintf(sale, `,{"name":"tip","type":"int","default":0}`))
	s.set("#value", `{"total":9}`)
	s.click("#panel .go")
	s.sees("#toast", "Sent to")
	s.click("#rows a.row")
	s.sees("#panel h3 .end", "orders-value 1,")
}

func TestARecordThatIsSentAgainGoesWhereTheFormSays(t *testing.T) {
	s := newShop(t)
	s.send(producer.Record{Topic: "orders", Value: []byte("no key")}.To(4))
	for offset := range 4 { // a random choice would seldom hit it each time
		s.open("/topics/orders/records/4/0/send")
		s.until(`$('#panel [name=partition]').placeholder == '4, unless you change the key'`)
		s.click("#panel .go")
		s.sees("#toast", fmt.Sprint("partition 4, offset ", offset+1))
	}
}

func TestADraftReturnsAfterAQuestion(t *testing.T) {
	s := newShop(t)
	place := func(key []byte) int32 { return int32(crc32.ChecksumIEEE(key) % 6) }
	stray := (place([]byte("ann")) + 1) % 6
	s.send(producer.Record{Topic: "orders", Key: []byte("ann"), Value: []byte("old")}.To(stray))
	for i := range 600 {
		key := fmt.Append(nil, "key-", i)
		require.NoError(t, s.p.Submit(t.Context(), producer.Record{Topic: "orders", Key: key, Value: key}.To(place(key)), nil))
	}
	require.NoError(t, s.p.Flush(t.Context()))

	s.open(fmt.Sprintf("/topics/orders/records/%d/0/send", stray))
	s.set("#value", "new")
	s.refusals.Add(1)
	s.click("#panel .go")
	s.sees("#panel", "The key would be in two partitions")
	s.click("#panel [data-close]")
	s.until(`$('#value')?.value == 'new'`)
}

func TestADraftIsNotLostWithItsPage(t *testing.T) {
	s := newShop(t)
	s.do(chromedp.EmulateViewport(1366, 650))
	s.open("/topics/orders/send")
	s.click("#value")
	s.press("a draft")
	s.set("[name=headers]", "two words")
	s.refusals.Add(1)
	s.do(chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(kb.ModifierCtrl)))
	s.sees("#panel [role=alert]", "line 1")
	s.until(`$('#panel [role=alert]').getBoundingClientRect().bottom <= innerHeight + 1`)

	s.stays.Store(true)
	s.click(`#rail [href="/groups"]`)
	require.Eventually(t, func() bool { return s.dialogs.Load() == 1 }, patience, 25*time.Millisecond)
	_, err := s.adm.CreatePartitions(t.Context(), admin.MorePartitions{Topic: "orders", Total: 7})
	require.NoError(t, err)
	s.sees("#lost", "Send or copy your draft")
	s.until(`$('#value').value.trim() == 'a draft'`)
}

func TestAKeyKeepsItsLastByte(t *testing.T) {
	s := newShop(t)
	s.send(producer.Record{Topic: "orders", Key: []byte{1, '\n'}}.To(0))
	s.open("/topics/orders/records/0/0/send")
	s.set("[name=key-format]", "text")
	s.sees("#panel [role=alert]", "The key is no text")
	s.until(`$('[name=key-format]').value == 'hex' && $('#key').value == '01 0a'`)
}

func TestAHeldEnterSendsOneRecord(t *testing.T) {
	s := newShop(t)
	for i, focused := range []string{"#panel [name=partition]", "#panel .go"} {
		s.open("/topics/orders/send")
		s.set("#panel [name=partition]", "0")
		eval[bool](s.tab, fmt.Sprintf(`{ window.submits = 0; addEventListener('submit', () => submits++); $(%q).focus(); return true }`, focused))
		events := kb.Encode('\r')
		down := *events[0]
		down.Text = events[1].Text
		for range 3 {
			_, err := chromedp.Call(s.ctx, input.DispatchKeyEvent, down)
			require.NoError(t, err)
			s.sees("#toast", "Sent to")
			down.AutoRepeat = new(true)
		}
		require.Equal(t, 1, eval[int](s.tab, `submits`), focused)
		require.EqualValues(t, i+1, s.end(0))
	}
}

// behindProxy sends the tab's requests through a proxy, whose handler gets the one that forwards them.
func (s *shop) behindProxy(handle func(w http.ResponseWriter, q *http.Request, forward http.Handler)) {
	target, err := url.Parse(s.url)
	require.NoError(s, err)
	forward := &httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(q *httputil.ProxyRequest) {
		q.SetURL(target)
		q.Out.Host = q.In.Host
	}, ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { handle(w, q, forward) }))
	s.Cleanup(func() {
		proxy.Config.Close() // also the streams, for which Close would wait
		proxy.Close()
	})
	s.url = proxy.URL
	s.outage.Store(true)
}

func TestALostResponseIsAnUnknownOutcome(t *testing.T) {
	for name, lose := range map[string]func(http.ResponseWriter){
		"closed, so the browser repeats it": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"a proxy's timeout":                 func(w http.ResponseWriter) { http.Error(w, "Gateway Time-out", http.StatusGatewayTimeout) },
		"cut": func(w http.ResponseWriter) {
			w.Header().Set("Content-Length", "100")
			w.WriteHeader(http.StatusOK)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			var lost atomic.Bool
			s.behindProxy(func(w http.ResponseWriter, q *http.Request, forward http.Handler) {
				if q.Method != "POST" || lost.Swap(true) {
					forward.ServeHTTP(w, q)
					return
				}
				forward.ServeHTTP(httptest.NewRecorder(), q)
				lose(w)
			})
			s.open("/topics/orders/send")
			s.set("#panel [name=partition]", "0")
			s.click("#panel .go")
			s.sees("#panel [role=alert]", "Outcome unknown")
			require.EqualValues(t, 1, s.end(0))
		})
	}
}

func TestADeadLetterIsNotSentBackTwiceAfterAReload(t *testing.T) {
	s := newShop(t, fakebroker.Topic("dead", 1))
	s.send(letter("dead", []byte("pen")))
	s.open("/topics/dead/records/0/0")
	s.sees("#panel", "cannot know of sends before")
	s.sees("#panel", "'ottla redrive' does not know of this send")

	ended := make(chan struct{}, 3)
	s.behindProxy(func(w http.ResponseWriter, q *http.Request, forward http.Handler) {
		if q.Method == "POST" {
			defer func() { ended <- struct{}{} }()
		}
		forward.ServeHTTP(w, q)
	})
	s.open("/topics/dead/records/0/0")
	s.k.Inject(fault.Produce().Topic("orders").LoseResponse())
	s.click("#panel form button")
	require.Eventually(t, func() bool { return s.end(0) == 1 }, patience, 25*time.Millisecond)
	s.open("/topics/dead/records/0/0")
	<-ended
	s.click("#panel form button")
	s.sees("#panel", "An earlier send of this dead letter has no result")
	require.EqualValues(t, 1, s.end(0))
}

func TestTheConsoleAsksAfterARedrive(t *testing.T) {
	for group, want := range map[string]string{"": "with the group dead-redrive", "rescue": "The group rescue has passed"} {
		s := newShop(t, fakebroker.Topic("dead", 1))
		s.send(letter("dead", []byte("pen")))
		s.open("/topics/dead/records/0/0")
		_, err := consumer.Redrive(t.Context(), s.client("redrive"), "dead", consumer.RedriveGroup(group))
		require.NoError(t, err)
		s.refusals.Add(1)
		s.click("#panel form button")
		s.sees("#panel", want)
		require.EqualValues(t, 1, s.end(0))
		s.click("#panel .go")
		s.sees("#toast", "partition 0, offset 1")
	}
}

func TestARetryIsNoDeadLetter(t *testing.T) {
	s := newShop(t, fakebroker.Topic("retries", 1), fakebroker.Topic("dead", 1))
	s.write(1, "pen")
	c, err := consumer.New(s.client("billing"), consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	s.beside(func(ctx context.Context) {
		_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error { // ends with the test
			if string(r.Value) == "pen" {
				return errors.New("out of stock")
			}
			return nil
		}, consumer.Attempts(1), consumer.RetryTopic("retries", time.Millisecond), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(0))
	})
	require.NoError(t, s.k.AwaitRecords(t.Context(), "dead", 0, 1))
	s.open("/topics/retries/records/0/0")
	s.sees("#panel", "A retry of a record from orders")
	require.NotRegexp(t, "dead letter|Send it back", eval[string](s.tab, `$('#panel').innerText`))
	s.open("/topics/dead/records/0/0")
	s.sees("#panel", "Send it back")
}

func TestADeadLetterHasTheSchemaOfItsSource(t *testing.T) {
	s := newShop(t, fakebroker.Topic("dead", 1))
	s.register("archive-value", "AVRO", `"int"`) // the same id
	s.register("orders-value", "AVRO", `"int"`)
	s.register("refunds-value", "AVRO", `"long"`)
	for id, warns := range []bool{false, true} {
		s.send(letter("dead", append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id+1)), 2)))
		s.open(fmt.Sprint("/topics/dead/records/0/", id))
		s.sees("#panel", "Avro")
		require.Equal(t, warns, eval[bool](s.tab, `$('#panel').innerText.includes('only for another topic')`))
	}
}

func TestOnlyACommittedDeadLetterIsSentBack(t *testing.T) {
	s := newShop(t, fakebroker.Topic("dead", 1))
	session, err := txn.New(t.Context(), s.client("billing"), "billing")
	require.NoError(t, err)
	defer session.Shutdown(t.Context())
	begin := func() *txn.Tx {
		tx, err := session.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Send(t.Context(), letter("dead", []byte("pen")))
		require.NoError(t, err)
		return tx
	}

	tx := begin()
	s.open("/topics/dead/records/0/0")
	s.refusals.Add(1)
	s.click("#panel form button")
	s.sees("#toast", "may yet be aborted")
	require.NoError(t, tx.Abort(t.Context()))
	s.sees("#panel", "Its transaction was aborted")
	s.until(`!$('#panel form button')`)
	require.Zero(t, s.end(0))

	require.NoError(t, begin().Commit(t.Context()))
	s.open("/topics/dead/records/0/2")
	s.until(`!$('#panel [data-open]')`)
	s.click("#panel form button")
	s.sees("#toast", "Sent to orders")
}

func TestAGuessedPartitionIsAskedAboutBeforeTheWrite(t *testing.T) {
	s := newShop(t)
	for _, key := range []string{"ann", "bob"} { // as kcat places them
		s.send(producer.Record{Topic: "orders", Key: []byte(key), Value: []byte("v")}.To(int32(crc32.ChecksumIEEE([]byte(key)) % 6)))
	}
	records := func() (n int64) {
		for p := range int32(6) {
			n += s.end(p)
		}
		return n
	}
	s.open("/topics/orders/send")
	s.set("#key", "eve")
	s.refusals.Add(1)
	s.click("#panel .go")
	s.sees("#panel", "show no single partitioner")
	require.EqualValues(t, 2, records())
	s.click("#panel .go")
	s.sees("#toast", "Sent to orders")
	require.EqualValues(t, 3, records())
}

func TestARestartedConsoleDoesNotOfferToSendADraft(t *testing.T) {
	s := newShop(t)
	before, after := console.Start(t, s.k), console.Start(t, s.k)
	var serving atomic.Pointer[console.Server]
	serving.Store(before)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { serving.Load().ServeHTTP(w, q) }))
	t.Cleanup(site.Close)
	b := newTab(t, site.URL)
	b.outage.Store(true)
	b.open("/topics/orders/send")
	b.set("#value", "a draft")

	serving.Store(after)
	require.NoError(t, before.Close())
	b.sees("#lost", "The console was restarted. Copy your draft")
	b.until(`$('#value').value == 'a draft'`)
}
