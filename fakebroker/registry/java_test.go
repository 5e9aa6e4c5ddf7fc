package registry_test

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// recording is what Confluent's Java serializers did with a case. testdata/java/README.md says how it was made.
type recording struct {
	Sent   []version `json:",omitempty"` // what Java registered in our registry
	Stored []version `json:",omitempty"` // what Confluent's code stored for the setup and for Java

	Ours   exchange // with our registry
	Theirs exchange // with the texts of Stored
}

// exchange is one record in each direction.
type exchange struct {
	Java  written
	Ottla written `json:",omitzero"`
	// Served is the schema that Java fetched for Ottla's record. It read a record with that Name and Value.
	Served, Name string          `json:",omitempty"`
	Value        json.RawMessage `json:",omitempty"`
	Error        string          `json:",omitempty"` // of Java's deserializer
}

type written struct {
	Data, Header hexBytes `json:",omitempty"`
	Error        string   `json:",omitempty"`
}

type hexBytes []byte

func (h hexBytes) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h), nil }

func (h *hexBytes) UnmarshalText(text []byte) (err error) {
	*h, err = hex.AppendDecode(nil, text)
	return err
}

func javaCases() []javaCase { return slices.Concat(avroCases(), protobufCases(), jsonCases()) }

func recordings(t *testing.T) (all map[string]recording) {
	text, err := os.ReadFile("testdata/java/records.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &all))
	return all
}

// sameJSON compares numbers by their digits, so large integers stay exact.
func sameJSON(t *testing.T, want, got string) {
	t.Helper()
	parse := func(text string) (v any) {
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		require.NoError(t, d.Decode(&v), text)
		return v
	}
	require.Equal(t, parse(want), parse(got))
}

// peerRegistry returns a registry whose topic begins with stored, and in which sent is then registered.
func peerRegistry(t *testing.T, stored, sent []version) (*registry.Registry, *serde.Registry) {
	k := fakebroker.Start(t, cheap, fakebroker.TopicWith(
		fakebroker.TopicSpec{Name: "_schemas", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}))
	quiet := slog.New(slog.DiscardHandler)
	cl, err := client.New(client.Cluster(k), client.Logger(quiet))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	p, err := producer.New(cl)
	require.NoError(t, err)
	for _, v := range stored {
		key := fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, v.Subject, v.Version)
		require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "_schemas", Key: key, Value: v.json(t)}, nil))
	}
	require.NoError(t, p.Close())
	r, err := registry.New(t.Context(), cl, registry.Logger(quiet))
	require.NoError(t, err)
	t.Cleanup(func() { r.Close() })
	for _, v := range sent {
		path := fmt.Sprintf("/subjects/%s/versions?normalize=%t", url.PathEscape(v.Subject), v.Normalize)
		v.Subject, v.Normalize = "", false // they are in the path
		status, response := call(r, "POST", path, string(v.json(t)))
		require.Equal(t, http.StatusOK, status, response)
	}
	schemas, err := serde.NewRegistry(serde.URL("http://registry"), serde.Transport(r))
	require.NoError(t, err)
	return r, schemas
}

func (v version) json(t *testing.T) []byte {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return b
}

// beforeOttla returns what our registry must have before Ottla writes.
func (c javaCase) beforeOttla(r recording) []version {
	if c.foreign {
		return r.Sent
	}
	return c.Setup
}

// served returns the text of the schema that a record names.
func served(t *testing.T, r http.Handler, w written) string {
	path := ""
	if h := w.Header; h != nil {
		path = fmt.Sprintf("/schemas/guids/%x-%x-%x-%x-%x", h[1:5], h[5:7], h[7:9], h[9:11], h[11:17])
	} else {
		path = fmt.Sprint("/schemas/ids/", w.Data[4])
	}
	var v version
	_, response := call(r, "GET", path, "")
	require.NoError(t, json.Unmarshal([]byte(response), &v))
	return v.Schema
}

