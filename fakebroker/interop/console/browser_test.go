package console

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

var full = flag.Bool("full", false, "large sizes, and limits of time")

// patience is the timeout of every wait. It only keeps a broken test from hanging.
const patience = time.Minute

var browser context.Context

func TestMain(m *testing.M) {
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.DisableGPU, chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-lcd-text", true), chromedp.WSURLReadTimeout(patience),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	if os.Geteuid() == 0 {
		opts = append(opts, chromedp.NoSandbox) // Chromium does not start as root otherwise
	}
	if path := os.Getenv("OTTLA_CHROMIUM"); path != "" {
		opts = append(opts, chromedp.ExecPath(path))
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), opts...)
	defer stop()
	browser, stop = chromedp.NewContext(allocator)
	defer stop()
	if err := chromedp.Do(browser); err != nil {
		panic(fmt.Errorf("no browser: run .ci/install, or set OTTLA_CHROMIUM: %w", err))
	}
	m.Run()
}

// tab is a tab of the browser with a console in it.
type tab struct {
	*testing.T
	ctx context.Context
	url string

	refusals *atomic.Int32 // responses with the status 400 or 409 that the test still expects
	outage   *atomic.Bool  // the test makes requests fail
	dialogs  *atomic.Int32 // how often the browser has asked before it left a page
	stays    *atomic.Bool  // the answer to that question
}

// newTab opens a tab for a console that has started. So the tab closes first, and never reports the end of its stream.
func newTab(t *testing.T, url string) *tab {
	ctx, cancel := chromedp.NewContext(browser)
	messages, ended := chromedp.Console(ctx), make(chan struct{})
	b := &tab{t, ctx, url, new(atomic.Int32), new(atomic.Bool), new(atomic.Int32), new(atomic.Bool)}
	go func() { // the cleanup stops it
		defer close(ended)
		for m, err := range messages {
			if err != nil {
				return
			}
			refused := strings.Contains(fmt.Sprint(m), "status of 400") || strings.Contains(fmt.Sprint(m), "status of 409")
			failed := b.outage.Load() && strings.Contains(fmt.Sprint(m), "Failed to load resource")
			if failed || (refused && b.refusals.Add(-1) >= 0) {
				continue
			}
			if m.IsException() || m.Type == "error" || m.Type == "warning" {
				t.Errorf("the browser reports: %v", m)
			}
		}
	}()
	dialogs, answered := chromedp.Events(ctx, page.JavascriptDialogOpening), make(chan struct{})
	go func() { // the cleanup stops it
		defer close(answered)
		for _, err := range dialogs {
			if err != nil {
				return
			}
			_, _ = chromedp.Call(ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: !b.stays.Load()}) // fails if the tab closes
			b.dialogs.Add(1)
		}
	}()
	t.Cleanup(func() { cancel(); <-ended; <-answered })
	b.do(chromedp.EmulateViewport(1440, 900))
	return b
}

func run[T any](b *tab, a chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, a)
}

func (b *tab) do(a chromedp.Action[chromedp.Void]) {
	b.Helper()
	_, err := run(b, a)
	require.NoError(b, err)
}

// script is an expression that may use $ and $$.
func script[T any](js string) chromedp.Action[T] {
	return chromedp.Evaluate[T](`(($, $$) => ` + js + `)(s => document.querySelector(s), s => [...document.querySelectorAll(s)])`)
}

func eval[T any](b *tab, js string) T {
	b.Helper()
	v, err := run(b, script[T](js))
	require.NoError(b, err, js)
	return v
}

// until waits until an expression is true, also on the next page.
func (b *tab) until(js string, args ...any) {
	b.Helper()
	js = fmt.Sprintf(js, args...)
	for end := time.Now().Add(patience); ; time.Sleep(25 * time.Millisecond) {
		if ok, err := run(b, script[bool]("!!("+js+")")); ok {
			return
		} else if time.Now().After(end) {
			b.Fatalf("never true: %s (%v)\n%.3000s", js, err, eval[string](b, "document.body.innerText"))
		}
	}
}

func (b *tab) sees(selector, text string) {
	b.Helper()
	b.until(`$(%q)?.innerText.includes(%q)`, selector, text)
}

// open loads a page and waits for its stream.
func (b *tab) open(path string) {
	b.Helper()
	b.do(chromedp.Navigate(b.url + path))
	b.until(`$('[data-connected]')`)
}

// click uses the mouse, so it misses what is hidden or covered.
func (b *tab) click(selector string) {
	b.Helper()
	b.until(`document.readyState == 'complete' && $(%q)?.checkVisibility()`, selector)
	at := eval[[2]float64](b, fmt.Sprintf(`{ const e = $(%q); e.scrollIntoView({block: 'nearest'}); const r = e.getBoundingClientRect();
		return [r.x + r.width/2, r.y + r.height/2] }`, selector))
	b.do(chromedp.MouseClickXY(at[0], at[1]))
}

// press sends each character with its key, as a keyboard does. chromedp.KeyEvent would also type those that the page takes as commands.
func (b *tab) press(keys string) {
	b.Helper()
	for _, key := range keys {
		events := kb.Encode(key)
		down, up := *events[0], *events[len(events)-1]
		down.Text = events[1].Text
		for _, e := range []input.DispatchKeyEventParams{down, up} {
			_, err := chromedp.Call(b.ctx, input.DispatchKeyEvent, e)
			require.NoError(b, err)
		}
	}
}

// quick logs how long something takes. With -full the limit is a second.
func (b *tab) quick(what string, do func()) {
	b.Helper()
	start := time.Now()
	do()
	took := time.Since(start).Round(time.Millisecond)
	if b.Logf("%s: %v", what, took); *full && took > time.Second {
		b.Errorf("%s took %v, more than 1 s", what, took)
	}
}
