package protobuf

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
	"github.com/ottla-kafka/ottla/wire/text"
)

// parseSet returns the files of a FileDescriptorSet, or nil if data is none. An image of buf is such a set, also as JSON.
func parseSet(data []byte) []*descriptorpb.FileDescriptorProto {
	if files := parseBinarySet(data); files != nil {
		return files
	}
	var set descriptorpb.FileDescriptorSet
	json, err := text.Decode(data)
	if err != nil || (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(json, &set) != nil {
		return nil
	}
	for _, file := range set.File {
		if file.GetName() == "" {
			return nil
		}
	}
	return set.File
}

// parseBinarySet takes one file at a time, so that other data is refused before it has taken much memory.
func parseBinarySet(data []byte) (files []*descriptorpb.FileDescriptorProto) {
	const fileField = 1
	for len(data) > 0 {
		number, kind, tagSize := protowire.ConsumeTag(data)
		if tagSize < 0 || kind != protowire.BytesType {
			return nil
		}
		value, size := protowire.ConsumeBytes(data[tagSize:])
		if size < 0 {
			return nil
		}
		data = data[tagSize+size:]
		if number != fileField { // an extension of buf
			continue
		}

		file := &descriptorpb.FileDescriptorProto{}
		err := seam.CheckValues(value, file.ProtoReflect().Descriptor(), nil)
		if err == nil {
			err = proto.UnmarshalOptions{RecursionLimit: maxDepth}.Unmarshal(value, file)
		}
		if err != nil || !isProtoName(file.GetName()) {
			return nil
		}
		file.SourceCodeInfo = nil
		files = append(files, file)
	}
	return files
}

// addSet adds the files of a descriptor set. Several sets may have the same import.
func (f *localFiles) addSet(path string, files []*descriptorpb.FileDescriptorProto) error {
	for _, file := range files {
		name := file.GetName()
		nameFields(file.GetExtension(), file.GetMessageType())
		switch earlier := f.descriptors[name]; {
		case isStandard(name): // that of a newer protoc may have features that the compiler lacks
		case earlier == nil:
			f.descriptors[name] = file
			f.given = append(f.given, name)
		case !sameMessages(earlier, file):
			return fmt.Errorf("%s has another version of %s than an earlier descriptor set: use only one of them", path, name)
		}
	}
	if len(f.given) == 0 {
		return fmt.Errorf("the descriptor set %s has only files of google/protobuf", path)
	}
	return nil
}

func sameMessages(a, b *descriptorpb.FileDescriptorProto) bool {
	return proto.Equal(&descriptorpb.DescriptorProto{NestedType: a.MessageType, EnumType: a.EnumType},
		&descriptorpb.DescriptorProto{NestedType: b.MessageType, EnumType: b.EnumType})
}
