package seeds

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// A Result is how a test ended with one seed.
type Result struct {
	Failed bool
	Bubble bool   // a testing/synctest bubble began: without one the seed changes nothing
	Stuck  bool   // a goroutine ran for ten seconds without a pause, and was stopped by real time: the run may not repeat
	Output []byte // as of `go test -v`, at most a few megabytes from its end

	WaitedInVain bool // Test.MutexWait has passed without an unlock from outside
}

// The patched runtime prints these lines.
var (
	bubble = []byte("\x00ottla:bubble\x00")
	stuck  = []byte("\x00ottla:stuck\x00")
	inVain = []byte("\x00ottla:in-vain\x00")
)

// Run runs a test with a seed, in a process of its own. The process also writes to live, line by line. An error means that the test
// could not run.
func (t Test) Run(ctx context.Context, seed uint64, live io.Writer) (Result, error) {
	dir, err := t.tempDir(seed)
	if err != nil {
		return Result{}, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.CommandContext(ctx, t.Package.Binary, append([]string{"-test.run=" + t.run, "-test.v=true", "-test.parallel=1"}, t.Package.Args...)...)
	cmd.Dir = t.Package.Dir
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "PWD="+cmd.Dir, "OTTLA_SEED="+strconv.FormatUint(seed, 10),
		"OTTLA_MUTEX_WAIT="+t.MutexWait.String(),
		"TMPDIR="+dir, "TMP="+dir, // Windows reads TMP
		"GOMAXPROCS=1", "GOGC=off", "GODEBUG="+strings.TrimPrefix(os.Getenv("GODEBUG")+",gcstoptheworld=2", ","), // see package replay
		"GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE")) // with -race, each process would sleep for a second at its end
	out := &output{live: live}
	cmd.Stdout, cmd.Stderr = out, out
	err = cmd.Run()
	if ctx.Err() != nil {
		return Result{}, context.Cause(ctx)
	}
	text := out.end() // the last line may have events too
	r := Result{Failed: err != nil, Bubble: out.bubble, Stuck: out.stuck, WaitedInVain: out.inVain, Output: text}
	if e := (*exec.ExitError)(nil); err != nil && !errors.As(err, &e) {
		return Result{}, err
	}
	return r, nil
}

// tempDir creates a directory for a test's temporary files. Its name is the same in each run, because a test may print
// or hash it.
func (t Test) tempDir(seed uint64) (string, error) {
	parent := filepath.Join(os.TempDir(), fmt.Sprintf("ottla-test-%d", os.Getuid()))
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", err
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", t.Package.Binary, t.run, seed))
	dir := filepath.Join(parent, fmt.Sprintf("%x", id[:6]))
	if s, err := os.Stat(dir); err == nil && time.Since(s.ModTime()) > time.Hour { // left by a run that was killed
		_ = os.RemoveAll(dir)
	}
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, os.ErrExist) { // another process runs the same test and seed
		return os.MkdirTemp(parent, "")
	}
	return dir, err
}

// output keeps the end of a test's output, without the lines of the patched runtime.
type output struct {
	live   io.Writer
	bubble bool
	stuck  bool
	inVain bool
	kept   []byte // whole lines
	line   []byte // the incomplete last line
}

const maxOutput = 4 << 20

func (o *output) Write(b []byte) (int, error) {
	o.line = append(o.line, b...)
	if end := bytes.LastIndexByte(o.line, '\n') + 1; end > 0 || len(o.line) > maxOutput {
		if end == 0 {
			end = len(o.line)
		}
		o.keep(o.line[:end])
		o.line = slices.Clone(o.line[end:])
	}
	return len(b), nil
}

func (o *output) keep(lines []byte) {
	if bytes.IndexByte(lines, 0) >= 0 {
		o.bubble = o.bubble || bytes.Contains(lines, bubble)
		o.stuck = o.stuck || bytes.Contains(lines, stuck)
		o.inVain = o.inVain || bytes.Contains(lines, inVain)
		for _, event := range [][]byte{bubble, stuck, inVain} {
			lines = bytes.ReplaceAll(lines, event, nil)
		}
	}
	if o.live != nil {
		_, _ = o.live.Write(lines)
	}
	o.kept = append(o.kept, lines...)
	if len(o.kept) > 2*maxOutput {
		o.kept = slices.Clone(o.kept[len(o.kept)-maxOutput:])
	}
}

func (o *output) end() []byte {
	o.keep(o.line)
	o.line = nil
	return o.kept
}

var realTime = lazy.Regexp(`\(\d+\.\d+s\)|\d+\.\d+s\n`)

// Same reports whether two results have the same outcome and output, apart from real times.
func (r Result) Same(other Result) bool {
	return r.Failed == other.Failed &&
		bytes.Equal(realTime().ReplaceAll(r.Output, nil), realTime().ReplaceAll(other.Output, nil))
}
