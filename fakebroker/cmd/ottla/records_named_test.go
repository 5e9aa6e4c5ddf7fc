package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes/shoptest"
)

var towns = []string{"Lyon", "Köln", "Lyon", "Porto"}

// startShop has an order for each town in the topic orders, and the empty topic other. It changes to the directory of
// shoptest.Files.
func startShop(t *testing.T) broker {
	k := startBroker(t, fakebroker.Topic("orders", 1), fakebroker.Topic("other", 1))
	for n, town := range towns {
		k.send(t, "orders", time.Now(), string(shoptest.Bytes(t, shoptest.NewOrder(n, town))))
	}
	t.Chdir(shoptest.Files(t))
	return k
}

func asOrders(args ...string) []string {
	return append(args, "--proto", "proto/shop/v1/order.proto", "--value-type", "Order")
}

func (b broker) requireOrders(t *testing.T, topic string, numbers ...int) {
	t.Helper()
	stored, err := b.Records(topic, 0, 0)
	require.NoError(t, err)
	require.Len(t, stored, len(numbers))
	for i, n := range numbers {
		shoptest.RequireEqual(t, shoptest.NewOrder(n, towns[n]), stored[i].Value)
	}
}

func TestPlainProtobufIsShownFoundAndSentBack(t *testing.T) {
	k := startShop(t)
	for filter, want := range map[string]string{"id = 18446744073709551614": "1 ", "ship_to = Lyon": "0 2 ", "state = PAID": "1 3 ",
		"lines.price.cents < -9223372036854775807": "0 ", "points.spent = -3": "3 ", "card = visa": "0 2 ",
		"placed > 2026-01-31T09:02:30Z": "3 ", "köln": "1 "} {
		require.Equal(t, want, succeeds(t, asOrders("consume", "orders", "-e", "-f", "%o ", "--filter", filter)...), filter)
	}

	values := succeeds(t, asOrders("consume", "orders", "-e")...)
	require.True(t, strings.HasPrefix(values, `{"id":"18446744073709551615","ship_to":"Lyon","state":"OPEN",`), values)
	succeeds(t, asOrders("produce", "other", fileWith(t, values))...)
	dump := fileWith(t, succeeds(t, asOrders("consume", "orders", "-e", "-o", "jsonl")...))
	succeeds(t, asOrders("produce", "other", "--input", "jsonl", dump)...)
	succeeds(t, asOrders("copy", "orders", "other", "--append", "--filter", "state = PAID")...)
	succeeds(t, "copy", "orders", "other", "--append", "--filter", "Lyon")
	k.requireOrders(t, "other", 0, 1, 2, 3, 0, 1, 2, 3, 1, 3, 0, 2)

	require.Contains(t, fails(t, cli.ExitFailed, "produce", "other", "--input", "jsonl", dump), "add --value-type shop.v1.Order")
	require.Contains(t, fails(t, cli.ExitFailed, "produce", "other", "--input", "jsonl", dump, "--proto", "buf.binpb", "--value-type", "Money"),
		"decoded as shop.v1.Order, and would be written as shop.common.Money")
	require.Contains(t, fails(t, cli.ExitFailed, asOrders("produce", "other", fileWith(t, `{"town":"Lyon"}`))...), `unknown field "town"`)
	require.Contains(t, fails(t, cli.ExitUsage, "consume", "orders", "--proto", "protoc.pb"), "The files have shop.common.Money, shop.v1.Order")
	require.Contains(t, fails(t, cli.ExitUsage, asOrders("produce", "other", "--value-schema", "latest")...), "use only one of")
}

