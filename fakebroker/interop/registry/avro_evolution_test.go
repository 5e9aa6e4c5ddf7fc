package registry

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The reasons for which a result may differ from Java's. client/docs/avro.md has them, too.
const (
	otherUnit     = "differs: the value is converted to the reader's unit or scale; Java keeps the number"
	tooPrecise    = "differs: the reader's unit or scale cannot hold the value; Java keeps the number"
	textOrDecimal = "differs: a string is no decimal; Java takes the bytes of the one for the other"
	otherRecord   = "differs: a record of another name is refused; Java takes any record whose fields fit"
	wouldBeLost   = "differs: a writer rounds no number and replaces no symbol by the default; Java's reader does"
)

// Each chain is a schema and the changes of it that the registry accepts. Records of each version are read with each
// version, and written again. The result must be that of Apache Avro for Java, or differ for a reason above.
func TestEvolutionOfAvro(t *testing.T) {
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 60, 20_000))
	e := &avroEvolution{counts: map[string]int{}, faults: map[string]string{}}
	e.startJava(t)
	for batch := range slices.Chunk(seeds, 500) { // a registry for each, to limit the memory
		t.Run(fmt.Sprint("from seed ", batch[0]), func(t *testing.T) {
			e.startRegistry(t)
			for _, seed := range batch {
				e.chain(t, seed)
			}
		})
	}
	for _, result := range slices.Sorted(maps.Keys(e.counts)) {
		t.Logf("%8d %s", e.counts[result], result)
	}
	for kind, first := range e.faults {
		t.Errorf("%s, %d times. The first: %s", kind, e.counts[kind], first)
	}
}

type avroEvolution struct {
	toJava   io.Writer
	fromJava *bufio.Reader
	registry *serde.Registry
	command  *seam.Client
	counts   map[string]int
	faults   map[string]string // the first of each kind
}

func (e *avroEvolution) startJava(t *testing.T) {
	java := exec.Command("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m",
		"-cp", os.Getenv("OTTLA_AVRO_LIBS")+"/*", "peers/AvroValues.java")
	in, err := java.StdinPipe()
	require.NoError(t, err)
	out, err := java.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, java.Start())
	t.Cleanup(func() {
		require.NoError(t, in.Close())
		require.NoError(t, java.Wait())
	})
	e.toJava, e.fromJava = in, bufio.NewReader(out)
}

func (e *avroEvolution) startRegistry(t *testing.T) {
	quiet := slog.New(slog.DiscardHandler)
	cl, err := client.New(client.Cluster(fakebroker.Start(t)), client.Logger(quiet))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Close()) })
	server, err := registry.New(t.Context(), cl, registry.Logger(quiet))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	e.registry, err = serde.NewRegistry(serde.URL("http://registry"), serde.Transport(server))
	require.NoError(t, err)
	e.command = seam.Wrap(e.registry)
}

// avroVersion is a registered version, with its records.
type avroVersion struct {
	*avroType
	text    string
	prefix  []byte
	records [][]byte // without the prefix
	serde   *serde.Serde[any]
	encode  func([]byte, any) ([]byte, bool, error)
}

func (v *avroVersion) framed(i int) []byte { return slices.Concat(v.prefix, v.records[i]) }

func (e *avroEvolution) register(t *testing.T, a *avroAuthor, topic string, schema *avroType) *avroVersion {
	v := &avroVersion{avroType: schema, text: schema.String()}
	stored, err := e.registry.Register(t.Context(), topic+"-value", serde.Schema{Text: v.text})
	if err != nil {
		require.ErrorContains(t, err, "409", v.text)
		e.counts["changes that the registry refuses"]++
		return nil
	}
	v.prefix = binary.BigEndian.AppendUint32([]byte{0}, uint32(stored.ID))
	for range 4 {
		v.records = append(v.records, a.value(nil, schema))
	}
	v.serde, err = avroserde.New[any](e.registry, v.text, serde.AutoRegister(false))
	require.NoError(t, err, v.text)
	v.encode, err = v.serde.Encoder(t.Context(), topic)
	require.NoError(t, err, v.text)
	return v
}

