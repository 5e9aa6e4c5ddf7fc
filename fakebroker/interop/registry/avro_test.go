package registry

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// post sends a schema and decodes the response.
func post(t *testing.T, url, schema string, answer any) {
	t.Helper()
	body, err := json.Marshal(map[string]string{"schema": schema})
	require.NoError(t, err)
	res, err := http.Post(url, "application/json", strings.NewReader(string(body)))
	require.NoError(t, err)
	defer res.Body.Close()
	require.Equal(t, http.StatusOK, res.StatusCode, schema)
	require.NoError(t, json.NewDecoder(res.Body).Decode(answer))
}

// A reader's schema is compatible with a writer's when Apache Avro for Java says so, and is stored as Java writes it.
func TestVerdictsOfApacheAvro(t *testing.T) {
	pairs := 2500
	if testing.Short() {
		pairs = 600
	}
	r := registry.Start(t, fakebroker.Start(t))
	var in strings.Builder
	var got []string
	for seed := range uint64(pairs) {
		// Both begin with the same draws, so they are alike; then one of them goes its own way.
		one := &author{Rand: rand.New(rand.NewPCG(seed/4, 1))}
		two := &author{Rand: rand.New(&detour{Source: rand.NewPCG(seed/4, 1), at: int(seed % 40), other: rand.NewPCG(seed, 2)})}
		reader, writer := one.record(0), two.record(0)
		if seed%2 == 0 {
			reader, writer = writer, reader
		}
		fmt.Fprintf(&in, "%s\t%s\n", reader, writer)
		var registered struct{ Schema string }
		post(t, fmt.Sprintf("%s/subjects/%d/versions", r.URL, seed), writer, &registered)
		var verdict struct {
			Compatible bool `json:"is_compatible"`
		}
		post(t, fmt.Sprintf("%s/compatibility/subjects/%d/versions/latest", r.URL, seed), reader, &verdict)
		got = append(got, map[bool]string{true: "COMPATIBLE\t", false: "INCOMPATIBLE\t"}[verdict.Compatible]+registered.Schema)
	}
	java := exec.Command("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", os.Getenv("OTTLA_AVRO_LIBS")+"/*", "peers/AvroPairs.java")
	java.Stdin = strings.NewReader(in.String())
	out, err := java.Output()
	require.NoError(t, err)
	want, sent := strings.Split(strings.TrimSpace(string(out)), "\n"), strings.Split(in.String(), "\n")
	require.Len(t, want, pairs)
	incompatible := 0
	for i := range got {
		require.Equal(t, want[i], got[i], "reader and writer: %s", sent[i])
		if strings.HasPrefix(want[i], "IN") {
			incompatible++
		}
	}
	t.Logf("%d pairs, %d of them incompatible, are judged alike", pairs, incompatible)
	require.Greater(t, incompatible, pairs/20)
}

// author writes Avro schemas at random, and changes them as people do.
type author struct {
	*rand.Rand
	names int
}

func (a *author) pick(list ...string) string { return list[a.IntN(len(list))] }

// kind returns a type and a default that fits it.
func (a *author) kind(depth int) (string, string) {
	switch n := a.IntN(12); {
	case depth > 3 || n < 5:
		k := a.pick("int", "long", "float", "double", "string", "bytes", "boolean")
		fits := map[string]string{"string": `"a"`, "bytes": `"b"`, "boolean": "true"}[k]
		if fits == "" {
			fits = "1"
		}
		if k == "long" && a.IntN(3) == 0 {
			return `{"type":"long","logicalType":"timestamp-millis","x":{"b":1,"a":[null,"é\n"]}}`, "1"
		}
		if k == "bytes" && a.IntN(3) == 0 {
			return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, 5+a.IntN(3), a.IntN(3)), `"b"`
		}
		return `"` + k + `"`, fits
	case n == 5:
		k, _ := a.kind(depth + 1)
		return `{"type":"array","items":` + k + `}`, "[]"
	case n == 6:
		k, _ := a.kind(depth + 1)
		return `{"type":"map","values":` + k + `,"p":true}`, "{}"
	case n == 7:
		return fmt.Sprintf(`{"type":"fixed","size":%d,%s}`, 1+a.IntN(2), a.name()), ""
	case n == 8:
		symbols := []string{`"A"`, `"B"`, `"C"`}[:1+a.IntN(3)]
		fallback := ""
		if a.IntN(3) == 0 {
			fallback = `,"default":"A"`
		}
		return fmt.Sprintf(`{"type":"enum",%s,"symbols":[%s]%s}`, a.name(), strings.Join(symbols, ","), fallback), `"A"`
	case n == 9:
		return a.record(depth + 1), ""
	}
	list := []string{`"null"`}
	for _, k := range []string{"int", "long", "string", "bytes", "double"} {
		if a.IntN(3) == 0 {
			list = append(list, `"`+k+`"`)
		}
	}
	if a.IntN(3) == 0 {
		list = append(list, a.record(depth+1))
	}
	return "[" + strings.Join(list, ",") + "]", "null"
}

// name is that of a type: few names, so that they meet in the other schema, and never twice in one.
func (a *author) name() string {
	a.names++
	name := fmt.Sprintf(`"name":"T%d"`, a.names)
	switch a.IntN(8) {
	case 0:
		name += `,"namespace":"other"`
	case 1:
		name = fmt.Sprintf(`"name":"full.T%d"`, a.names)
	case 2:
		name += fmt.Sprintf(`,"aliases":["T%d","x.Y"]`, a.names+1)
	}
	return name
}

func (a *author) record(depth int) string {
	name := a.name()
	var fields []string
	free := ""
	for _, f := range []string{"a", "b", "c", "d"} {
		if a.IntN(5) == 0 {
			free = f
			continue
		}
		k, fits := a.kind(depth)
		text := fmt.Sprintf(`{"name":"%s","type":%s`, f, k)
		if fits != "" && a.IntN(2) == 0 {
			text += `,"default":` + fits
		}
		if free != "" && a.IntN(3) == 0 {
			text += `,"aliases":["` + free + `"]`
			free = ""
		}
		if a.IntN(8) == 0 {
			text += `,"doc":"d","order":"` + a.pick("ascending", "descending", "ignore") + `","z":1`
		}
		fields = append(fields, text+"}")
	}
	return fmt.Sprintf(`{"type":"record",%s,"fields":[%s]}`, name, strings.Join(fields, ","))
}

// detour is a source that draws a few numbers from another one.
type detour struct {
	rand.Source
	other rand.Source
	at    int
}

func (d *detour) Uint64() uint64 {
	d.at--
	if n := d.Source.Uint64(); d.at != 0 {
		return n
	}
	return d.other.Uint64()
}
