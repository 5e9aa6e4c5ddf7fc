package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/schollz/progressbar/v3"
)

// ProgressDelay is how long work runs before its progress bar appears. Tests shorten it.
var ProgressDelay = 500 * time.Millisecond

// logInterval is the time between the lines that replace the bar when stderr is not a terminal.
const logInterval = 10 * time.Second

// Progress shows how far long work has come. On a terminal it draws a bar, and removes it at the end.
// One goroutine may use it.
type Progress struct {
	stderr io.Writer
	bar    *progressbar.ProgressBar // nil without a terminal
	screen delayedWriter
	total  int64 // -1 if unknown; the bar then reports its width as its maximum
	logged time.Time
}

// NewByteProgress is NewProgress for bytes. Its bar also shows sizes and the rate.
func NewByteProgress(stderr io.Writer, total int64) *Progress {
	return NewProgress(stderr, total, progressbar.OptionShowBytes(true), progressbar.OptionShowCount(),
		progressbar.OptionShowTotalBytes(total > 0))
}

// NewProgress starts to measure work of total steps. total is -1 if it is unknown.
func NewProgress(stderr io.Writer, total int64, opts ...progressbar.Option) *Progress {
	now := time.Now()
	p := &Progress{stderr: stderr, total: total, logged: now,
		screen: delayedWriter{to: Unescaped(stderr), from: now.Add(ProgressDelay)}}
	if IsTerminal(stderr) && os.Getenv("TERM") != "dumb" && total != 0 {
		p.bar = progressbar.NewOptions64(total, append(opts,
			progressbar.OptionSetWriter(&p.screen),
			progressbar.OptionSetWidth(20),
			progressbar.OptionThrottle(ProgressDelay/5),
			progressbar.OptionSetSpinnerChangeInterval(0), // otherwise a goroutine draws the spinner
			progressbar.OptionClearOnFinish())...)
	}
	return p
}

// Set moves the bar to done steps, and shows status before it.
func (p *Progress) Set(done int64, status string) {
	if p.bar == nil {
		return
	}
	if p.total > 0 {
		done = min(done, p.total-1) // a full bar would be removed before Done
	}
	_ = p.bar.Set64(done) // a bar that cannot be drawn must not stop the work
	p.bar.Describe(status)
}

// SetOrLog is Set on a terminal. Elsewhere it prints status every ten seconds.
func (p *Progress) SetOrLog(done int64, status string) {
	p.Set(done, status)
	if p.bar == nil && time.Since(p.logged) >= logInterval {
		p.logged = time.Now()
		fmt.Fprintf(p.stderr, "ottla: %s\n", status)
	}
}

// Done removes the bar. Call it before printing anything else.
func (p *Progress) Done() {
	if p.bar != nil && p.screen.widest > 0 { // the library's Clear leaves the text on Windows
		fmt.Fprintf(p.screen.to, "\r%s\r", strings.Repeat(" ", p.screen.widest))
	}
	p.bar = nil
}

// delayedWriter drops what is written before a time, so that quick work draws nothing.
type delayedWriter struct {
	to     io.Writer
	from   time.Time
	widest int // of the lines that were written
}

func (d *delayedWriter) Write(p []byte) (int, error) {
	if time.Now().Before(d.from) {
		return len(p), nil
	}
	d.widest = max(d.widest, utf8.RuneCount(bytes.Trim(p, "\r")))
	return d.to.Write(p)
}
