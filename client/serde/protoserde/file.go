package protoserde

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// builtIn are the directories of the files that registries have without a reference.
var builtIn = []string{"google/protobuf/", "google/type/", "confluent/"}

// describe returns a file and its imports as descriptors in base64, as Confluent's Python client registers them.
func describe(file protoreflect.FileDescriptor, done map[string]format.File) (format.File, error) {
	if f, ok := done[file.Path()]; ok {
		return f, nil
	}
	f := format.File{Name: file.Path()}
	if file.IsPlaceholder() {
		return f, fmt.Errorf("the program has no descriptor of %s: import the Go package that was generated from it", f.Name)
	}
	d := protodesc.ToFileDescriptorProto(file)
	d.SourceCodeInfo = nil
	dropDefaultJSONNames(d.GetExtension(), d.GetMessageType())
	text, err := toBase64(d)
	if err != nil {
		return f, err
	}
	f.Text = text
	dropOptionalOfExtensions(d.GetExtension(), d.GetMessageType())
	older, err := toBase64(d)
	if err != nil {
		return f, err
	}
	if older != text {
		f.OlderText = older
	}
	for i := range file.Imports().Len() {
		imported := file.Imports().Get(i)
		if slices.ContainsFunc(builtIn, func(dir string) bool { return strings.HasPrefix(imported.Path(), dir) }) {
			continue
		}
		next, err := describe(imported.FileDescriptor, done)
		if err != nil {
			return f, err
		}
		f.Files = append(f.Files, next)
	}
	done[f.Name] = f
	return f, nil
}

func toBase64(d *descriptorpb.FileDescriptorProto) (string, error) {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(d)
	if err != nil {
		return "", fmt.Errorf("the descriptor of %s: %w", d.GetName(), err)
	}
	return base64.StdEncoding.EncodeToString(b), nil
}

// dropOptionalOfExtensions removes proto3's keyword "optional" from extensions. In version 1.34 of the library,
// protodesc.NewFile lost it.
func dropOptionalOfExtensions(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto) {
	for _, f := range fields {
		f.Proto3Optional = nil
	}
	for _, m := range messages {
		dropOptionalOfExtensions(m.GetExtension(), m.GetNestedType())
	}
}

// dropDefaultJSONNames removes the names that protoc has added. A registry may print them as options, and the schema would
// then differ from the .proto file.
func dropDefaultJSONNames(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto) {
	for _, f := range fields {
		words := strings.Split(f.GetName(), "_")
		for i, word := range words[1:] {
			if word != "" {
				words[i+1] = string(unicode.ToUpper(rune(word[0]))) + word[1:]
			}
		}
		if f.GetJsonName() == strings.Join(words, "") {
			f.JsonName = nil
		}
	}
	for _, m := range messages {
		dropDefaultJSONNames(slices.Concat(m.GetField(), m.GetExtension()), m.GetNestedType())
	}
}

// parse reads a schema of the registry, as text or as a descriptor in base64. It does not resolve the types of fields.
func parse(text string) (*descriptorpb.FileDescriptorProto, error) {
	if b, err := base64.StdEncoding.DecodeString(text); err == nil {
		d := &descriptorpb.FileDescriptorProto{}
		return d, proto.Unmarshal(b, d)
	}
	problems := reporter.NewHandler(nil)
	tree, err := parser.Parse("schema", strings.NewReader(text), problems)
	if err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(tree, false, problems)
	if err != nil {
		return nil, err
	}
	return result.FileDescriptorProto(), nil
}
