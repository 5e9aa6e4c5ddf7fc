package console

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// values follows all pages of a query.
func (s *site) values(query string) (all []string) {
	for cursor := ""; ; {
		page := api[struct {
			Records       []records.Record
			Next, Problem string
		}](s, "/topics/orders?"+query+"&cursor="+cursor)
		require.Empty(s, page.Problem)
		for _, r := range page.Records {
			all = append(all, r.Value.Text)
		}
		if page.Next == "" {
			return all
		}
		require.NotEqual(s, cursor, page.Next, "the search stands still")
		cursor = page.Next
	}
}

func TestPagesGiveEachRecordOnceAndInOrder(t *testing.T) {
	bubble(t, func(s *site) {
		all, start := orders(900), time.Now()
		for i := range all {
			all[i].Timestamp = start.Add(time.Duration(i) * time.Second)
		}
		s.write(all...)
		for query, want := range map[string]struct{ first, step, n int }{
			"": {899, -1, 900}, "from=start": {0, 1, 900}, "partition=1": {898, -3, 300},
			"from=offset&at=250": {750, 1, 150}, "from=offset&at=5,000": {},
			"from=time&at=00:10": {600, 1, 300}, "from=time&at=2030-01-01": {},
			"from=time&at=0:10": {600, 1, 300}, "from=time&at=946685400": {600, 1, 300},
			"filter=" + url.QueryEscape("total < 500"): {499, -1, 500}, "filter=total=7": {7, 0, 1}, "from=start&filter=total>=450": {450, 1, 450},
		} {
			var expected []string
			for i := range want.n {
				expected = append(expected, fmt.Sprintf(`{"total":%d}`, want.first+i*want.step))
			}
			require.Equal(s, expected, s.values(query), query)
		}
	})
}

func TestTransactionsLeaveNoRowsAndNoLag(t *testing.T) {
	bubble(t, func(s *site) {
		session, err := txn.New(s.Context(), s.cl, "shop")
		require.NoError(s, err)
		defer session.Close()
		for _, value := range []string{"aborted", "committed"} {
			tx, err := session.Begin(s.Context())
			require.NoError(s, err)
			_, err = tx.Send(s.Context(), order(value))
			require.NoError(s, err)
			if value == "aborted" {
				require.NoError(s, tx.Abort(s.Context()))
			} else {
				require.NoError(s, tx.Commit(s.Context()))
			}
		}
		s.commit("billing", 3) // in front of the last marker
		time.Sleep(time.Minute)
		require.Equal(s, []string{"committed", "aborted"}, s.values(""))
		require.Equal(s, []string{"committed"}, s.values("committed=1"))
		require.Zero(s, api[groupData](s, "/groups/billing").Seconds)
	})
}

func TestHostileRecordsAreShownSafely(t *testing.T) {
	bubble(t, func(s *site) {
		const script = `</textarea>'"><script>alert(1)</script>`
		marked, large := order(script), strings.Repeat("x", 10<<20)
		marked.Key, marked.Headers = fmt.Appendf(nil, "{%q:%q}", script, script), producer.Headers{{Key: script, Value: []byte(script)}}
		s.write(marked, order("\xff\xfe\x00"), producer.Record{Topic: "orders"}.To(0))
		for _, path := range []string{"", "/records/0/0", "/records/0/0/send"} {
			require.NotContains(s, s.get("/topics/orders"+path), "<script>")
			s.shows("/topics/orders"+path, script, "hex ff fe 00", "tombstone")
		}

		s.write(order(large))
		page := s.get("/topics/orders/records/0/3")
		require.Less(s, len(page), 100_000)
		require.Contains(s, page, "Download all 10 MiB")
		file := s.do(request("GET", "/topics/orders/records/0/3/value", ""), 200)
		require.True(s, file.Body.String() == large)
		require.Equal(s, `attachment; filename="orders-0-3.value"`, file.Header().Get("Content-Disposition"))
		s.post(303, "/topics/orders/records/0/3/send", "value-format", "same", "partition", "1")
		require.True(s, string(s.stored(1, 0).Value) == large)
	}, fakebroker.Config("message.max.bytes", "20000000"))
}

