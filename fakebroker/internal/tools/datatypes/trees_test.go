package datatypes_test

import (
	"encoding/hex"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const (
	shop       = `syntax = "proto3"; package shop; `
	plainOrder = `message Order { string id = 1; }`
	money      = shop + `message Money { int64 cents = 1; }`
	paidOrder  = shop + `import "money.proto"; message Order { string id = 1; map<string, Money> paid = 2; }`
)

// tree has the texts of files, by their paths without ".proto".
type tree map[string]string

func (files tree) loadOrder(t *testing.T) (datatypes.Type, error) {
	dir := t.TempDir()
	for name, text := range files {
		write(t, dir+"/"+name+".proto", []byte(text))
	}
	return load("Order", []string{dir})
}

func TestWhatTheMessageDoesNotNeedIsNoError(t *testing.T) {
	for name, files := range map[string]tree{
		"options of buf": {"order": shop + `import "buf/validate/validate.proto";
			message Order { string id = 1 [(buf.validate.field).string.min_len = 1]; }`},
		"options of gogo":              {"order": shop + `import "gogoproto/gogo.proto"; option (gogoproto.sizer_all) = true;` + plainOrder},
		"another file lacks an import": {"order": shop + plainOrder, "a": shop + `import "no.proto"; message A { No no = 1; }`},
		"broken files":                 {"order": shop + plainOrder, "a": "message A {", "b": "", "c": "\x00\x01", "d": `edition = "2024";`},
		"a broken import":              {"order": shop + `import "a.proto";` + plainOrder, "a": "message A {"},
		"its neighbours lack types": {"order": shop + `import "no.proto"; message A { map<int32, No> no = 1; }
			service S { rpc Get(No) returns (Order); } extend No { int32 x = 9; }` + plainOrder},
		"equal copies":            {"a/order": shop + plainOrder, "b/order": shop + `option go_package = "b"; /* a copy */` + plainOrder},
		"copies of an import":     {"order": paidOrder, "a/money": money, "b/money": money},
		"two versions of another": {"order": shop + plainOrder, "a": money, "b": shop + "message Money {}"},
		"a cycle":                 {"order": shop + plainOrder, "a": `import "b.proto";`, "b": `import "a.proto";`},
		"a public import":         {"order": paidOrder, "money": `import public "new.proto";`, "new": money},
		"a message set": {"order": `message Order { optional string id = 1; } extend Set { optional Order o = 999999999; }
			message Set { option message_set_wire_format = true; extensions 4 to max; }`},
	} {
		order, err := files.loadOrder(t)
		require.NoError(t, err, name)
		data, err := order.Encode([]byte(`{"id":"x"}`))
		require.NoError(t, err, name)
		require.Equal(t, "\n\x01x", string(data), name)
	}
}

func TestTheErrorIsTheMessagesOwn(t *testing.T) {
	for want, files := range map[string]tree{
		`order.proto: line 1, .*unknown type Money\n.*"money.proto", which is not found.*buf build -o`: {"order": paidOrder},
		`unknown type Money\n.*money.proto: line 1, .*syntax error`:                                    {"order": paidOrder, "money": money + "}"},
		`money.proto: .*unknown type No: import`:                                                       {"order": paidOrder, "money": shop + "message Money { No no = 1; }"},
		`two versions of shop.Order, in .*a.proto and in .*b.proto`:                                    {"a": shop + plainOrder, "b": shop + "message Order {}"},
		`two versions of shop.Order`:                                                                   {"a/order": paidOrder, "b/order": paidOrder, "a/money": money, "b/money": shop + "message Money {}"},
		`order.proto: line 1, .*syntax error`:                                                          {"order": shop + "message Order { string = 1; }"},
		`order.proto: edition 2024 .*buf build -o`:                                                     {"order": `edition = "2024"; export ` + plainOrder},
		`the option pakced is unknown`:                                                                 {"order": shop + "message Order { repeated int32 n = 1 [pakced = false]; }"},
		`write one of other.Order, shop.Order$`:                                                        {"a": shop + plainOrder, "b": "package other; message Order {}"},
	} {
		files["0-unrelated"] = "message Unrelated {"
		_, err := files.loadOrder(t)
		require.Error(t, err, want)
		require.Regexp(t, want, err.Error())
		require.NotContains(t, err.Error(), "unrelated")
	}
}

func TestStandardOptionsAndScopesDecideTheBytes(t *testing.T) {
	for _, c := range [][3]string{
		{shop + `message Order { repeated int32 n = 1 [(no) = 1, packed = false, json_name = "N"]; }`, `{"N":[1,2]}`, "08010802"},
		{shop + `message Id { int32 n = 1; } message Order { Id Id = 1; }`, `{"Id":{"n":1}}`, "0a020801"},
		{shop + `message Id {} message Order { enum Id { A = 0; B = 1; } Id a = 1; .shop.Id b = 2; }`, `{"a":"B","b":{}}`, "08011200"},
		{shop + `import "google/type/date.proto"; message Order { google.type.Date d = 1; }`, `{"d":{"year":1}}`, "0a020801"},
		{shop + `message Order { repeated E m = 1; message E { option map_entry = true; int32 key = 1; int32 value = 2; } }`,
			`{"m":{"1":2}}`, "0a0408011002"},
		{`{"file":[{"name":"set.proto","syntax":"editions","edition":"EDITION_2024","dependency":["no.proto"],"messageType":
			[{"name":"Order","field":[{"name":"n","number":1,"label":1,"type":"TYPE_INT32"}]}]}]}`, `{"n":0}`, "0800"},
		{`edition = "2023"; message Order { Order o = 1 [features.message_encoding = DELIMITED]; }`, `{"o":{}}`, "0b0c"},
		{`edition = "2023"; message Order { Order o = 1 [features = { [pb.cpp] {} message_encoding: DELIMITED }]; }`, `{"o":{}}`, "0b0c"},
		{`enum E { A = 1; B = 2; } message Order { extensions 2; } extend Order { optional E e = 2 [default = B]; }`, `{"[e]":"B"}`, "1002"},
	} {
		order, err := tree{"order": c[0]}.loadOrder(t)
		require.NoError(t, err, c[0])
		data, err := order.Encode([]byte(c[1]))
		require.NoError(t, err, c[0])
		require.Equal(t, c[2], hex.EncodeToString(data), c[0])
	}
}

func TestAnAnyOfAnIncompleteTypeStaysBytes(t *testing.T) {
	order, err := tree{"order": shop + `import "google/protobuf/any.proto"; message Order { google.protobuf.Any a = 1; }`,
		"money": money + `message Maybe { No no = 1; }`}.loadOrder(t)
	require.NoError(t, err)
	for name, want := range map[string]string{"Money": `"cents":"7"`, "Maybe": `"value":"CAc="`} {
		reading, err := order.Read([]byte("\n\x11\n\x0b/shop." + name + "\x12\x02\x08\x07"))
		require.NoError(t, err)
		require.JSONEq(t, `{"a":{"@type":"/shop.`+name+`",`+want+`}}`, string(reading.JSON))
	}
}

// Each file imports the one before it, and one that is missing. Allocated bytes stand for time, because they repeat.
func TestTheCostOfATreeGrowsWithItsSize(t *testing.T) {
	cost := func(files int) uint64 {
		dir := t.TempDir()
		write(t, dir+"/broken.proto", []byte("message {"))
		write(t, dir+"/0.proto", []byte(shop+"message M0 {}"))
		for i := 1; i <= files; i++ {
			write(t, fmt.Sprint(dir, "/", i, ".proto"),
				fmt.Appendf(nil, shop+`import "%d.proto"; import "no.proto"; message M%d { M%[1]d m = 1; }`, i-1, i))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		began := time.Now()
		_, err := load(fmt.Sprint("M", files), []string{dir})
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		t.Logf("%d files: %v, %d MiB allocated", files, time.Since(began), (after.TotalAlloc-before.TotalAlloc)>>20)
		return after.TotalAlloc - before.TotalAlloc
	}
	files := wiretest.Effort(t, 200, 5000)
	require.Less(t, cost(files), 5*cost(files/4))
}

func TestAFailedImportNeverLeadsToAnotherType(t *testing.T) {
	const broken = "package acme.shop; message Status {"
	for _, c := range []struct {
		name, outer, imported, text string
		loads                       bool
	}{
		{"Status", "acme", "inner", broken, false},
		{"Status", "acme", "inner", "", false},
		{"Status", "acme", "inner", `import public "forward.proto";`, false},
		{"Status.Code", "acme", "inner", "", false},
		{"common.Status", "acme.common", "inner", "", false},
		{"common.Status", "common", "acme/common/status", "", false},
		{"common.Status", "common", "inner", "package acme.common; message Status {", false},
		{"common.Status", "acme.common", "common/status", "", false},
		{"common.Status", "acme.common", "shop/status", "", false},
		{"common.Status", "acme.common", "vendor/acme/status", "", false},
		{"Status.Code", "acme", "udpa/annotations/status", "", false},
		{"core.v3.Status", "acme.core.v3", "udpa/annotations/status", "", true},
		{"Status", "acme", "inner", `import "no.proto";`, true},
		{"Status", "acme", "buf/validate/validate", "", true},
		{"Status", "acme.shop", "options", "", true},
		{".acme.Status", "acme", "inner", broken, true},
		{"acme.Status", "acme", "acme/options", "", true},
		{"other.v1.Status", "other.v1", "other/v1/options", "", true},
	} {
		files := tree{"outer": "package " + c.outer + "; message Status { message Code {} }", "forward": `import public "no.proto";`,
			"order": fmt.Sprintf(`package acme.shop; import "outer.proto"; import "%s.proto"; import "google/protobuf/timestamp.proto";
				message Order { optional %s s = 1; optional google.protobuf.Timestamp t = 2; }`, c.imported, c.name)}
		if c.text != "" {
			files[c.imported] = c.text
		}
		if _, err := files.loadOrder(t); c.loads {
			require.NoError(t, err, c)
		} else {
			require.ErrorContains(t, err, "unknown type "+c.name+"\n", c)
		}
	}
}

func TestFilesThatOnlyGoRefusesLoad(t *testing.T) {
	for _, text := range []string{
		`edition = "2023"; option features.json_format = LEGACY_BEST_EFFORT; enum E { E_A = 0; A = 1; } message M { int32 n = 1; }`,
		`enum E { A = 1; } message M { optional int32 n = 1; map<string, E> m = 2; }`,
		`{"file":[{"name":"m.proto","messageType":[{"name":"M","oneofDecl":[{"name":"o"}],"field":[
			{"name":"n","number":1,"label":1,"type":5,"oneofIndex":0}, {"name":"b","number":2,"label":1,"type":5},
			{"name":"c","number":3,"label":1,"type":5,"oneofIndex":0}]}]}]}`,
	} {
		order, err := tree{"m": text, "order": `import "m.proto"; message Order { optional M m = 1; }`}.loadOrder(t)
		require.NoError(t, err, text)
		data, err := order.Encode([]byte(`{"m":{"n":1}}`))
		require.NoError(t, err, text)
		require.Equal(t, "0a020801", hex.EncodeToString(data), text)
	}
}
