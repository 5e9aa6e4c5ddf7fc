package datatypes_test

import (
	"encoding/binary"
	"encoding/hex"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes/shoptest"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
)

const (
	orderFile = "proto/shop/v1/order.proto"
	moneyFile = "proto/shop/common/money.proto"
)

func load(name string, files []string, importDirs ...string) (datatypes.Type, error) {
	set, err := datatypes.Names{Files: files, ImportDirs: importDirs,
		Types: map[datatypes.Place]string{{Side: schemajson.Value}: name}}.Load()
	return set.Of("orders", schemajson.Value), err
}

func write(t *testing.T, path string, content []byte) string {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, content, 0o644))
	return path
}

func read(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// requireReadsOrders checks the JSON of a record, and that it gives the same record again.
func requireReadsOrders(t *testing.T, files []string, importDirs ...string) {
	t.Helper()
	order, err := load("Order", files, importDirs...)
	require.NoError(t, err, files)
	want := shoptest.NewOrder(1, "Köln")
	reading, err := order.Read(shoptest.Bytes(t, want))
	require.NoError(t, err)
	require.JSONEq(t, `{"id":"18446744073709551614","ship_to":"Köln","state":"PAID",
		"lines":[{"item":"pen-1","price":{"currency":"EUR","cents":"-9223372036854775807"}},{"item":"ink"}],
		"points":{"bonus":"9007199254740993","spent":"-1"},"cash":{"currency":"","cents":"0"},
		"placed":"2026-01-31T09:01:00.123456789Z"}`, string(reading.JSON))

	again, err := order.Encode(reading.JSON)
	require.NoError(t, err)
	shoptest.RequireEqual(t, want, again)
}

func TestAMessageComesFromFilesDirectoriesAndDescriptorSets(t *testing.T) {
	t.Chdir(shoptest.Files(t))
	var set descriptorpb.FileDescriptorSet
	require.NoError(t, proto.Unmarshal([]byte(read(t, "protoc.pb")), &set))
	write(t, "image.json", []byte(protojson.Format(&set)))
	write(t, "proto/google/protobuf/timestamp.proto", []byte(`syntax = "proto3"; package google.protobuf; message Timestamp {}`))
	write(t, "proto/.cache/broken.proto", []byte("message {"))
	for _, files := range [][]string{{orderFile}, {orderFile, moneyFile, "./" + orderFile}, {"proto"}, {"."}, {"proto/shop/v1"},
		{"protoc.pb"}, {"buf.binpb"}, {"protoc.pb", "buf.binpb"}, {"image.json"}} {
		requireReadsOrders(t, files)
	}

	elsewhere := write(t, filepath.Join(t.TempDir(), "order.proto.txt"), []byte(read(t, orderFile)))
	requireReadsOrders(t, []string{elsewhere}, "proto")
	requireReadsOrders(t, []string{elsewhere, moneyFile})
}

func TestFilesAsWindowsSavesThemGiveTheSameResult(t *testing.T) {
	crlf := func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") }
	for name, save := range map[string]func(string) []byte{
		"CRLF":   func(s string) []byte { return []byte(crlf(s)) },
		"a mark": func(s string) []byte { return []byte("\ufeff" + crlf(s)) },
		"ANSI": func(s string) []byte {
			return []byte(strings.NewReplacer("€", "\x80", "ö", "\xf6").Replace(crlf(s)))
		},
		"UTF-16": func(s string) (b []byte) {
			for _, unit := range utf16.Encode([]rune("\ufeff" + crlf(s))) {
				b = binary.LittleEndian.AppendUint16(b, unit)
			}
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(shoptest.Files(t))
			write(t, orderFile, save(read(t, orderFile)))
			write(t, moneyFile, save(read(t, moneyFile)))
			requireReadsOrders(t, []string{orderFile})
		})
	}
}

func TestAnImportIsTheFileBesideItsImporter(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a", "b"} {
		write(t, name+"/common.proto", []byte(`syntax = "proto3"; package `+name+`; message Id { string of_`+name+` = 1; }`))
		write(t, name+"/event.proto", []byte(`syntax = "proto3"; package `+name+`; import "common.proto"; message Event { Id id = 1; }`))
	}
	event, err := load("b.Event", []string{"."})
	require.NoError(t, err)
	reading, err := event.Read([]byte("\n\x03\n\x01x"))
	require.NoError(t, err)
	require.JSONEq(t, `{"id":{"of_b":"x"}}`, string(reading.JSON))

	_, err = load("Event", []string{"."})
	require.ErrorContains(t, err, "write one of a.Event, b.Event")
}