func TestARecordThatDoesNotFitItsTypeIsShownAndCounted(t *testing.T) {
	k := startShop(t)
	k.send(t, "orders", time.Now(), "\xff\xff")
	code, out, errs := typed(t, "", asOrders("consume", "orders", "-e", "-o", "jsonl")...)
	require.Equal(t, cli.ExitFailed, code)
	require.Contains(t, out, `"value_base64":"//8="`)
	require.Regexp(t, `(?s)offset 4: the value is printed as it is: the bytes do not fit .*1 of the keys and values could not`, errs)
	succeeds(t, asOrders("produce", "other", "--input", "jsonl", fileWith(t, out))...)
	require.Equal(t, "<nil>=\xff\xff", k.stored(t, "other", 0)[4])

	copyPaid := asOrders("copy", "orders", "other", "--append", "--filter", "state = PAID")
	require.Contains(t, fails(t, cli.ExitFailed, copyPaid...), "orders-0:4: the filter cannot read the value")
	code, _, errs = typed(t, "", append(copyPaid, "--bad-records", "skip")...)
	require.Zero(t, code, errs)
	require.Contains(t, errs, "--bad-records skip has applied to 1 record")
}

func TestASearchSaysWhatItCouldNotFind(t *testing.T) {
	startShop(t)
	const blind = `(?s)no record of 4 has a field "ship_to".*cannot see the fields of 4 binary values.*--value-type`
	require.Regexp(t, blind, refused(t, "", "consume orders -e --filter ship_to=Lyon"))
	require.Regexp(t, `(?s)its own -o: -o 0:0 .*--value-type, or add --bad-records skip`, refused(t, "", "copy orders other --filter ship_to=Lyon"))
	require.Regexp(t, blind, said(t, "copy orders other --filter ship_to=Lyon --bad-records skip"))
	line(t, "", "consume orders -e --key nobody --filter ship_to=Lyon")
}

func TestKeysAreJavaNumbersAndOneCanBeChosen(t *testing.T) {
	k := startShop(t)
	succeeds(t, "produce", "other", "-k", ":", "--key-type", "long", fileWith(t, "4:a\n42:b\n4294967296:c\n4:d\n"))
	require.Equal(t, "\x00\x00\x00\x00\x00\x00\x00\x2a=b", k.stored(t, "other", 0)[1])
	require.Equal(t, "4 a\n4 d\n", succeeds(t, "consume", "other", "-e", "-K", " ", "--key-type", "other=int64", "--key", "4"))

	// This key begins like a schema id, and there is no registry.
	succeeds(t, "copy", "other", "orders", "--append", "--key-type", "int64", "--key", "4294967296")
	require.Equal(t, []string{"\x00\x00\x00\x01\x00\x00\x00\x00=c"}, k.stored(t, "orders", 0)[len(towns):])

	require.Contains(t, fails(t, cli.ExitUsage, "consume", "other", "--key", "4", "-g", "g"), "takes no group")
	require.Contains(t, fails(t, cli.ExitUsage, "produce", "other", "--key-type", "long"), "has no keys")
	require.Contains(t, fails(t, cli.ExitFailed, "consume", "other", "-e", "-K:", "--key-type", "int32"), "has 8 bytes, and the type int32 has 4")
}

func TestAProfileKeepsTheTypesOfTopics(t *testing.T) {
	k := startShop(t)
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	set := []string{"profiles", "set", "shop", "-b", k.Addrs()[0], "--proto", "proto"}
	require.Contains(t, fails(t, cli.ExitUsage, append(set, "--value-type", "Order")...), "TOPIC=Order")
	require.Contains(t, fails(t, cli.ExitUsage, append(set, "--value-type", "orders=Ordr")...), "shop.v1.Order")
	succeeds(t, append(set, "--value-type", "orders=Order", "--key-type", "orders=int64")...)
	require.Regexp(t, `ottla.value.type.orders +Order`, succeeds(t, "profiles", "describe", "shop"))

	files, err := filepath.Abs("proto")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	t.Setenv("OTTLA_PROFILE", "shop")
	succeeds(t, "produce", "orders", fileWith(t, `{"shipTo":"Graz"}`))
	last := []string{"consume", "orders", "-e", "-o", fmt.Sprint(len(towns))}
	require.Contains(t, succeeds(t, last...), `"ship_to":"Graz"`)
	require.Equal(t, "\x12\x04Graz\n", succeeds(t, append(last, "--value-type", "bytes")...))

	require.NoError(t, os.RemoveAll(files))
	require.Contains(t, fails(t, cli.ExitUsage, last...), files)
	require.Contains(t, fails(t, cli.ExitUsage, last...), "of your profile")
	succeeds(t, "consume", "other", "-e")
	succeeds(t, "profiles", "set", "shop", "-X", "client.id=ann")
}

