package protobuf

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// failedImport is an import that is missing or does not compile, so its types are unknown.
type failedImport struct {
	path string // as the importer has written it
	pkg  string // the package that its text names; empty without a text
	err  error
}

// optionLibraries are parts of the paths of common files with options. They have packages of their own.
var optionLibraries = []string{"/buf/validate/", "/validate/validate.proto", "/gogoproto/", "/google/api/",
	"/protoc-gen-openapiv2/", "/scalapb/", "/nanopb.proto"}

var packageStatement = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\bpackage\s+([\w.]+)\s*;`) })

func newFailedImport(path, text string, err error) *failedImport {
	f := &failedImport{path: path, err: err}
	if m := packageStatement().FindStringSubmatch(text); m != nil {
		f.pkg = m[1]
	}
	return f
}

// mayDeclare reports whether the file may have a type of this name below the package scope.
//
// In theory any file may, even acme.google.protobuf.Timestamp. Then no tree with a missing import could use another
// package. So a name with its whole package is in doubt only if the file's package or path points to that place.
// A name with a part of its package, such as core.v3.Address, is not expected in another project's directory.
func (f *failedImport) mayDeclare(scope protoreflect.FullName, name string, hasPackage, isFullName bool) bool {
	inPath := func(part string) bool { return strings.Contains("/"+f.path, part) }
	first, _, _ := strings.Cut(name, ".")
	pointsThere := strings.HasPrefix(f.pkg+".", string(scope)+"."+first+".") || inPath("/"+string(scope.Name())+"/"+first+"/")
	if hasPackage && isFullName {
		return pointsThere
	}

	parts := strings.Split(string(scope), ".")
	top, _, hasDir := strings.Cut(f.path, "/")
	isForeign := hasDir && top != first && !slices.Contains(parts, top) && !pointsThere
	isHarmless := (hasPackage && isForeign) || slices.ContainsFunc(optionLibraries, inPath)
	return inPath("/"+parts[0]+"/") || !isHarmless
}