func TestAnErrorNamesTheFileOrTheCandidates(t *testing.T) {
	t.Chdir(shoptest.Files(t))
	alone := write(t, filepath.Join(t.TempDir(), "order.proto"), []byte(read(t, orderFile)))
	partial := &descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{
		protodesc.ToFileDescriptorProto(shoptest.File_shop_v1_order_proto)}}
	write(t, "deep/b.proto", []byte("syntax = \"proto3\";\nmessage B { int32 = 1; }"))
	write(t, "deep/c.proto", []byte(`import "nowhere.proto";`))
	for file, want := range map[string]string{
		alone: `order.proto imports "shop/common/money.proto", which is not found`,
		write(t, "partial.pb", shoptest.Bytes(t, partial)):                                                                     `imports "shop/common/money.proto", which the descriptor set lacks`,
		write(t, "a.proto", []byte(`import "deep/b.proto";`)):                                                                  `b.proto: line 2, column 19: syntax error`,
		write(t, "d.proto", []byte(`import "deep/c.proto";`)):                                                                  `c.proto imports "nowhere.proto"`,
		write(t, "picture.png", []byte("\x89PNG\r\n\x1a\n\x00\x00")):                                                           "picture.png is neither a .proto file nor a descriptor set",
		write(t, "latin1.proto", []byte("// \xf6\nmessage M { /* \xf6\n*/ optional string s = 1 [json_name = \"//\xf6\"]; }")): "line 3 is not UTF-8",
		write(t, "empty.proto", nil):                                                                                           "it is empty",
		write(t, "new.proto", []byte(`edition = "2024"; message A{}`)):                                                         "new.proto: edition 2024 is not supported",
		"missing.proto": "missing.proto",
		t.TempDir():     "has no .proto file",
	} {
		_, err := load("Order", []string{file})
		require.ErrorContains(t, err, want)
	}

	_, err := load("orders", []string{orderFile})
	require.ErrorContains(t, err, `no message "orders": the files have shop.v1.Order, shop.common.Money, shop.v1.Order.Line, google`)
	_, err = load("Order", nil)
	require.ErrorContains(t, err, "name its file with --proto")
}

func TestAHugeFileIsRefusedByItsSize(t *testing.T) {
	file := write(t, filepath.Join(t.TempDir(), "dump.proto"), nil)
	require.NoError(t, os.Truncate(file, 500<<20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := load("Order", []string{file})
	runtime.ReadMemStats(&after)
	require.ErrorContains(t, err, "dump.proto is larger than the limit of 32 MiB")
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20))
}

func TestNumbersAreThoseOfJava(t *testing.T) {
	for _, c := range [][3]string{{"int32", "-2", "fffffffe"}, {"Integer", "2147483647", "7fffffff"},
		{"long", "9007199254740993", "0020000000000001"}, {"int64", "-9223372036854775808", "8000000000000000"},
		{"float", "0.1", "3dcccccd"}, {"float", `"NaN"`, "7fc00000"}, {"double", `"NaN"`, "7ff8000000000000"},
		{"double", "1234567.5", "4132d68780000000"}, {"double", `"-Infinity"`, "fff0000000000000"}, {"double", "-0", "8000000000000000"}} {
		number, err := load(c[0], nil)
		require.NoError(t, err)
		data, err := number.Encode([]byte(c[1]))
		require.NoError(t, err)
		require.Equal(t, c[2], hex.EncodeToString(data), c)
		reading, err := number.Read(data)
		require.NoError(t, err)
		require.Equal(t, c[1], string(reading.JSON))

		_, err = number.Read(data[1:])
		require.ErrorContains(t, err, "bytes, and the type")
	}
	for _, c := range [][2]string{{"int32", "2147483648"}, {"int64", "1.5"}, {"int64", ""}, {"float", "1e39"}, {"double", "1,5"}, {"double", "0x1p4"}} {
		number, err := load(c[0], nil)
		require.NoError(t, err)
		_, err = number.Encode([]byte(c[1]))
		require.ErrorContains(t, err, "is no "+c[0])
	}
}

// FuzzFile checks that no content of a file causes a panic.
func FuzzFile(f *testing.F) {
	dir := shoptest.Files(f)
	for _, name := range []string{moneyFile, "protoc.pb"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(f, err)
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if money, err := load("Money", []string{write(t, filepath.Join(t.TempDir(), "file"), content)}); err == nil {
			_, _ = money.Read(content)
		}
	})
}