func (e *avroEvolution) chain(t *testing.T, seed uint64) {
	a := &avroAuthor{Rand: rand.New(rand.NewPCG(seed, 0))}
	topic := fmt.Sprint("seed-", seed)
	level := a.pick("BACKWARD", "BACKWARD", "BACKWARD", "FORWARD", "FULL")
	if level != "BACKWARD" {
		config := map[string]string{"compatibility": level}
		require.NoError(t, e.registry.Request(t.Context(), "PUT", "/config/"+topic+"-value", config, new(any)))
	}
	versions := []*avroVersion{e.register(t, a, topic, a.root())}
	for try := 0; try < 5 && len(versions) < 3; try++ {
		next := a.change(versions[len(versions)-1].avroType)
		if slices.ContainsFunc(versions, func(v *avroVersion) bool { return v.text == next.String() }) {
			continue
		}
		if v := e.register(t, a, topic, next); v != nil {
			versions = append(versions, v)
		}
	}
	e.counts["chains"]++
	for from, w := range versions {
		e.throughJSON(t, topic, w)
		for i, r := range versions {
			java := e.askJava(t, w, r)
			for j := range w.records {
				e.judge("read", avroCase{topic, w, r, j, java[j]}, r.serde, r.encode)
			}
			if i == len(versions)-1 && r != w {
				e.withLatest(t, topic, w, r, java, level != "FORWARD" && from == i-1)
			}
		}
	}
}

// forJava spells out two things that the serde takes for granted: a type that the writer has renamed with an alias is
// the same type, and a union that begins with null has the default null.
func (t *avroType) forJava(written *avroType) *avroType {
	reader := t.clone()
	for _, r := range reader.all() {
		if w := written.find(r.id); w != nil && w.name != r.name {
			r.alias = w.name
		}
		for i, f := range r.fields {
			if f.of.kind == "union" && f.of.parts[0].kind == "null" {
				r.fields[i].preset = "null"
			}
		}
	}
	return reader
}

func (e *avroEvolution) askJava(t *testing.T, w, r *avroVersion) []string {
	parts := []string{w.text, r.forJava(w.avroType).String()}
	for _, record := range w.records {
		parts = append(parts, hex.EncodeToString(record))
	}
	_, err := fmt.Fprintln(e.toJava, strings.Join(parts, "\t"))
	require.NoError(t, err)
	line, err := e.fromJava.ReadString('\n')
	require.NoError(t, err, "%s\n%s", w.text, r.text)
	return strings.Split(strings.TrimRight(line, "\r\n"), "\t")
}

func (e *avroEvolution) fault(kind, format string, args ...any) {
	kind = "FAULT: " + kind
	e.counts[kind]++
	if e.faults[kind] == "" {
		e.faults[kind] = fmt.Sprintf(format, args...)
	}
}

// throughJSON does what "consume --decode | produce" does.
func (e *avroEvolution) throughJSON(t *testing.T, topic string, w *avroVersion) {
	for i, record := range w.records {
		frame, err := e.command.Frame(t.Context(), topic+"-value", w.framed(i), nil)
		require.NoError(t, err, w.text)
		text, err := frame.Decode(w.framed(i))
		require.NoError(t, err, "%s %s", topic, w.text)
		again, err := frame.Encode(text)
		require.NoError(t, err, "%s %s %s", topic, w.text, text)
		if want, got := showAvro(w.avroType, record), showAvro(w.avroType, again[5:]); want != got {
			e.fault("JSON changes a value", "%s\n%s\nwant %s\ngot  %s", topic, w.text, want, got)
		}
		e.counts["records through JSON"]++
	}
}

