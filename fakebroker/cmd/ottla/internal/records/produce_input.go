package records

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/text"
)

// position is the line on which a record begins.
type position struct {
	input string
	line  int
}

func (p position) String() string { return fmt.Sprintf("%s:%d", p.input, p.line) }

// input is a file or stdin.
type input struct {
	name   string
	reader io.Reader
	file   *os.File // to close; nil for stdin
	size   int64    // -1 unless it is a regular file
	head   []byte   // the first two bytes that were read
}

// revealsUTF16 takes the bytes that were just read. It reports true once, even if the input is read twice.
func (in *input) revealsUTF16(read []byte) bool {
	if len(in.head) == 2 {
		return false
	}
	in.head = append(in.head, read[:min(len(read), 2-len(in.head))]...)
	return string(in.head) == "\xff\xfe" || string(in.head) == "\xfe\xff"
}

// inputs are the sources of one produce, in the order of the command line.
type inputs struct {
	all    []*input
	parser *recordParser
}

// openInputs opens all files at once, so that a misspelt name is found before anything is written.
func openInputs(names []string, std cli.Streams, parser *recordParser) (*inputs, error) {
	if len(names) == 0 {
		names = []string{"-"}
	}
	s := &inputs{parser: parser}
	for _, name := range names {
		in := &input{name: "stdin", reader: std.In, size: -1}
		if name != "-" {
			file, err := os.Open(name)
			if err != nil {
				s.close()
				return nil, err
			}
			in.name = name
			in.reader = file
			in.file = file
		}
		if file, ok := in.reader.(*os.File); ok {
			if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
				in.size = info.Size()
			}
		}
		s.all = append(s.all, in)
	}
	return s, nil
}

func (s *inputs) close() {
	for _, in := range s.all {
		if in.file != nil {
			_ = in.file.Close() // it was only read
		}
	}
}

// files returns the inputs that can be read twice.
func (s *inputs) files() []*input {
	return slices.DeleteFunc(slices.Clone(s.all), func(in *input) bool { return in.size < 0 })
}

// checkFiles parses the regular files without writing, and rewinds them. After a mistake the user can then run the
// same command again without duplicates. Stdin may be such a file. A pipe cannot be read twice.
func (s *inputs) checkFiles(ctx context.Context, check func(producer.Record, position) error) error {
	files := s.files()
	starts := make([]int64, len(files))
	for i, in := range files {
		starts[i], _ = in.reader.(io.Seeker).Seek(0, io.SeekCurrent) // stdin may be partly read; errors come below
	}
	if err := s.parse(ctx, files, "checking", check); err != nil {
		return fmt.Errorf("%w\nottla: nothing was written", err)
	}
	for i, in := range files {
		if _, err := in.reader.(io.Seeker).Seek(starts[i], io.SeekStart); err != nil {
			return err
		}
	}
	return nil
}

// parse calls submit for each record of some inputs, until the first error. verb labels the progress bar.
func (s *inputs) parse(ctx context.Context, list []*input, verb string,
	submit func(producer.Record, position) error) error {
	progress, done := cli.NewByteProgress(s.parser.stderr, totalSize(list)), int64(0)
	defer progress.Done()
	for _, in := range list {
		source := in.reader
		if in.size < 0 {
			source = &interruptibleReader{ctx: ctx, source: source}
		}
		source = watchedReader{source, func(read []byte) {
			if !s.parser.raw() && in.revealsUTF16(read) { // binary data can begin with a mark too
				fmt.Fprintf(s.parser.stderr, "ottla: %s is UTF-16: its records are written as UTF-8\n", in.name)
			}
			done += int64(len(read))
			progress.Set(done, verb)
		}}
		if !s.parser.raw() {
			source = text.NewReader(source)
		}
		err := s.parser.parse(in.name, source, func(rec producer.Record, at position) error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return submit(rec, at)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// totalSize is -1 if a size is unknown. It is 0, which draws no bar, if the user types the input.
func totalSize(list []*input) (total int64) {
	if slices.ContainsFunc(list, func(in *input) bool { return cli.IsTerminal(in.reader) }) {
		return 0
	}
	for _, in := range list {
		if in.size < 0 {
			return -1
		}
		total += in.size
	}
	return total
}

type watchedReader struct {
	source io.Reader
	watch  func(read []byte)
}

func (w watchedReader) Read(p []byte) (int, error) {
	n, err := w.source.Read(p)
	w.watch(p[:n])
	return n, err
}

// interruptibleReader lets Ctrl-C end a read from a terminal or a pipe. It also keeps the first error, because a
// terminal reports its end only once.
type interruptibleReader struct {
	ctx    context.Context
	source io.Reader
	buf    []byte // an abandoned read may still write to it, so it is never the caller's
	err    error
}

func (r *interruptibleReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	type result struct {
		n   int
		err error
	}
	r.buf = slices.Grow(r.buf[:0], len(p))[:len(p)]
	done := make(chan result, 1)
	go func() { // ends with the read, or with the process
		n, err := r.source.Read(r.buf)
		done <- result{n, err}
	}()
	select {
	case got := <-done:
		r.err = got.err
		return copy(p, r.buf[:got.n]), got.err
	case <-r.ctx.Done():
		r.err = context.Cause(r.ctx)
		return 0, r.err
	}
}
