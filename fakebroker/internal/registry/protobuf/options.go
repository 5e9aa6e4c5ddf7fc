package protobuf

import (
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	"github.com/ottla-kafka/ottla/client/serde/protoserde/seam"
)

// withOptionsAsText returns a file whose custom options are in the field seam.TextOption. The compiler does not see
// them there, and the printer prints them as they are.
func withOptionsAsText(tree *ast.FileNode) (parser.Result, error) {
	file, err := parser.ResultFromAST(tree, true, reporter.NewHandler(nil))
	if err != nil {
		return nil, err
	}
	return file, protorange.Range(file.FileDescriptorProto().ProtoReflect(), func(path protopath.Values) error {
		last := path.Index(-1)
		if field := last.Step.FieldDescriptor(); field == nil || field.Name() != "uninterpreted_option" {
			return nil
		}

		options := path.Index(-2).Value.Message()
		list := last.Value.List()
		kept := 0
		for i := range list.Len() {
			node := file.Node(list.Get(i).Message().Interface()).(*ast.OptionNode)
			if !node.Name.Parts[0].IsExtension() {
				list.Set(kept, list.Get(i))
				kept++
				continue
			}
			unknown := protowire.AppendTag(options.GetUnknown(), seam.TextOption, protowire.BytesType)
			options.SetUnknown(protowire.AppendString(unknown, oneLine(tree, node.Name)+" = "+oneLine(tree, node.Val)))
		}
		list.Truncate(kept)
		return nil
	})
}

// oneLine returns the text of a node without its comments, in a layout that does not depend on its white space.
func oneLine(tree *ast.FileNode, node ast.Node) string {
	parent, ok := node.(ast.CompositeNode)
	if !ok {
		return tree.NodeInfo(node).RawText()
	}
	var line strings.Builder
	var previous string
	for _, child := range parent.Children() {
		text := oneLine(tree, child)
		if !strings.Contains("(.-/", previous) && !strings.Contains(").,:/", text) {
			line.WriteByte(' ')
		}
		line.WriteString(text)
		previous = text
	}
	return line.String()
}
