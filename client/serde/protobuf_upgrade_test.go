package serde_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// released is what the serde and the registry of a release have written.
type released struct {
	Files    map[string]string
	Requests []struct{ Key, Value string } // the paths and bodies of the registrations
	Topic    []struct{ Key, Value string } // _schemas
	Records  []releasedRecord
}

type releasedRecord struct {
	Topic, File, Message, Content string
	Normalize, UseLatest          bool
	Data                          []byte
}

func readReleased() (old released) {
	must(0, json.Unmarshal(must(os.ReadFile("testdata/released_protobuf.json")), &old))
	return old
}

// upgraded returns a record's value, and the Serde that its program has today.
func (old released) upgraded(r *serde.Registry, x releasedRecord, opts ...serde.Option) (
	*dynamicpb.Message, *serde.Serde[*dynamicpb.Message]) {
	m := messageIn(old.Files, x.File, x.Message, x.Content)
	return m, must(protoserde.New(r, m, append(opts, serde.Normalize(x.Normalize), serde.UseLatest(x.UseLatest))...))
}

// withReleasedData runs a test with today's registry on the release's topic.
func withReleasedData(t *testing.T, test func(*testing.T, released, *serde.Registry)) {
	synctest.Test(t, func(t *testing.T) {
		old, quiet := readReleased(), slog.New(slog.DiscardHandler)
		cl := must(client.New(client.Cluster(fakebroker.Start(t)), client.Logger(quiet)))
		defer cl.Close()
		require.NoError(t, must(registry.New(t.Context(), cl, registry.Logger(quiet))).Close()) // it creates the topic
		p := must(producer.New(cl))
		defer p.Close()
		for _, r := range old.Topic {
			must(p.Send(t.Context(), producer.Record{Topic: "_schemas", Key: []byte(r.Key), Value: []byte(r.Value)}))
		}
		server := must(registry.New(t.Context(), cl, registry.Logger(quiet)))
		defer server.Close()
		r := scripted(server.RoundTrip)
		before := must(r.LatestSchemas(t.Context()))
		test(t, old, r)
		require.Equal(t, before, must(r.LatestSchemas(t.Context())), "no new subject, and no new version")
	})
}

func TestProtobufWritesAndReadsAsTheReleaseIfItCountsMapEntries(t *testing.T) {
	withReleasedData(t, func(t *testing.T, old released, r *serde.Registry) {
		for _, x := range old.Records {
			for _, register := range []bool{true, false} {
				m, s := old.upgraded(r, x, serde.CountMapEntries(true), serde.AutoRegister(register))
				require.Equal(t, x.Data, encode(t, s, x.Topic, m), "%+v", x)
				require.True(t, proto.Equal(m, decode(t, s, x.Topic, x.Data)), "%+v", x)
			}
		}
	})
}

func TestProtobufReadsOldIndexesUnlessJavaReadsAnotherMessage(t *testing.T) {
	withReleasedData(t, func(t *testing.T, old released, r *serde.Registry) {
		for _, x := range old.Records {
			m, s := old.upgraded(r, x)
			require.Equal(t, x.Data[:5], encode(t, s, x.Topic, m)[:5], "the same id")
			if x.Message == "shop.Event.Created" {
				require.Equal(t, "shop.Event.Deleted", must(s.RecordName(x.Topic, nil, x.Data)))
				waits(t, "use serde.CountMapEntries(true)")(s.Decode(x.Topic, nil, x.Data))
			} else {
				require.True(t, proto.Equal(m, decode(t, s, x.Topic, x.Data)), "%+v", x)
			}
		}
	})
}

func TestAReleasedProgramAddsNoVersionToAnUpgradedRegistry(t *testing.T) {
	withReleasedData(t, func(t *testing.T, old released, r *serde.Registry) {
		for _, q := range old.Requests {
			var found serde.Schema
			require.NoError(t, r.Request(t.Context(), "POST", q.Key, json.RawMessage(q.Value), &found))
			require.Equal(t, 1, found.Version)
		}
	})
}

