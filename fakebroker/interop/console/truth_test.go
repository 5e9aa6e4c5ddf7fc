package console

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// desk is a console for any cluster, with a topic of three partitions, and a group of that name.
type desk struct {
	*tab
	cl    *client.Client
	adm   *admin.Admin
	topic string

	bootstrap string // empty for the bundled broker
}

func newDesk(t *testing.T) *desk {
	bootstrap := os.Getenv("OTTLA_CONSOLE_CLUSTER") // ../console_test.go names Apache Kafka
	where := client.Seeds(bootstrap)
	if bootstrap == "" {
		where = client.Cluster(fakebroker.Start(t))
	}
	cl, err := client.New(where, client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	d := &desk{cl: cl, adm: admin.New(cl), topic: t.Name(), bootstrap: bootstrap}
	_, err = d.adm.CreateTopics(t.Context(), admin.NewTopic{Name: d.topic, Partitions: 3})
	require.NoError(t, err)
	require.NoError(t, d.adm.AwaitTopic(t.Context(), d.topic))

	pages, err := console.New(cl, console.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	server := httptest.NewServer(pages)
	t.Cleanup(func() {
		pages.Close()
		server.Close()
	})
	d.tab = newTab(t, server.URL)
	return d
}

func (d *desk) write(partition int32, n int, r producer.Record) {
	p, err := producer.New(d.cl)
	require.NoError(d, err)
	r.Topic = d.topic
	for range n {
		require.NoError(d, p.Submit(d.Context(), r.To(partition), nil))
	}
	require.NoError(d, p.Close())
}

// stored returns the key and the value of each record of a partition.
func (d *desk) stored(partition int32) (all [][2][]byte) {
	c, err := consumer.New(d.cl, consumer.AssignAt(d.topic, partition, consumer.Earliest), consumer.UntilEnd())
	require.NoError(d, err)
	defer c.Close()
	for r, err := range c.Records(d.Context()) {
		require.NoError(d, err)
		all = append(all, [2][]byte{r.Key, r.Value})
	}
	return all
}

// doubleClick clicks twice at one place, as slowly as a double click can be.
func (b *tab) doubleClick(selector string) {
	b.until(`$(%q)?.checkVisibility()`, selector)
	at := eval[[2]float64](b, fmt.Sprintf(`{ const e = $(%q); e.scrollIntoView({block: 'nearest'}); const r = e.getBoundingClientRect();
		return [r.x + r.width/2, r.y + r.height/2] }`, selector))
	b.do(chromedp.MouseClickXY(at[0], at[1]))
	time.Sleep(450 * time.Millisecond)
	b.do(chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
	time.Sleep(time.Second) // for the effect that it must not have
}

// set changes a field as its user would.
func (b *tab) set(selector, value string) {
	b.until(`$(%q)`, selector)
	eval[bool](b, fmt.Sprintf(`{ const e = $(%q); e.value = %q;
		return ['input', 'change'].every(name => e.dispatchEvent(new Event(name, {bubbles: true}))) }`, selector, value))
}

func TestAnyClusterGetsWhatTheFormShows(t *testing.T) {
	d := newDesk(t)
	page := "/topics/" + d.topic
	d.open(page + "/send")
	d.sees("#panel", "Quotes around a name or value are not sent")
	d.click("#key")
	d.press("order-9" + kb.Enter + "book")
	d.set("#panel [name=partition]", "0")
	d.doubleClick("#panel .go")
	d.sees("#toast", "Sent to")
	require.Equal(t, [][2][]byte{{[]byte("order-9"), []byte("book")}}, d.stored(0))

	d.set("#value", "a draft")
	d.click("#rows a.row")
	d.sees("#toast", "your draft")
	d.until(`$('#value').value == 'a draft'`)

	d.write(1, 1, producer.Record{Key: []byte{0xff}, Value: []byte("MSH\rPID\r")})
	d.open(page + "/records/1/0/send")
	d.set("[name=key-format]", "text")
	d.sees("#panel [role=alert]", "The key is no text")
	d.until(`$('[name=key-format]').value == 'hex' && $('#key').value == 'ff'`)
	d.set("[name=value-format]", "hex")
	d.until(`$('#value').value == '4d 53 48 0d 50 49 44 0d'`)
	d.set("[name=value-format]", "text")
	d.until(`$('#value').value == 'MSH\nPID\n'`)
	d.set("#key", "")
	d.set("#value", "MSH\nOBX\n")
	d.set("#panel [name=partition]", "2")
	d.click("#panel .go")
	d.sees("#toast", "Sent to")
	require.Equal(t, [][2][]byte{{nil, []byte("MSH\rOBX\r")}}, d.stored(2))
}

func TestAnyClusterGivesOneDownloadOfItsCommittedRecords(t *testing.T) {
	d := newDesk(t)
	dir := t.TempDir()
	_, err := chromedp.Call(d.ctx, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
	require.NoError(t, err)
	session, err := txn.New(t.Context(), d.cl, d.topic)
	require.NoError(t, err)
	defer session.Close()
	begin := func(value string) *txn.Tx {
		tx, err := session.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Send(t.Context(), producer.Record{Topic: d.topic, Value: []byte(value)}.To(0))
		require.NoError(t, err)
		return tx
	}
	require.NoError(t, begin("refused").Abort(t.Context()))
	open := begin("paid")
	d.write(0, 1, producer.Record{Value: []byte("later")})

	d.open("/topics/" + d.topic)
	d.doubleClick("#download")
	d.sees("#download-problem", "The download waits: the open transaction of")
	require.NoError(t, open.Commit(t.Context()))
	var content []byte
	require.Eventually(t, func() bool {
		content, _ = os.ReadFile(filepath.Join(dir, d.topic+".jsonl")) // the browser gives the file its name when it is whole
		return len(content) > 0
	}, patience, 25*time.Millisecond)
	require.Regexp(t, `^.*"paid"}\n.*"later"}\n$`, string(content))
	d.until(`!$('#download-problem').textContent`)
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1)
}

func TestAnyClusterIsResetAndEmptiedAsThePageSays(t *testing.T) {
	d := newDesk(t)
	for p := range int32(3) {
		d.write(p, 20, producer.Record{Value: []byte("old")})
	}
	first := admin.TopicPartition{Topic: d.topic}
	_, err := d.adm.AlterGroupOffsets(t.Context(), d.topic, map[admin.TopicPartition]admin.NewOffset{first: {Offset: 5}})
	require.NoError(t, err)
	group := "/groups/" + d.topic
	d.open("/groups")
	d.until(`$('#rail [title=%s][href^="/groups"]')`, d.topic)
	d.open(group)
	d.until(`$$('#positions tbody tr').length == 3`)

	d.open(group + "?to=offset&at=2&partition=0")
	_, err = d.adm.DeleteRecords(t.Context(), map[admin.TopicPartition]int64{first: 15})
	require.NoError(t, err)
	d.refusals.Add(1)
	d.click("#plan .go")
	d.sees("#plan", "make the plan again")

	d.open(group + "?to=end")
	d.click("#plan .go")
	d.sees("#toast", "in 3 partitions")
	offsets, err := d.adm.ListGroupOffsets(t.Context(), d.topic)
	require.NoError(t, err)
	require.Len(t, offsets, 3)
	for _, o := range offsets {
		require.EqualValues(t, 20, o.Offset)
	}

	d.open("/topics/" + d.topic + "/settings")
	d.click(`[href$="/empty"]`)
	d.click("#panel [data-close]")
	d.until(`$('#panel').hidden`)
	d.click(`[href$="/empty"]`)
	d.fill("[name=confirm]", d.topic)
	d.click("#panel .danger")
	d.sees("main", "No records yet")
	require.Empty(t, d.stored(1))

	d.write(0, 2, producer.Record{Value: []byte("new")})
	d.sees("#count", "2 shown")
	_, err = d.adm.DeleteRecords(t.Context(), map[admin.TopicPartition]int64{first: admin.AllRecords}) // as another browser would
	require.NoError(t, err)
	d.sees("#count", "0 shown")
}

func TestAnEditOfAnotherConfigStaysInItsField(t *testing.T) {
	d := newDesk(t)
	d.open("/topics/" + d.topic + "/settings")
	d.set(`[aria-label="segment.ms"]`, "1d")
	d.click(`[aria-label="retention.ms"]`)
	d.set(`[aria-label="retention.ms"]`, "30 days")
	d.press(kb.Enter)
	d.sees("#toast", "2592000000")
	d.until(`$('[aria-label="segment.ms"]').value == '1d' && $('[aria-label="retention.ms"]').value == '2592000000'`)
}

func TestAnEditRemovesTheVerdictOfASchema(t *testing.T) {
	s := newShop(t)
	s.register("orders-value", "JSON", `{"type":"object"}`)
	s.open("/schemas/orders-value")
	s.fill("#schema", `{"type":"object","title":"Order"}`)
	s.click("form.halves .go")
	s.sees("#verdict", "would accept it")
	require.False(t, eval[bool](s.tab, `{ $('#schema').dispatchEvent(new Event('input', {bubbles: true})); return !!$('#verdict button') }`))

	s.open("/register")
	s.fill("#panel [name=subject]", "orders-value")
	s.fill("#panel [name=type]", "JSON")
	s.fill("#panel [name=schema]", `{"type":"object"}`)
	s.click("#panel .go")
	s.sees("#toast", "Already registered as version 1")
}

func TestAPageFollowsABrokerThatStopsAndReturns(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "solo", Partitions: 3, Replicas: 1}))
	for p := range int32(3) {
		_, err := s.p.Send(t.Context(), producer.Record{Topic: "solo", Value: []byte("kept")}.To(p))
		require.NoError(t, err)
	}
	s.open("/topics/solo")
	s.doubleClick("#rail-2 button")
	s.sees("#rail-2", "stopped")
	require.Equal(t, []int32{2}, s.k.Stopped())

	s.open("/topics/solo")
	s.sees("#records", "Older records of these partitions are missing")
	s.click("#rail-2 button")
	s.sees("#count", "3 shown")
	require.False(t, strings.Contains(eval[string](s.tab, `$('#records').innerText`), "missing"))
}
