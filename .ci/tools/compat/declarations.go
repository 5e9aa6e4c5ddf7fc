package main

import (
	"bytes"
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// declarations writes the API of one package as Go source without bodies. Unlike export data, every later Go reads it.
//
// Types of our packages without a promise are declared in place. apidiff knows types of other packages by name alone: it
// would miss a field that such a type loses, and it would report a move from one such package to another.
type declarations struct {
	pkg      *types.Package
	promised []string                  // import paths
	packages map[string]*types.Package // those that type strings have named, by path
	imports  map[string]string         // name by path
	names    map[types.Object]string   // what is declared here
	queue    []types.Object            // the same, in order
	sealing  map[string]bool           // unexported methods of the declared interfaces
}

// declare returns the source for some names of a package. An empty list means all exported names.
func declare(pkg *types.Package, only, promised []string) string {
	d := &declarations{pkg: pkg, promised: promised, packages: map[string]*types.Package{}, imports: map[string]string{},
		names: map[types.Object]string{}, sealing: map[string]bool{}}
	for _, name := range pkg.Scope().Names() {
		obj := pkg.Scope().Lookup(name)
		if obj.Exported() && (len(only) == 0 || slices.Contains(only, name)) {
			d.add(d.behindAlias(obj), name)
		}
	}
	var body strings.Builder
	for known := -1; known != len(d.sealing); { // a later interface can need a method of an earlier type
		known = len(d.sealing)
		body.Reset()
		for i := 0; i < len(d.queue); i++ {
			d.object(&body, d.queue[i])
		}
	}
	head := "package " + pkg.Name() + "\n"
	for _, path := range slices.Sorted(maps.Keys(d.imports)) {
		head += fmt.Sprintf("import %s %q\n", d.imports[path], path)
	}
	return head + body.String()
}

// behindAlias returns the hidden type that obj is the first alias of, or else obj.
func (d *declarations) behindAlias(obj types.Object) types.Object {
	if alias, ok := obj.(*types.TypeName); ok && alias.IsAlias() {
		named, ok := types.Unalias(alias.Type()).(*types.Named)
		isHiddenType := ok && named.TypeArgs().Len() == 0 && d.isHidden(named.Obj().Pkg())
		if isHiddenType && d.names[named.Obj()] == "" {
			return named.Obj()
		}
	}
	return obj
}

// isHidden reports whether a package is another one of ours, and has no promise.
func (d *declarations) isHidden(pkg *types.Package) bool {
	if pkg == nil || pkg == d.pkg {
		return false
	}
	return strings.HasPrefix(pkg.Path(), modulePath+"/") && !slices.Contains(d.promised, pkg.Path())
}

func (d *declarations) add(obj types.Object, name string) {
	d.names[obj], d.queue = name, append(d.queue, obj)
}

func (d *declarations) object(w *strings.Builder, obj types.Object) {
	name := d.names[obj]
	switch obj := obj.(type) {
	case *types.Const:
		fmt.Fprintf(w, "const %s%s\n", name, d.constant(obj))
	case *types.Var:
		fmt.Fprintf(w, "var %s %s\n", name, d.typ(obj.Type()))
	case *types.Func:
		fmt.Fprintf(w, "func %s%s\n", name, d.signature(obj.Signature()))
	case *types.TypeName:
		switch t := obj.Type().(type) {
		case *types.Alias:
			fmt.Fprintf(w, "type %s%s = %s\n", name, d.typeParams(t.TypeParams()), d.typ(t.Rhs()))
		case *types.Named:
			fmt.Fprintf(w, "type %s%s %s\n", name, d.typeParams(t.TypeParams()), d.underlying(t))
			d.methods(w, t)
		}
	}
}

func (d *declarations) constant(c *types.Const) string {
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.Float {
		value = constant.Num(c.Val()).ExactString() + ".0 / " + constant.Denom(c.Val()).ExactString()
	}
	basic, ok := c.Type().(*types.Basic)
	switch {
	case !ok || basic.Info()&types.IsUntyped == 0:
		return " " + d.typ(c.Type()) + " = " + value
	case basic.Kind() == types.UntypedRune:
		return ` = '\x00' + ` + value
	case basic.Kind() == types.UntypedFloat && c.Val().Kind() == constant.Int:
		return " = " + value + ".0"
	}
	return " = " + value
}

func (d *declarations) underlying(t *types.Named) string {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		return d.fields(u)
	case *types.Interface:
		for m := range u.Methods() {
			if !m.Exported() {
				d.sealing[m.Name()] = true
			}
		}
	}
	return d.typ(t.Underlying())
}

