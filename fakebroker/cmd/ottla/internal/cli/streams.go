package cli

import (
	"context"
	"io"
	"io/fs"
	"net"
	"strings"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Streams are the standard streams of a command. Results go to Out, and everything else to Err.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer

	// Dial replaces the network to the brokers, if it is not nil. Tests in virtual time set it.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Escaped returns streams that pass all text through text.Escape, so that a name cannot control the terminal.
// Out is escaped only if it is a terminal, because a script needs names as they are.
func (s Streams) Escaped() Streams {
	s.Err = escapingWriter{s.Err}
	if IsTerminal(s.Out) {
		s.Out = escapingWriter{s.Out}
	}
	return s
}

// Unescaped returns the stream below one of Escaped. It is for record data and for the command's own control codes.
func Unescaped(w io.Writer) io.Writer {
	if e, ok := w.(escapingWriter); ok {
		return e.to
	}
	return w
}

// IsTerminal reports whether a stream is a terminal, or another character device.
func IsTerminal(stream any) bool {
	if e, ok := stream.(escapingWriter); ok {
		stream = e.to
	}
	f, ok := stream.(interface{ Stat() (fs.FileInfo, error) })
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeCharDevice != 0
}

// escapingWriter escapes everything but tabs and line ends. It has no state, so goroutines may share it.
type escapingWriter struct{ to io.Writer }

func (e escapingWriter) Write(p []byte) (int, error) {
	start, end := wholeRunes(p)
	out := append(make([]byte, 0, len(p)), p[:start]...)
	for rest := strings.ReplaceAll(string(p[start:end]), "\r\n", "\n"); rest != ""; {
		i := strings.IndexAny(rest, "\t\n")
		if i < 0 {
			out = append(out, text.Escape(rest)...)
			break
		}
		out, rest = append(append(out, text.Escape(rest[:i])...), rest[i]), rest[i+1:]
	}
	if _, err := e.to.Write(append(out, p[end:]...)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// wholeRunes returns the bounds of p without the parts of characters that a buffered writer has split at its ends.
func wholeRunes(p []byte) (start, end int) {
	for start < min(len(p), utf8.UTFMax-1) && !utf8.RuneStart(p[start]) {
		start++
	}
	for i := len(p) - 1; i >= max(start, len(p)-utf8.UTFMax+1); i-- {
		if !utf8.FullRune(p[i:]) {
			return start, i
		}
	}
	return start, len(p)
}

var plainWord = lazy.Regexp(`^[\w@%+=:,./-]+$`)

// ShellWord quotes a word for a command line that an error suggests.
func ShellWord(word string) string {
	if plainWord().MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(text.Escape(word), "'", `'\''`) + "'"
}