func TestADumpKeepsTextThatDoesNotFitItsType(t *testing.T) {
	k := startShop(t)
	succeeds(t, "topics", "create", "mixed")
	succeeds(t, "produce", "mixed", "-k", "|", fileWith(t, `42|{"ship_to":"Graz"}`+"\n"+`|{}`+"\n"))
	_, dump, _ := typed(t, "", asOrders("consume", "mixed", "-e", "-o", "jsonl", "--key-type", "int64")...)
	succeeds(t, asOrders("produce", "other", "--input", "jsonl", "--key-type", "int64", fileWith(t, dump))...)
	require.ElementsMatch(t, strings.Fields(succeeds(t, "consume", "mixed", "-e", "-K", "=")), k.stored(t, "other", 0))
}

func TestAFilterFindsTextInAFieldOfBytes(t *testing.T) {
	startShop(t)
	require.NoError(t, os.WriteFile("mail.proto", []byte(`syntax = "proto3"; message Mail { string id = 1; bytes body = 6; }`), 0o600))
	asMail := func(args ...string) []string { return append(args, "--proto", "mail.proto", "--value-type", "Mail") }
	succeeds(t, asMail("produce", "other", fileWith(t, `{"id":"mail-20","body":"/wBIZWxsbw=="}`))...)
	require.Equal(t, "0", succeeds(t, asMail("consume", "other", "-e", "-f", "%o", "--filter", "hello")...))
	require.Empty(t, succeeds(t, asMail("consume", "other", "-e", "--filter", "mail-202")...), "the tag of the body is the digit 2")
}

func TestACopyTranslatesSchemaIDsInSpiteOfANamedType(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `"string"`, "registry register - -s sales-value --type avro")
	line(t, "", "topics create sales")
	line(t, `"Lyon"`, "produce sales --value-schema latest")
	line(t, "", "copy sales copied --create --register --value-type int32 %s", to)
	require.Equal(t, `"Lyon"`+"\n", printed(t, "consume copied -e --decode %s", at))
}

func TestAProtobufKeyIsFoundAsItWasWrittenAndItsOneofIsAWarning(t *testing.T) {
	k := startShop(t)
	const file = `syntax = "proto3"; message Key { oneof id { string user_id = 1; } string tenant = 2; int32 shard = 3; }`
	require.NoError(t, os.WriteFile("key.proto", []byte(file), 0o600))
	withKey := func(key string, args ...string) []string {
		return append(args, "--proto", "key.proto", "--key-type", "Key", "--key", key)
	}
	for _, key := range []string{`{"userId":"ann"}`, `{"userId":"bob","tenant":"t"}`} {
		code, _, errs := typed(t, "text\n", withKey(key, "produce", "other")...)
		require.Zero(t, code, errs)
		require.Contains(t, errs, "Java and Python may write other bytes")
		require.Equal(t, "text\n", succeeds(t, withKey(key, "consume", "other", "-e")...))
	}

	// The filter need not read the values, which do not fit their type.
	succeeds(t, withKey(`{"userId":"ann"}`, "copy", "other", "orders", "--append", "--value-type", "int64")...)
	require.Equal(t, []string{"\n\x03ann=text"}, k.stored(t, "orders", 0)[len(towns):])

	code, _, errs := typed(t, "text\n", "produce", "orders", "--proto", "proto", "--key-type", "Money", "--key", "{}")
	require.Zero(t, code, errs)
	require.NotContains(t, errs, "warning")

	dump := fileWith(t, succeeds(t, "consume", "other", "-e", "-o", "jsonl"))
	require.Contains(t, fails(t, cli.ExitFailed, "produce", "other", "--input", "jsonl", "--key-type", "int64", dump), "--key-type bytes")
}