func TestARecordIsEditedAndSentAgain(t *testing.T) {
	bubble(t, func(s *site) {
		for p := range int32(3) { // the key's hash leads to one of them at most
			s.write(producer.Record{Topic: "orders", Key: []byte{0xff}, Value: []byte("old")}.To(p))
			s.post(303, fmt.Sprintf("/topics/orders/records/%d/0/send", p), "key-format", "hex", "key", "ff", "value", "new\nline", "headers", "a=b")
			r := s.stored(p, 1)
			require.Equal(s, []string{"\xff", "new\nline", "b"}, []string{string(r.Key), string(r.Value), string(r.Headers.Get("a"))})
		}
		s.post(303, "/topics/orders/send", "key-format", "text", "value-format", "null", "partition", "2")
		require.Nil(s, s.stored(2, 2).Key)
		require.Nil(s, s.stored(2, 2).Value)
		require.Contains(s, s.post(400, "/topics/orders/send", "value-format", "hex", "value", "xy"), "two digits")
		require.Contains(s, s.post(400, "/topics/orders/send", "value-format", "null", "value", "lost"), "takes no text")
		require.Contains(s, s.post(400, "/topics/orders/send", "headers", "a=b\nc=\"d"), "line 2")
	})
}

func TestADeadLetterGoesBackToItsSource(t *testing.T) {
	bubble(t, func(s *site) {
		header := func(name, value string) producer.Header { return producer.Header{Key: name, Value: []byte(value)} }
		own := header("trace", "7")
		ours := producer.Headers{own, header(consumer.HeaderDeadTopic, "orders"), header(consumer.HeaderDeadPartition, "2"), header(consumer.HeaderDeadOffset, "0")}
		spring := producer.Headers{own, header("kafka_dlt-original-topic", "orders"), header("kafka_dlt-original-partition", "\x00\x00\x00\x02")}
		for i, letter := range []producer.Record{{Value: []byte("book"), Headers: ours}, {Value: []byte("book"), Headers: spring}, {Headers: ours[1:]}} {
			letter.Topic = "dead"
			s.write(letter)
			s.shows(recordLink("dead", 0, int64(i)), "A dead letter from orders")
			s.post(303, recordLink("dead", 0, int64(i))+"/revive")
			back := s.stored(2, int64(i))
			require.Equal(s, "book", string(back.Value))
			require.Equal(s, producer.Headers{own}, back.Headers)
		}
		again := recordLink("dead", 0, 0) + "/revive"
		require.Contains(s, s.post(409, again), "was sent back before")
		require.Len(s, s.values(""), 3)
		s.post(303, again, "confirm", "yes")
		require.Len(s, s.values(""), 4)
		require.Contains(s, s.post(400, "/topics/orders/records/2/0/revive"), "no dead letter")
	}, fakebroker.Topic("dead", 1))
}

// Whatever a record holds, its HTML has no other markup than colours.
func FuzzPaint(f *testing.F) {
	for _, text := range []string{`{"<a>":["<b>",1e9,null,{ }]}`, `{"a\`, `"":`, `]]<`, strings.Repeat("[", 500)} {
		f.Add(text)
	}
	colours := strings.NewReplacer(`<span class="text">`, "", `<span class="late">`, "", `<span class="figure">`, "", `</span>`, "",
		`<span class="hex">`, "", `<span class="digits">`, "")
	f.Fuzz(func(t *testing.T, text string) {
		for _, format := range []string{records.JSON, records.Text, records.Hex} {
			d := records.Data{Format: format, Text: text}
			if format == records.Hex {
				d.Text = fmt.Sprintf("% x", text)
			}
			out := string(line(d) + lines(d))
			require.False(t, strings.ContainsAny(colours.Replace(out), `<>"'`), out)
			require.Less(t, len(out), 100*(len(text)+2))
		}
	})
}
