package protobuf

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// resolver finds a schema and the files that it imports, and compiles them.
type resolver struct {
	texts         []schema.Import
	optionsAsText bool

	mu     sync.Mutex // the compiler has goroutines, which can outlast its error
	parsed map[string]*seam.File
	marked map[string]*descriptorpb.FileDescriptorProto // for the second pass; see entries.go
}

func (r *resolver) compile(names ...string) (linker.Files, error) {
	r.parsed = map[string]*seam.File{}
	result, err := r.link(names)
	if err != nil {
		return nil, err
	}
	marked := map[string]*descriptorpb.FileDescriptorProto{}
	for _, file := range withImports(result) {
		f := r.parsed[file.Path()]
		if f == nil || f.Tree == nil {
			continue
		}
		entries := declaredEntries(f)
		if len(entries) == 0 {
			continue
		}
		// Its custom options become bytes. Parsed ones have the types of the first pass, in which a map is a list.
		d, err := withOptionsOf(new(protoregistry.Types), file.(linker.Result))
		if err != nil {
			return nil, err
		}
		root := &descriptorpb.DescriptorProto{NestedType: d.GetMessageType()}
		if err := markEntries(root, protoreflect.FullName(d.GetPackage()), entries); err != nil {
			return nil, err
		}
		marked[file.Path()] = d
	}
	if len(marked) == 0 {
		return result, nil
	}
	r.marked = marked
	return r.link(names)
}

// withOptionsOf returns a copy of a file's descriptor. Its custom options are parsed if types has them, and else bytes.
func withOptionsOf(types protoregistry.ExtensionTypeResolver,
	file linker.Result) (*descriptorpb.FileDescriptorProto, error) {
	b, err := proto.Marshal(file.FileDescriptorProto())
	if err != nil {
		return nil, err
	}
	d := &descriptorpb.FileDescriptorProto{}
	return d, proto.UnmarshalOptions{Resolver: types}.Unmarshal(b, d)
}

func (r *resolver) link(names []string) (linker.Files, error) {
	c := protocompile.Compiler{Resolver: r, MaxParallelism: 1}
	return c.Compile(context.Background(), names...)
}

// FindFileByPath implements protocompile.Resolver.
func (r *resolver) FindFileByPath(path string) (protocompile.SearchResult, error) {
	if i := slices.IndexFunc(r.texts, func(i schema.Import) bool { return i.Name == path }); i >= 0 {
		return r.parse(r.texts[i])
	}
	if f, err := include.Open("include/" + path); err == nil {
		return protocompile.SearchResult{Source: f}, nil
	}
	found, err := findStandard(path)
	if err != nil {
		return found, fmt.Errorf("the import \"%s\" is missing: name the subject that has it in \"references\"", path)
	}
	return found, nil
}

func (r *resolver) parse(file schema.Import) (found protocompile.SearchResult, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := r.marked[file.Name]
	if d == nil {
		f, err := seam.Parse(file.Name, file.Text)
		if err != nil {
			return found, err
		}
		r.parsed[file.Name] = f
		if f.Tree != nil && r.optionsAsText {
			found.ParseResult, err = withOptionsAsText(f.Tree)
			return found, err
		}
		if f.Tree != nil {
			return protocompile.SearchResult{AST: f.Tree}, nil
		}
		d = f.Descriptor
		d.Name = new(file.Name)
		nameFields(d.GetExtension(), d.GetMessageType())
	}
	return protocompile.SearchResult{Proto: d}, checkEntries(d.GetMessageType())
}

// nameFields sets the default JSON names of fields. Clients leave them out, and the compiler checks them for conflicts.
func nameFields(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto) {
	for _, f := range fields {
		if f.JsonName == nil {
			f.JsonName = new(seam.JSONName(f.GetName()))
		}
	}
	for _, m := range messages {
		nameFields(slices.Concat(m.GetField(), m.GetExtension()), m.GetNestedType())
	}
}