// withLatest lets a program with the schema w write with the latest version. checked says that the registry has found
// that the latest version reads w.
func (e *avroEvolution) withLatest(t *testing.T, topic string, w, latest *avroVersion, java []string, checked bool) {
	s, err := avroserde.New[any](e.registry, w.text, serde.UseLatest(true))
	require.NoError(t, err)
	encode, err := s.Encoder(t.Context(), topic)
	if err != nil {
		if checked && !textAndDecimal.MatchString(err.Error()) {
			e.fault("UseLatest refuses a compatible version", "%s\n%s\n%s\n%v", topic, w.text, latest.text, err)
		}
		e.counts["UseLatest: Encoder refuses a version that cannot hold all values"]++
		return
	}
	for i := range w.records {
		e.judge("UseLatest", avroCase{topic, w, latest, i, java[i]}, w.serde, encode)
	}
}

// avroCase is a record of the version w, and Java's result for the version r.
type avroCase struct {
	topic  string
	w, r   *avroVersion
	record int
	java   string
}

func (e *avroEvolution) judge(how string, c avroCase, s *serde.Serde[any], encode func([]byte, any) ([]byte, bool, error)) {
	got := ""
	value, err := s.Decode(c.topic, nil, c.w.framed(c.record))
	if err == nil {
		var again []byte
		again, _, err = encode(nil, value)
		if err == nil {
			got = showAvro(c.r.avroType, again[5:])
		}
	}
	result, want := c.compare(got, err)
	if strings.HasPrefix(result, "agrees") || strings.HasPrefix(result, "differs") {
		e.counts[how+" "+result]++
		return
	}
	e.fault(how+" "+result, "%s\nwriter %s\nreader %s\nrecord %s\nwant   %s\ngot    %s %v",
		c.topic, c.w.text, c.r.text, showAvro(c.w.avroType, c.w.records[c.record]), want, got, err)
}

// compare returns the kind of the result, and Java's value.
func (c avroCase) compare(got string, err error) (result, want string) {
	payload, notHex := hex.DecodeString(c.java)
	switch {
	case notHex != nil && err != nil:
		return "agrees: both refuse the record", c.java
	case notHex != nil:
		return "takes a record that Java refuses", c.java
	}
	view := &avroView{b: payload, written: c.w.avroType}
	want = view.show(c.r.avroType)
	reason := c.reasonToRefuse(view)
	switch {
	case err != nil && reason != "":
		return reason, want
	case err != nil && textAndDecimal.MatchString(err.Error()): // in different branches of a union
		return textOrDecimal, want
	case err != nil && lostInWriting.MatchString(err.Error()):
		return wouldBeLost, want
	case err != nil:
		return "refuses a record: " + strings.Map(lowerLetters, err.Error()[max(0, len(err.Error())-25):]), want
	case reason == otherRecord:
		return "takes a record for another", want
	case got != want:
		return "changes a value", want
	case reason == textOrDecimal:
		return "takes a string for a decimal, or the reverse", want
	case got != showAvro(c.r.avroType, payload):
		return otherUnit, want
	}
	return "agrees: the same value", want
}

var (
	textAndDecimal = regexp.MustCompile(`is (string, which does not match decimal|decimal\S+, which does not match string)`)
	lostInWriting  = regexp.MustCompile(`^the value does not fit.*(has no symbol S|(float|double) cannot hold this)`)
)

// lowerLetters drops names and numbers from an error, so that errors of one kind are counted together.
func lowerLetters(r rune) rune {
	if r == ' ' || (r >= 'a' && r <= 'z') {
		return r
	}
	return -1
}

// reasonToRefuse looks for a listed difference in Java's result.
func (c avroCase) reasonToRefuse(java *avroView) string {
	written := &avroView{b: c.w.records[c.record]}
	written.show(c.w.avroType)
	for _, r := range java.met {
		if r.kind == "record" && timesMet(java, r.id) > timesMet(written, r.id) {
			return otherRecord
		}
		if w := c.w.find(r.id); w != nil && slices.Contains(written.met, w) && isTextAndDecimal(w, r) {
			return textOrDecimal
		}
	}
	if java.inexact {
		return tooPrecise
	}
	return ""
}

func timesMet(v *avroView, id int) (n int) {
	for _, t := range v.met {
		if t.id == id {
			n++
		}
	}
	return n
}

func isTextAndDecimal(a, b *avroType) bool {
	if b.kind == "string" {
		a, b = b, a
	}
	return a.kind == "string" && b.logical == "decimal"
}
