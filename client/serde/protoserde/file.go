package protoserde

import (
	"encoding/base64"
	"fmt"
	"path"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/client/serde/protoserde/internal/printer"
)

// builtIn are the files that Confluent's registry has without a reference, by their directories.
var builtIn = map[string]string{
	"confluent/":       "meta",
	"confluent/type/":  "decimal variant",
	"google/protobuf/": "any api descriptor duration empty field_mask source_context struct timestamp type wrappers",
	"google/type/": "calendar_period color date datetime dayofweek decimal expr fraction interval latlng money month " +
		"phone_number postal_address quaternion timeofday",
}

func isBuiltIn(file string) bool {
	dir, base := path.Split(file)
	name, ok := strings.CutSuffix(base, ".proto")
	return ok && slices.Contains(strings.Fields(builtIn[dir]), name)
}

// wasBuiltIn reports whether the first releases made no reference for a file. They skipped whole directories.
func wasBuiltIn(file string) bool {
	dirs := []string{"google/protobuf/", "google/type/", "confluent/"}
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file, dir) })
}

// describe returns a file and its imports in the forms that a registry may have.
func describe(file protoreflect.FileDescriptor, done map[string]format.File) (format.File, error) {
	if f, ok := done[file.Path()]; ok {
		return f, nil
	}
	f := format.File{Name: file.Path(), WasBuiltIn: wasBuiltIn(file.Path())}
	if file.IsPlaceholder() {
		return f, fmt.Errorf("the program has no descriptor of %s: import the Go package that was generated from it", f.Name)
	}
	d := protodesc.ToFileDescriptorProto(file)
	d.SourceCodeInfo = nil
	fields := printer.AllFields(d.GetExtension(), d.GetMessageType())
	for _, field := range fields {
		// protoc adds these names. A registry may print them as options, which the .proto file does not have.
		if field.GetJsonName() == printer.JSONName(field.GetName()) {
			field.JsonName = nil
		}
	}
	descriptor, err := toBase64(d)
	if err != nil {
		return f, err
	}
	f.Text = descriptor
	if file.Syntax() != protoreflect.Editions { // Confluent's registry takes editions only as a descriptor
		f.Text, err = toText(file, d)
		if err != nil {
			return f, fmt.Errorf("the options of %s: %w", f.Name, err)
		}
	}
	for _, field := range fields {
		if field.Extendee != nil { // in version 1.34 of the library, protodesc.NewFile lost their keyword "optional"
			field.Proto3Optional = nil
		}
	}
	older, err := toBase64(d)
	if err != nil {
		return f, err
	}
	f.Descriptors = slices.Compact([]string{descriptor, older})
	for i := range file.Imports().Len() {
		imported := file.Imports().Get(i)
		if isBuiltIn(imported.Path()) || (imported.IsPlaceholder() && wasBuiltIn(imported.Path())) {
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

// toText prints a file as Confluent's Java serializer does. All clients count the messages of that text alike.
func toText(file protoreflect.FileDescriptor, d *descriptorpb.FileDescriptorProto) (string, error) {
	// A custom option stays unknown bytes until the descriptor is parsed with the imported extensions.
	var files protoregistry.Files
	addFiles(&files, file)
	b, err := proto.Marshal(d)
	if err != nil {
		return "", err
	}
	parsed := &descriptorpb.FileDescriptorProto{}
	options := proto.UnmarshalOptions{Resolver: dynamicpb.NewTypes(&files), AllowPartial: true}
	if err := options.Unmarshal(b, parsed); err != nil {
		return "", err
	}
	return printer.Print(file, parsed, printer.Style{Java: true}), nil
}

// addFiles adds a file and its imports. A file whose names conflict with another one is left out.
func addFiles(to *protoregistry.Files, file protoreflect.FileDescriptor) {
	if _, err := to.FindFileByPath(file.Path()); err == nil || to.RegisterFile(file) != nil {
		return
	}
	for i := range file.Imports().Len() {
		addFiles(to, file.Imports().Get(i).FileDescriptor)
	}
}

func toBase64(d *descriptorpb.FileDescriptorProto) (string, error) {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(d)
	if err != nil {
		return "", fmt.Errorf("the descriptor of %s: %w", d.GetName(), err)
	}
	return base64.StdEncoding.EncodeToString(b), nil
}