// fields leaves out unexported fields. Other packages can only see whether they make the struct incomparable.
func (d *declarations) fields(s *types.Struct) string {
	text, incomparable := "struct {\n", false
	for f := range s.Fields() {
		switch {
		case f.Embedded():
			t := d.typ(f.Type())
			text += "\t" + t + "\n"
			name, _, _ := strings.Cut(t, "[")
			if f.Exported() && name[strings.LastIndexAny(name, "*.")+1:] != f.Name() { // its type has another name here
				text += "\t" + f.Name() + " " + t + "\n"
			}
		case f.Exported():
			text += "\t" + f.Name() + " " + d.typ(f.Type()) + "\n"
		case !types.Comparable(f.Type()):
			incomparable = true
		}
	}
	if incomparable {
		text += "\t_ func()\n"
	}
	return text + "}"
}

func (d *declarations) methods(w *strings.Builder, t *types.Named) {
	byName := func(a, b *types.Func) int { return strings.Compare(a.Name(), b.Name()) }
	for _, m := range slices.SortedFunc(t.Methods(), byName) {
		if m.Exported() || d.sealing[m.Name()] {
			fmt.Fprintf(w, "func (%s) %s%s\n", d.typ(m.Signature().Recv().Type()), m.Name(), d.signature(m.Signature()))
		}
	}
}

func (d *declarations) typeParams(list *types.TypeParamList) string {
	var params []string
	for p := range list.TypeParams() {
		params = append(params, p.Obj().Name()+" "+d.typ(p.Constraint()))
	}
	if params == nil {
		return ""
	}
	return "[" + strings.Join(params, ", ") + "]"
}

func (d *declarations) signature(s *types.Signature) string {
	unnamed := func(t *types.Tuple) *types.Tuple {
		var vars []*types.Var
		for v := range t.Variables() {
			vars = append(vars, types.NewParam(token.NoPos, nil, "", v.Type()))
		}
		return types.NewTuple(vars...)
	}
	var b bytes.Buffer
	plain := types.NewSignatureType(nil, nil, nil, unnamed(s.Params()), unnamed(s.Results()), s.Variadic())
	types.WriteSignature(&b, plain, d.mark)
	if s.TypeParams().Len() > 0 { // a generic function must have a body
		return d.typeParams(s.TypeParams()) + d.resolve(b.String()) + " {}"
	}
	return d.resolve(b.String())
}

func (d *declarations) typ(t types.Type) string { return d.resolve(types.TypeString(t, d.mark)) }

// mark qualifies a name so that resolve finds it: go/types lets its caller choose the qualifier, but not the name.
func (d *declarations) mark(pkg *types.Package) string {
	d.packages[pkg.Path()] = pkg
	return "«" + pkg.Path() + "»"
}

var marked = regexp.MustCompile(`«([^»]+)»\.([\pL\pN_]+)`)

// resolve replaces each marked name by an imported name, or by one that is declared here.
func (d *declarations) resolve(text string) string {
	return marked.ReplaceAllStringFunc(text, func(match string) string {
		parts := marked.FindStringSubmatch(match)
		pkg, name := d.packages[parts[1]], parts[2]
		if pkg != d.pkg && !d.isHidden(pkg) && token.IsExported(name) {
			return d.imported(pkg) + "." + name
		}
		obj := pkg.Scope().Lookup(name)
		if pkg == d.pkg && obj.Exported() {
			return name
		}
		if d.names[obj] == "" {
			d.add(obj, d.unused("_"+name))
		}
		return d.names[obj]
	})
}

func (d *declarations) imported(pkg *types.Package) string {
	if d.imports[pkg.Path()] == "" {
		d.imports[pkg.Path()] = d.unused(pkg.Name())
	}
	return d.imports[pkg.Path()]
}

func (d *declarations) unused(name string) string {
	taken := slices.AppendSeq(slices.Collect(maps.Values(d.names)), maps.Values(d.imports))
	for slices.Contains(taken, name) {
		name += "_"
	}
	return name
}