func TestJavasRecordsAreRead(t *testing.T) {
	all := recordings(t)
	read := func(c javaCase, stored, sent []version, w written) func(*testing.T) {
		return inBubble(func(t *testing.T) {
			require.NotEmpty(t, w.Data, w.Error)
			_, schemas := peerRegistry(t, stored, sent)
			require.NoError(t, c.program(t, schemas).read(t, w, c.Record))

			frame, err := seam.Wrap(schemas).Frame(t.Context(), "t-value", w.Data, w.Header)
			require.NoError(t, err)
			text, err := frame.Decode(w.Data)
			require.NoError(t, err)
			sameJSON(t, cmp.Or(c.shown, c.Value), string(text))
			again, err := frame.Encode(text)
			require.NoError(t, err)
			require.Equal(t, w.Data, hexBytes(again))
		})
	}
	both := wiretest.Effort(t, false, true) // the quick sample reads with one registry, and writes with the other
	for i, c := range javaCases() {
		r := all[c.Name]
		if both || i%2 == 0 {
			t.Run(c.Name+"/our registry", read(c, nil, slices.Concat(c.Setup, r.Sent), r.Ours.Java))
		}
		if both || i%2 == 1 {
			t.Run(c.Name+"/Confluent's texts", read(c, r.Stored, nil, r.Theirs.Java))
		}
	}
}

// If the bytes or the served text change, Java has to read them again: see testdata/java/README.md.
func TestOttlaWritesWhatJavaHasRead(t *testing.T) {
	all := recordings(t)
	write := func(c javaCase, stored, sent []version, seen exchange) func(*testing.T) {
		return inBubble(func(t *testing.T) {
			r, schemas := peerRegistry(t, stored, sent)
			w, err := c.program(t, schemas).write(t, c.Header)
			require.NoError(t, err)
			require.Equal(t, seen.Ottla, w)
			require.Equal(t, seen.Served, served(t, r, w))
			require.Empty(t, seen.Error)
			require.Equal(t, c.Record, seen.Name)
			sameJSON(t, c.Value, string(seen.Value))
		})
	}
	both := wiretest.Effort(t, false, true)
	for i, c := range javaCases() {
		r := all[c.Name]
		if both || i%2 == 1 {
			t.Run(c.Name+"/our registry", write(c, nil, c.beforeOttla(r), r.Ours))
		}
		if both || i%2 == 0 {
			t.Run(c.Name+"/Confluent's texts", write(c, r.Stored, nil, r.Theirs))
		}
	}
}

func TestBothSidesRefuseAContractThatEncrypts(t *testing.T) {
	seen := recordings(t)[encrypted.Name].Ours
	require.Contains(t, seen.Java.Error, "Could not find rule executor of type ENCRYPT")
	require.Contains(t, seen.Error, "Could not find rule executor of type ENCRYPT")
	synctest.Test(t, func(t *testing.T) {
		_, schemas := peerRegistry(t, nil, encrypted.Setup)
		p := encrypted.program(t, schemas)
		_, err := p.write(t, false)
		require.ErrorContains(t, err, "rule")
		require.ErrorContains(t, p.read(t, seen.Ottla, encrypted.Record), "rule")
	})
}

func inBubble(test func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) { synctest.Test(t, test) }
}

// Each line has Confluent's result beside ours, so a new difference shows in the file.
func TestOddSchemasAreJudgedAsRecorded(t *testing.T) {
	text, err := os.ReadFile("testdata/java/schemas.txt")
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		r, _ := peerRegistry(t, nil, nil)
		statuses := map[string]int{"takes": http.StatusOK, "refuses": http.StatusUnprocessableEntity}
		for i, line := range strings.Split(string(text), "\n") {
			if line == "" || line[0] == '#' {
				continue
			}
			words := strings.SplitN(line, " ", 4)
			status, response := call(r, "POST", fmt.Sprintf("/subjects/s%d/versions", i), body(t, words[0], words[3]))
			if status != statuses[words[2]] {
				t.Errorf("%s: %d %s", line, status, response)
			}
		}
	})
}