// Another registry may take the text of a file and its descriptor for two schemas.
func TestProtobufSendsTheDescriptorThatTheReleaseRegistered(t *testing.T) {
	old := readReleased()
	for _, mayLookUp := range []bool{true, false} {
		r := scripted(func(q *http.Request) (*http.Response, error) {
			if q.Method == "POST" {
				body := string(must(io.ReadAll(q.Body)))
				sent := func(r struct{ Key, Value string }) bool { return r.Value == body }
				require.True(t, slices.ContainsFunc(old.Requests, sent), "%s %s", q.URL, body)
				if !mayLookUp && !strings.HasSuffix(q.URL.Path, "/versions") {
					return respond(http.StatusForbidden, `{"error_code":40301,"message":"denied"}`)
				}
			}
			text := must(json.Marshal(old.Files["event.proto"]))
			return respond(http.StatusOK, `{"id":1,"version":1,"schemaType":"PROTOBUF","schema":`+string(text)+`}`)
		})
		for _, x := range old.Records {
			m, s := old.upgraded(r, x)
			encode(t, s, x.Topic, m)
		}
	}
}

// The manual's way off the option: the next version has a text in which both ways to count agree.
func TestProtobufNeedsNoOptionForANewVersion(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		must(s.Register(t.Context(), "events-value", serde.Schema{Type: serde.Protobuf, Text: eventProto}))
		m := message(strings.Replace(eventProto, "id = 1;", "id = 1; bool gift = 2;", 1), "shop.Event.Created", "id: 7")
		for _, counts := range []bool{true, false} {
			events := must(protoserde.New(s.Registry, m, serde.CountMapEntries(counts)))
			data := encode(t, events, "events", m)
			require.Equal(t, "\x00\x00\x00\x00\x02\x04\x00\x02\x08\x07", string(data))
			require.True(t, proto.Equal(m, decode(t, events, "events", data)))
		}
	})
}

// A lookup also finds a subject of another context, whose ids mean other schemas here.
func TestProtobufRegistersWhatAnotherContextHas(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		must(s.Register(t.Context(), "events-value", serde.Schema{Type: serde.Protobuf, Text: eventProto}))
		must(s.Register(t.Context(), ":.staging:money-value", serde.Schema{Type: serde.Protobuf, Text: moneyProto}))
		m := message(moneyProto, "shop.Money", "")
		require.Equal(t, "\x00\x00\x00\x00\x02\x00", string(encode(t, must(protoserde.New(s.Registry, m)), "money", m)))
		require.Contains(t, must(s.ByID(t.Context(), 2)).Text, "message Money")
	})
}

func TestProtobufDoesNotEvadeARuleWithAnOlderVersion(t *testing.T) {
	const rules = `{"domainRules":[{"name":"pii","kind":"TRANSFORM","type":"ENCRYPT","mode":"WRITEREAD"}]}`
	withSite(t, func(t *testing.T, s *site) {
		must(s.Register(t.Context(), "money-value", serde.Schema{Type: serde.Protobuf, Text: moneyProto}))
		next := map[string]any{"schemaType": serde.Protobuf, "schema": moneyProto, "ruleSet": json.RawMessage(rules)}
		require.NoError(t, s.Request(t.Context(), "POST", "/subjects/money-value/versions", next, nil))
		_, err := must(protoserde.New(s.Registry, message(moneyProto, "shop.Money", ""))).Encoder(t.Context(), "money")
		require.ErrorContains(t, err, "ENCRYPT")
	})
}

func TestProtobufKeepsTheIndexesOfMessagesBeforeAMap(t *testing.T) {
	const messages, labels = "message Created {} message Deleted {}", "map<string, string> labels = 1;"
	for _, body := range []string{messages + labels, "map<int32, bool> flags = 2;" + messages + labels} {
		withSite(t, func(t *testing.T, s *site) {
			file := `syntax = "proto3"; package shop; message Event {` + body + "}"
			for _, name := range []string{"shop.Event.Created", "shop.Event.Deleted"} {
				m := message(file, name, "")
				for _, counts := range []bool{true, false} {
					events := must(protoserde.New(s.Registry, m, serde.CountMapEntries(counts)))
					data := encode(t, events, "events", m)
					require.Equal(t, []byte{4, 0, byte(2 * m.Descriptor().Index())}, data[5:], body)
					require.Equal(t, name, must(events.RecordName("events", nil, data)))
				}
				normalized := must(protoserde.New(s.Registry, m, serde.CountMapEntries(true), serde.Normalize(true)))
				_, err := normalized.Encoder(t.Context(), "normalized")
				require.ErrorContains(t, err, "declares a map after")
			}
		})
	}
}
