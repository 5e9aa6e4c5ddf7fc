package console

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// download saves the search of a page of orders.
func (s *shop) download(query string) string {
	dir := s.TempDir()
	_, err := chromedp.Call(s.ctx, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
	require.NoError(s, err)
	s.open("/topics/orders?" + query)
	s.click("#download")
	var content []byte
	require.Eventually(s, func() bool {
		content, _ = os.ReadFile(filepath.Join(dir, "orders.jsonl")) // the browser gives the file its name when it is whole
		return len(content) > 0
	}, patience, 25*time.Millisecond)
	return string(content)
}

func TestPlainBinaryDataLeavesADownloadComplete(t *testing.T) {
	s := newShop(t)
	long := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(1_700_000_000_000+n)) }
	for i := range 20 {
		s.send(producer.Record{Topic: "orders", Key: long(i), Value: fmt.Appendf(nil, `{"town":%q}`, []string{"Lyon", "Graz"}[i%2])})
	}
	s.send(producer.Record{Topic: "orders", Value: long(0)})
	file := s.download("filter=lyon")
	require.NotContains(t, file, "incomplete")
	require.Equal(t, 10, strings.Count(file, "Lyon"))
	require.Contains(t, s.download("filter=town=Lyon"), "left out 1 record that could not be decoded", "it may have fields")

	s = newShop(t)
	s.register("orders-key", "AVRO", `"string"`)
	s.send(producer.Record{Topic: "orders", Key: long(0), Value: []byte("Graz")})
	require.Contains(t, s.download("filter=lyon"), "left out 1 record that could not be decoded")

	s = newShop(t)
	s.write(1, "\x08\x96\x01")
	require.Contains(t, s.download("filter=total>100"), `{"incomplete":"the filter cannot see the fields of 1 binary value`)
	s.open("/topics/orders?filter=total>100")
	s.sees("#download-problem", "the download is incomplete")
	s.sees("#blind", "a download is incomplete")
	s.until(`!$('#blind').innerText.includes('--registry')`)
}

func TestAPhoneShowsTheCountOfASearch(t *testing.T) {
	s := newShop(t)
	s.write(12, "order #")
	s.do(chromedp.EmulateViewport(390, 800))
	s.open("/topics/orders?filter=order")
	s.until(`$('#count').checkVisibility() && $('#count').getBoundingClientRect().right <= innerWidth`)
	s.sees("#count", "12 shown")
}

func TestASearchFromATimeNeedsNoEnter(t *testing.T) {
	s := newShop(t)
	s.send(producer.Record{Topic: "orders", Value: []byte("yesterday"), Timestamp: time.Now().Add(-24 * time.Hour)}.To(0))
	s.write(150, "today #")
	s.open("/topics/orders")
	s.sees("#count", "100 shown, more may follow")

	s.set("[name=from]", "time")
	s.set("[name=filter]", "day")
	s.sees(".tools [role=alert]", "Type the time at which the search starts")
	s.until(`!$('#rows').checkVisibility({visibilityProperty: true})`)
	s.set("[name=at]", "-2d")
	s.sees("#rows tr", "yesterday")
	s.set("[name=at]", "-1h")
	s.sees("#rows tr", "today 0")
	s.until(`!$('.tools [role=alert]').textContent`)
}

func TestARowFollowsItsTransaction(t *testing.T) {
	s := newShop(t)
	var open []*txn.Tx
	for p := range int32(2) {
		session, err := txn.New(t.Context(), s.client("till"), fmt.Sprint("till-", p))
		require.NoError(t, err)
		defer session.Close()
		tx, err := session.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("pen")}.To(p))
		require.NoError(t, err)
		open = append(open, tx)
	}
	s.open("/topics/orders/records/1/0")
	s.sees(`[data-at="0/0"]`, "transaction open")
	s.sees("#panel", "is still open")

	require.NoError(t, open[0].Commit(t.Context()))
	s.until(`!$('[data-at="0/0"] .tag')`)
	s.sees(`[data-at="1/0"]`, "transaction open")
	require.NoError(t, open[1].Abort(t.Context()))
	s.sees(`[data-at="1/0"]`, "aborted")
	s.sees("#panel", "Its transaction was aborted")
}
