package console

import (
	"net/url"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes/shoptest"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

func (s *site) sendToFirst(key, value []byte) {
	p, err := producer.New(s.cl)
	require.NoError(s, err)
	defer p.Close()
	_, err = p.Send(s.Context(), producer.Record{Topic: "orders", Key: key, Value: value}.To(0))
	require.NoError(s, err)
}

func TestNamedTypesAreShownFoundAndSent(t *testing.T) {
	file := filepath.Join(shoptest.Files(t), "protoc.pb")
	types, err := datatypes.Names{Files: []string{file}, Types: map[datatypes.Place]string{
		{Topic: "orders", Side: schemajson.Key}: "long", {Topic: "orders", Side: schemajson.Value}: "Order"}}.Load()
	require.NoError(t, err)
	bubble(t, func(s *site) {
		datatypes.UseInConsole(s.c, types)
		s.sendToFirst([]byte("\x00\x00\x00\x00\x00\x00\x00\x2a"), shoptest.Bytes(s, shoptest.NewOrder(0, "Lyon")))
		s.sendToFirst(nil, []byte("\xff\xffbroken"))
		s.shows("/topics/orders", "42", "18446744073709551615", "not decoded", "··broken", "shown as bytes: 1 of 2 records")
		s.shows("/topics/orders/records/0/1", "The bytes do not fit their schema (shop.v1.Order, Protobuf)")
		s.shows("/topics/orders/send", "int64", "shop.v1.Order, Protobuf")

		search := "/topics/orders?filter=" + url.QueryEscape("lines.item = pen-0")
		require.Len(s, api[struct{ Records []records.Record }](s, search).Records, 1)
		s.shows(search, "--key-type int64 --value-type shop.v1.Order --proto")
		s.shows("/topics/orders?filter=value.id%3D1", `No record of 2 has a field "value.id"`)

		s.post(303, "/topics/orders/send", "key-format", "schema", "key", "7", "value-format", "schema", "value", `{"ship_to":"Graz"}`,
			"value-message", file, "partition", "1")
		sent, err := s.k.Records("orders", 1, 0)
		require.NoError(s, err)
		require.Equal(s, "\x00\x00\x00\x00\x00\x00\x00\x07\x12\x04Graz", string(sent[0].Key)+string(sent[0].Value))
		require.Contains(s, s.post(400, "/topics/orders/send", "value-format", "schema", "value", `{"town":1}`), `unknown field "town"`)
	})
}

func TestBinaryDataShowsItsReadableCharacters(t *testing.T) {
	bubble(t, func(s *site) {
		s.sendToFirst(nil, []byte("\x08\x01\x12\x05Köln\x1a\x03<b>\u202e"))
		s.shows("/topics/orders?filter=k%C3%B6ln", "08 01 12 05 4b", "····Köln··<b>···")
		s.shows("/topics/orders/records/0/0", "08 01 12 05 4b c3 b6 6c 6e 1a", "····Köl n··<b>")
		s.shows("/topics/orders?filter=id%3D1", "cannot see the fields of 1 binary value", "--registry")
	})
}

func TestOnlyTheListOfTopicsAsksForSizes(t *testing.T) {
	bubble(t, func(s *site) {
		s.sendToFirst(nil, make([]byte, 5<<10))
		s.get("/groups")
		time.Sleep(time.Minute)
		require.Zero(s, s.k.Requests(wire.KeyDescribeLogDirs))

		s.shows("/topics?sort=size", "Size ↓", "5.1 KiB")
		require.InDelta(s, 5<<10, api[[]struct{ Bytes int }](s, "/topics")[0].Bytes, 100)
		time.Sleep(time.Minute)
		require.Less(s, int(s.k.Requests(wire.KeyDescribeLogDirs)), 3)
	})
}

func TestADeadLetterHasTheTypeOfItsSource(t *testing.T) {
	types, err := datatypes.Names{Files: []string{filepath.Join(shoptest.Files(t), "protoc.pb")}, Types: map[datatypes.Place]string{
		{Topic: "placed", Side: schemajson.Value}: "Order", {Topic: "paid", Side: schemajson.Value}: "Money",
		{Side: schemajson.Value}: "int32"}}.Load()
	require.NoError(t, err)
	bubble(t, func(s *site) {
		datatypes.UseInConsole(s.c, types)
		for _, sent := range [][2]string{{"placed", "\x12\x04Graz"}, {"paid", "\n\x03EUR"}} {
			r := order(sent[1])
			r.Headers = []producer.Header{{Key: "__dlq.errors.topic", Value: []byte(sent[0])}}
			s.write(r)
		}
		s.shows("/topics/orders", "ship_to", "currency")
		s.shows("/topics/orders/records/0/1", "shop.common.Money")
		s.shows("/topics/orders?filter=ship_to%3DGraz", "1 shown", "--value-type shop.v1.Order")
		require.NotContains(s, words(s.get("/topics/orders?from=start")), "--value-type shop", "no one type fits both")
	})
}
