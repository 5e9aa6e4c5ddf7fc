package console

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes/shoptest"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/producer"
)

func TestPlainProtobufIsShownFoundAndSentBack(t *testing.T) {
	const markup = `</textarea><img src=x onerror='window.hacked=1'>`
	s := newShop(t, fakebroker.Topic("untyped", 1))
	types, err := datatypes.Names{Files: []string{filepath.Join(shoptest.Files(t), "proto")}, Types: map[datatypes.Place]string{
		{Topic: "orders", Side: schemajson.Key}: "int64", {Topic: "orders", Side: schemajson.Value}: "Order"}}.Load()
	require.NoError(t, err)
	server := console.Start(t, s.k, console.Bootstrap("localhost:9092"))
	datatypes.UseInConsole(server.Console, types)
	s.tab = newTab(t, server.URL)
	send := func(topic string, key int, value []byte) {
		r := producer.Record{Topic: topic, Key: binary.BigEndian.AppendUint64(nil, uint64(key)), Value: value}
		_, err := s.p.Send(t.Context(), r.To(0))
		require.NoError(t, err)
	}
	send("orders", 4710, []byte("\xff\xffno order"))
	for n, town := range []string{"Lyon", markup, "Köln"} {
		send("orders", 4711+n, shoptest.Bytes(t, shoptest.NewOrder(n, town)))
		send("untyped", 4711+n, shoptest.Bytes(t, shoptest.NewOrder(n, town)))
	}
	const inert = `!window.hacked && !$('body script, img')`
	pictures := func(name string) {
		for _, width := range []int64{390, 1280} {
			s.do(chromedp.EmulateViewport(width, 800))
			s.picture(fmt.Sprint(name, "-", width))
		}
	}

	s.open("/topics/orders")
	s.sees("#undecoded", "1 of 4 records")
	s.click("#rows tr:nth-child(2) td:last-child")
	s.sees("#panel", markup)
	s.sees("#panel", `"id": "18446744073709551614"`)
	pictures("protobuf")

	s.open("/topics/orders")
	s.press("flines.price.cents = -9223372036854775807" + kb.Enter + kb.Escape)
	s.until(`location.search.endsWith('807') && $('#rows').rows.length == 1`)
	pictures("protobuf-search")
	s.press("j")
	s.sees("#panel h2", "offset 2")
	s.press("e")
	s.until(`$('#value:focus')`)
	s.press(" ") // an unchanged text would keep its bytes
	pictures("protobuf-send")
	s.click("#panel form .go")
	s.sees("#toast", "offset 4")
	sent, err := s.k.Records("orders", 0, 4)
	require.NoError(t, err)
	require.EqualValues(t, 4712, binary.BigEndian.Uint64(sent[0].Key))
	shoptest.RequireEqual(t, shoptest.NewOrder(1, markup), sent[0].Value)
	require.True(t, eval[bool](s.tab, inert))

	s.open("/topics/orders?filter=value.id%3D42")
	s.sees(".empty", `has a field "value.id"`)
	pictures("no-match")

	s.open("/topics/untyped")
	s.sees("#rows", markup)
	s.until(`$$('#rows td:last-child .hex').every(e => getComputedStyle(e).display == 'inline')`) // an ellipsis would replace a whole box
	pictures("hex-rows")
	s.click("#rows tr:nth-child(2) td:last-child")
	s.sees("#panel", "hex")
	pictures("hex")
	require.True(t, eval[bool](s.tab, inert))

	s.open("/topics")
	s.sees("#list", "bytes")
	pictures("sizes")
}
