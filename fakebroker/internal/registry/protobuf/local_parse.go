package protobuf

import (
	"cmp"
	"slices"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
)

// parse returns a file whose types are not resolved yet, and its declaredEntries.
func (f *localFiles) parse(name string) (parser.Result, map[protoreflect.FullName]bool, error) {
	if d := f.descriptors[name]; d != nil {
		return parser.ResultWithoutAST(d), nil, nil
	}
	included, _ := include.ReadFile("include/" + name) // locate has found the file here or in texts
	file, err := seam.Parse(name, cmp.Or(f.texts[name], string(included)))
	if err != nil {
		return nil, nil, err
	}
	if file.Tree == nil {
		file.Descriptor.Name = new(name)
		return parser.ResultWithoutAST(file.Descriptor), nil, nil
	}
	parsed, err := parser.ResultFromAST(file.Tree, true, reporter.NewHandler(nil))
	if err != nil {
		return nil, nil, err
	}
	return parsed, declaredEntries(file), interpretOptions(parsed)
}

// interpretOptions applies the standard options, such as packed and json_name. It drops custom options and defaults,
// which need other files, and change neither the bytes nor the JSON of a record.
func interpretOptions(parsed parser.Result) error {
	filterOptions(parsed.FileDescriptorProto(), func(o *descriptorpb.UninterpretedOption) bool {
		if value, ok := parsed.OptionNode(o).GetValue().(*ast.MessageLiteralNode); ok { // as in features = { [pb.cpp] {...} }
			value.Elements = slices.DeleteFunc(value.Elements, func(f *ast.MessageFieldNode) bool { return f.Name.IsExtension() })
		}
		custom := slices.ContainsFunc(o.GetName(), (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension)
		return !custom && o.GetName()[0].GetNamePart() != "default"
	})
	_, err := options.InterpretUnlinkedOptions(parsed)
	filterOptions(parsed.FileDescriptorProto(), func(o *descriptorpb.UninterpretedOption) bool {
		if err == nil {
			at := parsed.FileNode().NodeInfo(parsed.OptionNode(o))
			err = reporter.Errorf(at, "the option %s is unknown, or its value is wrong", o.GetName()[0].GetNamePart())
		}
		return false
	})
	return err
}

// filterOptions calls keep for each option of a file that is not interpreted yet.
func filterOptions(d *descriptorpb.FileDescriptorProto, keep func(*descriptorpb.UninterpretedOption) bool) {
	filter := func(element protoreflect.Message) {
		all := element.Get(element.Descriptor().Fields().ByName("options")).Message()
		if !all.IsValid() {
			return
		}
		list := all.Mutable(all.Descriptor().Fields().ByName("uninterpreted_option")).List()
		kept := 0
		for i := range list.Len() {
			if keep(list.Get(i).Message().Interface().(*descriptorpb.UninterpretedOption)) {
				list.Set(kept, list.Get(i))
				kept++
			}
		}
		list.Truncate(kept)
	}
	filter(d.ProtoReflect())
	_ = walk.DescriptorProtos(d, func(_ protoreflect.FullName, element proto.Message) error { // as in messagesOf
		filter(element.ProtoReflect())
		return nil
	})
}

// outline returns the messages and enums of a file, and its public imports. A file that cannot be read has none.
func (f *localFiles) outline(name string) (types []protoreflect.FullName, public []string) {
	d := f.descriptors[name]
	if d == nil {
		_ = f.load(name) // locate reports that if the file is chosen
		return scan(f.texts[name], "message", "enum")
	}
	_ = walk.DescriptorProtos(d, func(full protoreflect.FullName, element proto.Message) error { // as in messagesOf
		switch element.(type) {
		case *descriptorpb.DescriptorProto, *descriptorpb.EnumDescriptorProto:
			types = append(types, full)
		}
		return nil
	})
	for i, imported := range d.GetDependency() {
		if slices.Contains(d.GetPublicDependency(), int32(i)) {
			public = append(public, imported)
		}
	}
	return types, public
}

// scanMessages returns the messages that a text with errors seems to declare. Naming one gives that file's error.
func scanMessages(text string) []protoreflect.FullName {
	names, _ := scan(text, "message")
	return names
}

// scan returns the types of some kinds that a text seems to declare, and its public imports. The text may have errors.
func scan(text string, kinds ...string) (names []protoreflect.FullName, public []string) {
	s := newScanner(text)
	s.Mode |= scanner.SkipComments
	scopes := []protoreflect.FullName{""}
	var statement []string
	for token := s.Scan(); token != scanner.EOF; token = s.Scan() {
		n, scope := len(statement), scopes[len(scopes)-1]
		switch token {
		case '{':
			if n >= 2 && slices.Contains(kinds, statement[n-2]) {
				scope = scope.Append(protoreflect.Name(statement[n-1]))
				names = append(names, scope)
			}
			scopes = append(scopes, scope)
		case '}':
			scopes = scopes[:max(1, len(scopes)-1)]
		case ';':
			if n >= 2 && statement[0] == "package" {
				scopes[0] = protoreflect.FullName(strings.Join(statement[1:], ""))
			}
			if n >= 3 && statement[0] == "import" && statement[1] == "public" {
				public = append(public, strings.Trim(strings.Join(statement[2:], ""), `"'`))
			}
		default:
			statement = append(statement, s.TokenText())
			continue
		}
		statement = statement[:0]
	}
	return names, public
}
