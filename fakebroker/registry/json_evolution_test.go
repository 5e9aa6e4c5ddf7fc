package registry_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Each seed draws a schema, a chain of changes, and values that are valid by construction. Each value must arrive as it
// left: through the serde of each version that the registry accepts, and through the JSON of consume and produce.
func TestEvolutionOfJSONSchemas(t *testing.T) {
	var total counts
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 12, 150))
	for part := range slices.Chunk(seeds, 500) { // a registry keeps all its schemas in memory
		t.Run(fmt.Sprint("from ", part[0]), func(t *testing.T) {
			r := startRegistry(t)
			for _, seed := range part {
				c := chain{Registry: r, tool: seam.Wrap(r), topic: fmt.Sprint("t", seed), counts: &total}
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { c.run(t, rand.New(rand.NewPCG(seed, 43))) })
			}
		})
	}
	t.Logf("%d chains: %+v", len(seeds), total)
	if len(seeds) >= 100 {
		require.Greater(t, total.accepted, len(seeds))
		require.Positive(t, total.refused)
	}
}

type counts struct{ accepted, refused, values int }

func startRegistry(t *testing.T) *serde.Registry {
	quiet := slog.New(slog.DiscardHandler)
	cl, err := client.New(client.Cluster(fakebroker.Start(t, cheap)), client.Logger(quiet))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Close()) })
	server, err := registry.New(t.Context(), cl, registry.Logger(quiet))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	r, err := serde.NewRegistry(serde.URL("http://registry"), serde.Transport(server))
	require.NoError(t, err)
	return r
}

// chain is the history of one subject.
type chain struct {
	*serde.Registry
	*counts
	tool    *seam.Client
	topic   string
	samples []sample
}

// sample is a record as another language has written it.
type sample struct {
	text, data []byte
	offFormat  bool // a string does not have its format, so our writers may refuse it
}

func (c *chain) run(t *testing.T, rng *rand.Rand) {
	d := &drawer{Rand: rng, dialect: pick(rng, dialects...), sloppy: rng.IntN(3) == 0}
	root := d.object(2)
	for step := range 4 {
		next := root.clone()
		if step > 0 {
			d.change(next)
		}
		text := d.text(next)
		stored, err := c.Register(t.Context(), c.topic+"-value", serde.Schema{Type: serde.JSON, Text: text})
		if step > 0 && err != nil {
			require.ErrorContains(t, err, "incompatible", text)
			c.refused++
			continue
		}
		require.NoError(t, err, text)
		c.accepted += min(step, 1)
		root = next
		for range 2 {
			d.offFormat = false
			value := marshal(d.value(root))
			data := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(stored.ID)), value...)
			c.samples = append(c.samples, sample{value, data, d.offFormat})
		}
		c.check(t, text, d.sloppy)
	}
}

// check reads all records so far with the newest version, and writes them again with it.
func (c *chain) check(t *testing.T, newest string, sloppy bool) {
	own := newest
	if sloppy {
		own = "" // a program's own schema must be clean
	}
	s, err := jsonserde.New[map[string]any](c.Registry, own, serde.UseLatest(true))
	require.NoError(t, err, newest)
	encode, err := s.Encoder(t.Context(), c.topic)
	require.NoError(t, err, newest)
	frame, err := schemajson.Frame(t.Context(), c.tool, schemajson.Choice{Subject: c.topic + "-value"})
	require.NoError(t, err, newest)
	for _, x := range c.samples {
		c.values++
		story := fmt.Sprintf("value %s\nnewest schema %s", x.text, newest)
		v, err := s.Decode(c.topic, nil, x.data)
		require.NoError(t, err, story)
		require.Equal(t, exact(x.text), exact(marshal(v)), story)
		read, _, err := schemajson.Read(t.Context(), c.tool, c.topic, schemajson.Value, x.data, nil)
		require.NoError(t, err, story)
		shown := read.JSON
		require.Equal(t, exact(x.text), exact(shown), story)

		bySerde, _, serdeErr := encode(nil, v)
		byTool, toolErr := frame.Encode(shown)
		if x.offFormat && serdeErr != nil {
			require.Error(t, toolErr, story)
			continue
		}
		require.NoError(t, serdeErr, story)
		require.NoError(t, toolErr, story)
		require.Equal(t, exact(x.text), exact(bySerde[5:]), story)
		require.Equal(t, exact(x.text), exact(byTool[5:]), story)
	}
}

func marshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}

// exact returns the tokens of a JSON text, with each number as a fraction.
func exact(text []byte) (tokens []any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for token, err := d.Token(); err == nil; token, err = d.Token() {
		if n, ok := token.(json.Number); ok {
			fraction, _ := new(big.Rat).SetString(string(n))
			token = json.Number(fraction.RatString())
		}
		tokens = append(tokens, token)
	}
	return tokens
}
