package protobuf

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

func TestCustomOptionsThatProtocRefusesAreKeptAsText(t *testing.T) {
	const want = `syntax = "proto2";
package shop;

option java_package = "shop";
option (a.b).c = -inf;

message Row {
  option (.m) = "a" 'b';

  optional int32 qty = 1 [
    deprecated = true,
    (confluent.field_meta) = { params: [ { key: "connect.type", value: "int16" } ] },
    (f) = { [ x.y/z.T ] < n: -1.5 > },
    default = 3
  ];
  map<string, int32> sizes = 2 [(f) = 1];

  oneof choice {
    option (o) = ONE;

    string text = 3;
  }

  extensions 9 [(r) = true];
}
enum State {
  option (e) = 1;
  NEW = 0 [(v) = 1];
}

service Shop {
  option (s) = 1;

  rpc Buy (Row) returns (Row) {
    option (c) = 1;
  }
}
`
	s, err := Parse(`package shop; option ( a . b ) . c = - inf; option java_package = "shop";
		message Row { option (.m) = "a"'b'; extensions 9 [(r)=true];
			optional int32 qty = 1 [(confluent.field_meta) = {params:[{ // a comment
				key:"connect.type",value:"int16"}]}, default = 3, deprecated = true, (f) = {[x.y/z.T]<n:-1.5>}];
			map<string, int32> sizes = 2 [(f) = 1];
			oneof choice { option (o) = ONE; string text = 3; } }
		enum State { option (e) = 1; NEW = 0 [(v) = 1]; }
		service Shop { option (s) = 1; rpc Buy (Row) returns (Row) { option (c) = 1; } }`, nil)
	require.NoError(t, err)
	require.Equal(t, want, s.Canonical())
	roundTrip(t, s)
}

// Karapace serves a bool in an option as a string. Java writes a map as a message, which takes a second compilation.
func TestAnOptionOfAnotherTypeIsNoErrorInAnImport(t *testing.T) {
	status := schema.Import{Name: "status.proto", Text: `syntax = "proto3"; import "google/protobuf/descriptor.proto";
		message Status { bool draft = 1; } extend google.protobuf.FileOptions { Status status = 5000; }
		option (status).draft = "true"; option java_package = "a";`}
	s, err := Parse(`syntax = "proto3"; import "status.proto"; option (status) = { draft: "false" }; option go_package = "a";
		message Log { repeated TagsEntry tags = 1 [(unknown) = 1];
			message TagsEntry { option map_entry = true; string key = 1; string value = 2; } }`, []schema.Import{status})
	require.NoError(t, err)
	require.Contains(t, s.Canonical(), `option (status) = { draft: "false" };`)
	require.Contains(t, s.Canonical(), `map<string, string> tags = 1 [(unknown) = 1];`)
}

func TestACustomOptionHidesNoOtherError(t *testing.T) {
	_, err := Parse("syntax = \"proto3\"; option (mine) = 1;\nmessage M { Missing m = 1; }", nil)
	require.ErrorContains(t, err, "line 2, column 13: field M.m: unknown type Missing")
}
