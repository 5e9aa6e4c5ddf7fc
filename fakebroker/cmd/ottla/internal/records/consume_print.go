package records

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

// printer writes records as text, json or jsonl.
type printer struct {
	w       *bufio.Writer
	out     io.Writer // the stream that w fills
	form    string
	pieces  []piece
	n, most int64 // records; most is 0 without a limit
	decoder decoder
	filter  browse.Filter
	search  *browse.Search // with filter
	line    []byte         // the memory of writeJSON
}

// piece is a part of the format of -f: literal text, or a field such as %k.
type piece struct {
	text   string
	letter byte // of the field; 0 for literal text
}

// parseFormat splits the value of -f into text and fields.
func parseFormat(format string) (pieces []piece, err error) {
	for format != "" {
		literal, rest, found := strings.Cut(format, "%")
		unescaped, err := unescape(literal)
		if err != nil {
			return nil, fmt.Errorf("-f: %w", err)
		}
		pieces = append(pieces, piece{text: string(unescaped)})
		switch {
		case !found:
			return pieces, nil
		case strings.HasPrefix(rest, "%"):
			pieces = append(pieces, piece{text: "%"})
		case rest != "" && strings.IndexByte("tpoTdkshKSv", rest[0]) >= 0:
			pieces = append(pieces, piece{letter: rest[0]})
		default:
			return nil, fmt.Errorf("-f: %q: expected %%t %%p %%o %%T %%d %%k %%s %%h %%K %%S or %%%%",
				"%"+rest[:min(1, len(rest))])
		}
		format = rest[1:]
	}
	return pieces, nil
}

// unescape replaces \n, \t, \r, \0, \xHH and \\. A backslash at the end stays.
func unescape(s string) (out []byte, err error) {
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			out = append(out, s[i])
			continue
		}
		i++
		if simple := strings.IndexByte(`ntr0\`, s[i]); simple >= 0 {
			out = append(out, "\n\t\r\x00\\"[simple])
			continue
		}
		if s[i] != 'x' {
			return nil, fmt.Errorf(`\%c: expected \n \t \r \0 \xHH or \\`, s[i])
		}
		b, err := hex.DecodeString(s[i+1 : min(i+3, len(s))])
		if err != nil || len(b) != 1 {
			return nil, errors.New(`\x: expected two hexadecimal digits`)
		}
		out, i = append(out, b[0]), i+2
	}
	return out, nil
}

// prints reports whether the output or the filter needs one of the fields that letters name.
func (p *printer) prints(letters string) bool {
	return p.form != "text" || p.filter != nil ||
		slices.ContainsFunc(p.pieces, func(x piece) bool { return strings.IndexByte(letters, x.letter) >= 0 })
}

// record writes one record, if the filter takes it.
func (p *printer) record(ctx context.Context, original *consumer.Record) error {
	decoded, err := p.decoder.decode(ctx, original)
	if err != nil {
		return err
	}
	if p.filter != nil && !p.search.Matches(browse.ForFilter(*original, decoded.key.read, decoded.value.read)) {
		return nil
	}
	r := &decoded
	p.n++
	switch p.form {
	case "jsonl":
		p.writeJSON(r)
		return p.w.WriteByte('\n')
	case "json":
		if p.n == 1 {
			p.w.WriteString("[\n  ")
		} else {
			p.w.WriteString(",\n  ")
		}
		return p.writeJSON(r)
	}
	for _, piece := range p.pieces { // the last write returns any earlier error of the buffer
		if piece.letter == 0 {
			_, err = p.w.WriteString(piece.text)
		} else {
			_, err = p.w.Write(cli.RecordData(p.out, field(r, piece.letter)))
		}
	}
	return err
}

func (p *printer) writeJSON(r *decodedRecord) error {
	p.line = appendRecordJSON(p.line[:0], r)
	_, err := p.w.Write(p.line)
	return err
}

// field returns the part of a record that a letter of -f selects.
func field(r *decodedRecord, letter byte) []byte {
	switch letter {
	case 't':
		return []byte(r.Topic)
	case 'p':
		return strconv.AppendInt(nil, int64(r.Partition), 10)
	case 'o':
		return strconv.AppendInt(nil, r.Offset, 10)
	case 'T':
		return strconv.AppendInt(nil, TimestampMs(r.Record), 10)
	case 'd':
		return r.Timestamp.UTC().AppendFormat(nil, "2006-01-02T15:04:05.000Z")
	case 'k':
		return r.key.data
	case 's', 'v': // rpk has %v
		return r.value.data
	case 'K':
		return strconv.AppendInt(nil, size(r.Key), 10)
	case 'S':
		return strconv.AppendInt(nil, size(r.Value), 10)
	}
	var b []byte
	for _, h := range r.Headers {
		if len(b) > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, h.Key...), '='), h.Value...)
	}
	return b
}

// TimestampMs returns a record's timestamp in milliseconds since 1970, or -1 if it has none.
func TimestampMs(r *consumer.Record) int64 {
	if r.Timestamp.IsZero() {
		return -1
	}
	return r.Timestamp.UnixMilli()
}

// size returns the length of a key or a value. Null is -1, as in kcat.
func size(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}

func (p *printer) isFull() bool { return p.most > 0 && p.n == p.most }

// flush writes the buffered output.
func (p *printer) flush() error { return p.w.Flush() }

// end closes the JSON array, if there is one, and flushes.
func (p *printer) end() error {
	if p.form == "json" {
		if p.n == 0 {
			p.w.WriteString("[")
		} else {
			p.w.WriteString("\n")
		}
		p.w.WriteString("]\n")
	}
	return p.w.Flush()
}
