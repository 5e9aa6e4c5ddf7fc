package console

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

// downloadLimits keep a click from copying a large topic through the console.
var downloadLimits = records.ExportLimits{Records: 100_000, Bytes: 256 << 20, Time: 5 * time.Minute}

// incompleteShown is how long the page of a search says that its download is incomplete.
const incompleteShown = 5 * time.Minute

// incompleteDownload is a download that lacks results, or waits for them. A browser shows nothing of a file's content, so the page does.
type incompleteDownload struct {
	link, why string
	at        time.Time
}

// downloadLink returns the address of all results of the page's search. It is the same for equal searches.
func (v *view) downloadLink() string {
	query := url.Values{}
	for _, name := range []string{"filter", "from", "at", "partition"} {
		query.Set(name, v.Query.Get(name))
	}
	return address(link("topics", v.Name)+"/download", query)
}

// DownloadTitle explains the button.
func (*view) DownloadTitle() string {
	return fmt.Sprintf("All committed results as JSON Lines for ottla produce, oldest first. It stops at %v.", downloadLimits)
}

// DownloadProblem returns why a recent download of the page's search lacks results, or "".
func (v *view) DownloadProblem() string {
	d := v.c.incomplete.Load()
	if d == nil || d.link != v.downloadLink() || time.Since(d.at) > incompleteShown {
		return ""
	}
	return d.why
}

// downloadSearch streams the results of a search. Only its start has the timeout of other requests.
func (c *Console) downloadSearch(w http.ResponseWriter, q *http.Request) {
	if !c.takeStream(w) {
		return
	}
	defer func() { <-c.streams }()

	c.handle(func(w http.ResponseWriter, v *view) error {
		query, err := v.recordQuery("")
		if err != nil {
			return err
		}
		export, err := c.source.Export(v.ctx(), query)
		if err != nil {
			return err
		}
		if v.Query.Has("check") { // a page cannot read the error of a download, so its script asks first
			w.WriteHeader(http.StatusNoContent)
			return nil
		}

		w.Header().Set("Content-Type", "application/jsonl")
		w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s.jsonl"`, query.Topic))
		w.Header().Set("X-Accel-Buffering", "no") // keeps nginx from buffering the file
		w.Header().Set("Connection", "close")     // so that no later request inherits the write deadline
		file := &fileWriter{ctx: q.Context(), w: w}
		_ = file.write(nil) // the browser shows the download before the first match; an error comes again
		var notice *incompleteDownload
		waiting := func(text string) {
			notice = &incompleteDownload{v.downloadLink(), "the download waits: " + text, time.Now()}
			c.incomplete.Store(notice)
		}
		why := export.Stream(q.Context(), downloadLimits, file.write, waiting)
		c.incomplete.CompareAndSwap(notice, nil)
		if why != "" {
			c.incomplete.Store(&incompleteDownload{v.downloadLink(), why, time.Now()})
		}
		if file.failed && q.Context().Value(http.ServerContextKey) != nil {
			panic(http.ErrAbortHandler) // the last line is missing, so a clean end would make the file seem whole
		}
		return nil
	})(w, q)
}

// fileWriter sends the lines of a download soon, and gives up if the browser stops reading.
type fileWriter struct {
	ctx     context.Context
	w       http.ResponseWriter
	flushed time.Time
	waiting bool // lines are written, and not flushed
	failed  bool
}

// write without a line only flushes.
func (f *fileWriter) write(line []byte) (err error) {
	if f.failed {
		return io.ErrClosedPipe
	}
	if line == nil && !f.waiting && !f.flushed.IsZero() {
		return nil
	}
	defer func() { f.failed = f.failed || err != nil }()
	conn := http.NewResponseController(f.w)
	_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // a writer without deadlines still works
	if err := f.ctx.Err(); err != nil {                     // checked last: Close sets a shorter deadline, which must stay
		return err
	}
	if _, err := f.w.Write(line); err != nil {
		return err
	}
	f.waiting = time.Since(f.flushed) < rowsInterval
	if !f.waiting {
		f.flushed = time.Now()
		_ = conn.Flush() // a failure comes again with the next write
	}
	_ = conn.SetWriteDeadline(time.Time{}) // the next match may be far away
	return nil
}
