package protobuf

import (
	"embed"
	"io/fs"

	"github.com/bufbuild/protocompile"
)

// include has files that clients of Confluent's registry import without a reference. google/protobuf comes with the compiler.
//
//go:embed include
var include embed.FS

func isIncluded(name string) bool {
	info, err := fs.Stat(include, "include/"+name)
	return err == nil && !info.IsDir()
}

// standardDir has the files that come with the compiler.
const standardDir = "google/protobuf/"

func findStandard(name string) (protocompile.SearchResult, error) {
	return protocompile.WithStandardImports(protocompile.CompositeResolver{}).FindFileByPath(name)
}

func isStandard(name string) bool {
	_, err := findStandard(name)
	return err == nil
}
