package seam

import "github.com/ottla-kafka/ottla/fakebroker/internal/registry/protobuf"

// ProtoFiles has the Protobuf messages of local files, for records that name no schema. It is safe for concurrent use.
type ProtoFiles struct{ local *protobuf.Local }

// ReadProtoFiles compiles .proto files, the .proto files below directories, and descriptor sets of protoc or buf.
// An import is looked up in importDirs, in those directories, and in the importer's directory and its parents.
func ReadProtoFiles(paths, importDirs []string) (*ProtoFiles, error) {
	local, err := protobuf.ReadLocal(paths, importDirs)
	if err != nil {
		return nil, err
	}
	return &ProtoFiles{local}, nil
}

// Frame returns the frame of records that are this message, without a prefix. The name may lack the package.
func (p *ProtoFiles) Frame(message string) (*Frame, error) {
	m, err := p.local.Message(message)
	if err != nil {
		return nil, err
	}
	return &Frame{Version: Version{Type: "PROTOBUF"}, message: m}, nil
}

// String lists the first messages.
func (p *ProtoFiles) String() string { return p.local.Candidates("") }

// OrderVaries reports whether the frame has a Protobuf message whose fields Go writes in another order than Java and
// Python do. As keys, equal messages can then be different bytes.
func (f *Frame) OrderVaries() bool { return f.message != nil && f.message.OrderVaries() }
