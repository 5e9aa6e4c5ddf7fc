package console

import (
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
)

func TestASearchIsDownloaded(t *testing.T) {
	s := newShop(t)
	s.write(100_001, "order #")
	dir := t.TempDir()
	_, err := chromedp.Call(s.ctx, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
	require.NoError(t, err)
	download := func() []string {
		s.click("#download")
		var content []byte
		path := filepath.Join(dir, "orders.jsonl")
		require.Eventually(t, func() bool {
			content, _ = os.ReadFile(path) // the browser gives the file its name when it is whole
			return len(content) > 0
		}, patience, 25*time.Millisecond)
		require.NoError(t, os.Remove(path))
		return strings.Split(strings.TrimSpace(string(content)), "\n")
	}

	s.do(chromedp.EmulateViewport(1280, 800))
	s.open("/topics/orders")
	lines := download()
	require.Len(t, lines, 100_001)
	require.Contains(t, lines[100_000], `{"incomplete":"the download was cut after`)
	s.sees("#download-problem", "The download was cut after")
	s.picture("download-cut-1280")
	s.do(chromedp.EmulateViewport(390, 800))
	s.picture("download-cut-390")

	s.click("[name=filter]")
	s.press("9999")
	s.until(`location.search.includes('9999') && !$('#download-problem').textContent`)
	require.Len(t, download(), 19)

	for _, width := range []int64{1280, 390} {
		s.do(chromedp.EmulateViewport(width, 800))
		s.open("/topics/orders?filter=9999")
		fill := func(filter string) { // without an event, so the page still has the results of the previous search
			eval[string](s.tab, fmt.Sprintf(`$('[name=filter]').value = %q`, filter))
		}

		fill("total >")
		s.refusals.Add(1)
		s.click("#download")
		s.until(`$('.tools [role=alert]').textContent`)
		s.picture(fmt.Sprint("download-refused-", width))
		files, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Empty(t, files)

		fill("99999")
		require.Len(t, download(), 1)
		s.until(`location.search == '?filter=99999' && !$('.tools [role=alert]').textContent`)
	}

	eval[bool](s.tab, `{ $('[name=filter]').value = ''; return $('[name=committed]').checked = true }`)
	require.Len(t, download(), 100_001)
	s.until(`location.search == '?committed=1'`)
	s.sees("#download-problem", "The download was cut after")
}

func TestKeysCanBeReadWhole(t *testing.T) {
	s := newShop(t)
	for _, key := range []string{"customer-915", "customer-915-of-europe", "0b1d6c1e-8f0a-4c5e-9d57-3f2a9be47c10"} {
		_, err := s.p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte(key), Value: []byte(`{"total":7}`)})
		require.NoError(t, err)
		for _, width := range []int64{1280, 390} {
			s.do(chromedp.EmulateViewport(width, 800))
			s.open("/topics/orders")
			s.sees("#rows", key)
			require.Empty(t, eval[[]string](s.tab, `$$('#rows td:nth-child(4)').
				filter(e => e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight).map(e => e.innerText)`), width)
			s.picture(fmt.Sprint("keys-", width))
		}
	}
}
