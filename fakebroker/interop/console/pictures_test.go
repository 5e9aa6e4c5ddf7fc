package console

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// picture checks that the page fits the window and follows the system's theme, and keeps a picture of each theme.
func (b *tab) picture(name string) {
	b.Helper()
	b.until(`$$('html, main, .scroll').every(e => e.scrollWidth <= e.clientWidth)`)
	for _, theme := range [][2]string{{"light", "> 200"}, {"dark", "< 50"}} {
		_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme[0]}}})
		require.NoError(b, err)
		b.until(brightness+" %s", theme[1])
		if folder := os.Getenv("OTTLA_PICTURES"); folder != "" {
			png, err := run(b, chromedp.CaptureScreenshot())
			require.NoError(b, err)
			require.NoError(b, os.MkdirAll(folder, 0o755))
			require.NoError(b, os.WriteFile(filepath.Join(folder, name+"-"+theme[0]+".png"), png, 0o644))
		}
	}
}

const brightness = `getComputedStyle(document.body).backgroundColor.match(/\d+/)[0]`

func TestEachPageInLightAndDark(t *testing.T) {
	s := newShop(t, fakebroker.Brokers(3), fakebroker.Topic("payments", 3), fakebroker.Topic("shipments", 3), fakebroker.Topic("orders.dead", 1))
	s.trade()
	s.read("billing", 0)
	s.read("fraud-check", 0)
	s.read("search-index", 70*time.Millisecond)
	s.open("/cluster")
	if *full {
		time.Sleep(40 * time.Second) // to fill the charts
	}
	s.click(`#broker-3 [value="Stop 3"]`)
	s.sees("#events", "moved from broker 3")
	if *full {
		time.Sleep(18 * time.Second)
	}
	s.picture("cluster")

	s.open("/topics/orders")
	s.sees("#tape", "search-index")
	s.press("jjjjj")
	s.sees("#panel", "orders-value 2, Avro")
	s.picture("records")
	s.press("e")
	s.until(`$('#value:focus')`)
	s.picture("send")
	for _, page := range [][2]string{{"topics", "/topics"}, {"partitions", "/topics/orders/partitions"}, {"settings", "/topics/orders/settings"},
		{"groups", "/groups"}, {"group", "/groups/search-index?to=start&partition=3"}, {"schemas", "/schemas"}} {
		s.open(page[1])
		s.picture(page[0])
	}

	s.open("/schemas/orders-value")
	eval[bool](s.tab, `!!($('#schema').value = $('#schema').value.replace('shipTo', 'town'))`)
	s.click("form .go")
	s.sees("#verdict", "add a default to 'town'")
	s.picture("subject")

	s.do(chromedp.EmulateViewport(420, 860))
	s.open("/topics/orders")
	s.picture("narrow")
	s.click("#theme")
	s.open("/topics")
	s.until(brightness + " > 200") // the choice stays, against the system's
}
