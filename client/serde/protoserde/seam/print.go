package seam

import (
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/internal/printer"
)

// TextOption is the number of an unknown field in the options of a descriptor. It holds one option as "name = value",
// which Print prints as it is.
const TextOption = printer.TextOption

// Print returns a file as a registry stores it. d is its descriptor, in which custom options must be parsed. normal
// sorts fields by number and imports by name.
//
// entries are the entries of maps that the indexes of records count. Such an entry is printed as a message if map<>
// would change the index of another message.
func Print(file protoreflect.FileDescriptor, d *descriptorpb.FileDescriptorProto, normal bool,
	entries map[protoreflect.FullName]bool) string {
	return printer.Print(file, d, printer.Style{Normal: normal, Entries: entries})
}

// JSONName returns the default JSON name of a field.
func JSONName(name string) string { return printer.JSONName(name) }
