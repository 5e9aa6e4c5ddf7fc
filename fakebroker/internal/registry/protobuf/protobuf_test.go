package protobuf

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Texts in any layout, and descriptors, become one text, and nothing of them is lost.
func TestPrint(t *testing.T) {
	files, err := filepath.Glob("testdata/*.in.proto")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, in := range files {
		text, err := os.ReadFile(in)
		require.NoError(t, err)
		s, err := Parse(string(text), nil)
		require.NoError(t, err)
		out := strings.Replace(in, ".in.", ".out.", 1)
		if os.Getenv("OTTLA_UPDATE") != "" {
			require.NoError(t, os.WriteFile(out, []byte(s.Canonical()), 0o644))
		}
		want, err := os.ReadFile(out)
		require.NoError(t, err)
		require.Equal(t, string(want), s.Canonical())
		roundTrip(t, s)
	}
}

// roundTrip reads a schema in each of its forms again.
func roundTrip(t *testing.T, s *Schema) {
	again, err := Parse(s.Canonical(), nil)
	require.NoError(t, err, s.Canonical())
	require.Equal(t, s.Canonical(), again.Canonical())
	from, err := Parse(s.Format("serialized"), nil)
	require.NoError(t, err)
	if !strings.Contains(s.Canonical(), "map_entry") { // the text of a descriptor keeps the entries that indexes count
		require.Equal(t, s.Canonical(), from.Former())
	}
	require.Equal(t, s.Normal(), from.Normal())
	require.Equal(t, s.Format("serialized"), from.Format("serialized"))
	normal, err := Parse(s.Normal(), nil)
	require.NoError(t, err, s.Normal())
	require.Equal(t, s.Normal(), normal.Normal())
	require.Empty(t, s.CanRead(normal))
}

// Clients for Python send descriptors without the names of fields in JSON.
func TestDescriptorWithoutNamesInJSON(t *testing.T) {
	field := func(name string, number int32) *descriptorpb.FieldDescriptorProto {
		return &descriptorpb.FieldDescriptorProto{Name: &name, Number: &number, Type: descriptorpb.FieldDescriptorProto_TYPE_STRING.Enum()}
	}
	b, err := proto.Marshal(&descriptorpb.FileDescriptorProto{Syntax: proto.String("proto3"), MessageType: []*descriptorpb.DescriptorProto{
		{Name: proto.String("M"), Field: []*descriptorpb.FieldDescriptorProto{field("a_b", 1), field("c", 2)}}}})
	require.NoError(t, err)
	s, err := Parse(base64.StdEncoding.EncodeToString(b), nil)
	require.NoError(t, err)
	require.Equal(t, "syntax = \"proto3\";\n\nmessage M {\n  string a_b = 1;\n  string c = 2;\n}\n", s.Canonical())
}

// New descriptors read old bytes, or the difference has a name.
func TestReaderOfOldBytes(t *testing.T) {
	for _, c := range []struct{ name, reader, writer, rule string }{
		{"field added and removed", "int32 a = 1;", "string b = 2;", ""},
		{"field renamed", "int32 a = 1;", "int32 b = 1;", ""},
		{"same bytes", "bool a = 1;", "uint64 a = 1;", ""},
		{"other bytes", "sint32 a = 1;", "int32 a = 1;", "FIELD_SCALAR_KIND_CHANGED"},
		{"message instead of text", "M a = 1;", "string a = 1;", "FIELD_KIND_CHANGED"},
		{"repeated number", "repeated int32 a = 1;", "int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED"},
		{"repeated text", "repeated string a = 1;", "string a = 1;", ""},
		{"message removed", "", "message N {}", "MESSAGE_REMOVED"},
		{"message changed", "N a = 1; message N {}", "O a = 1; message O {} message N {}", "MESSAGE_REMOVED FIELD_NAMED_TYPE_CHANGED"},
		{"one field into a new oneof", "oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1;", ""},
		{"two fields into a oneof", "oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1; int32 b = 2;", "MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
		{"field into an old oneof", "oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; } int32 b = 2;", "FIELD_MOVED_TO_EXISTING_ONEOF"},
		{"field out of a oneof", "oneof o { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }", "ONEOF_FIELD_REMOVED"},
		{"recursive", "M a = 1;", "M a = 1;", ""},
	} {
		parse := func(body string) *Schema {
			s, err := Parse("syntax = \"proto3\"; message M { "+body+" }", nil)
			require.NoError(t, err, c.name)
			return s
		}
		var rules []string
		for _, p := range parse(c.reader).CanRead(parse(c.writer)) {
			rules = append(rules, p.Rule)
		}
		require.ElementsMatch(t, strings.Fields(c.rule), rules, c.name)
	}
}

func FuzzParse(f *testing.F) {
	for _, name := range []string{"proto2", "proto3"} {
		text, err := os.ReadFile("testdata/" + name + ".in.proto")
		require.NoError(f, err)
		f.Add(string(text))
	}
	f.Add("edition = \"2023\"; message M { int32 a = 1 [features.field_presence = LEGACY_REQUIRED]; reserved b; }")
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := Parse(text, nil); err == nil {
			roundTrip(t, s)
		}
	})
}
