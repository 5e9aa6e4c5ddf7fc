package manual

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// prelude declares what every Go block may use.
const prelude = `
var (
	ctx    context.Context
	t      *testing.T
	k      *fakebroker.Cluster
	cl     *client.Client
	p      *producer.Producer
	c      *consumer.Consumer
	s      *txn.Session
	adm    *admin.Admin
	r      consumer.Record
	handle func(context.Context, consumer.Record) error
	err    error
)`

// others are the packages of other modules that a block may use without an import.
var others = strings.Fields(`bytes cmp context crypto/tls crypto/x509 database/sql encoding/json errors fmt io log
	log/slog maps math net net/http net/http/httptest os os/signal slices strconv strings sync sync/atomic syscall testing testing/synctest time
	github.com/IBM/sarama github.com/twmb/franz-go/pkg/kgo github.com/twmb/franz-go/pkg/kfake github.com/segmentio/kafka-go
	github.com/jackc/pgx/v5 github.com/jackc/pgx/v5/pgconn github.com/jackc/pgx/v5/pgxpool gorm.io/gorm entgo.io/ent/dialect/sql/sqlgraph
	github.com/go-sql-driver/mysql github.com/prometheus/client_golang/prometheus
	google.golang.org/protobuf/proto github.com/stretchr/testify/require github.com/stretchr/testify/assert`)

// ours are the public packages of Ottla that the manual is about.
var ours = strings.Fields(`admin client client/sasl client/sasl/gssapi client/sasl/oidc client/serde
	client/serde/avroserde client/serde/jsonserde client/serde/protoserde consumer fakebroker fakebroker/console
	fakebroker/fault fakebroker/harness fakebroker/history fakebroker/registry fakebroker/streamtest groupmember producer
	producer/partition txn txn/journal txn/journal/pgxjournal txn/stream wire wire/acl wire/compress
	wire/errcode wire/message wire/record`)

// library has the types of ours and others.
type library struct {
	types.Importer
	byName map[string]*types.Package
}

var loadLibrary = sync.OnceValues(func() (*library, error) {
	paths := append([]string(nil), others...)
	for _, dir := range ours {
		paths = append(paths, modulePath+"/"+dir)
	}
	list := exec.Command("go", append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}"}, paths...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		files[path] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
	l := &library{Importer: importer.ForCompiler(token.NewFileSet(), "gc", open), byName: map[string]*types.Package{}}
	for _, path := range paths {
		pkg, err := l.Import(path)
		if err != nil {
			return nil, err
		}
		l.byName[pkg.Name()] = pkg
	}
	return l, nil
})

// check type-checks a block, and returns its errors. A fragment may leave variables unused.
func (l *library) check(name string, b block) (problems []string) {
	code := fmt.Sprintf("\n//line %s:%d\n%s\n", name, b.line, b.code)
	whole := strings.HasPrefix(b.code, "package ")
	files := token.NewFileSet()
	var file *ast.File
	var err error
	if whole {
		file, err = parser.ParseFile(files, "", code, 0)
	} else if file, err = parser.ParseFile(files, "", "package main\n"+code+b.declared, 0); err != nil {
		file, err = parser.ParseFile(files, "", "package main\n"+b.declared+"func _() error {"+code+"return nil\n}", 0)
	}
	if err != nil {
		return []string{err.Error()}
	}
	pkg := types.NewPackage("block", "main")
	if !whole {
		l.predeclare(pkg, file)
	}
	config := types.Config{Importer: l, Error: func(err error) {
		if whole || !strings.Contains(err.Error(), "declared and not used") {
			problems = append(problems, err.Error())
		}
	}}
	_ = types.NewChecker(&config, files, pkg, nil).Files([]*ast.File{file}) // Error has seen all errors
	return problems
}

// predeclare adds the library's packages and the prelude's variables to pkg, unless file has its own of that name.
func (l *library) predeclare(pkg *types.Package, file *ast.File) {
	base := types.NewPackage("prelude", "main")
	for name, imported := range l.byName {
		base.Scope().Insert(types.NewPkgName(token.NoPos, base, name, imported))
	}
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, "prelude", "package main\n"+prelude, 0)
	if err == nil {
		err = types.NewChecker(&types.Config{}, files, base, nil).Files([]*ast.File{parsed})
	}
	if err != nil {
		panic(err)
	}
	own := topLevelNames(file)
	for _, name := range base.Scope().Names() {
		if imported := l.byName[name]; imported != nil && !own[name] {
			pkg.Scope().Insert(types.NewPkgName(token.NoPos, pkg, name, imported))
		} else if !own[name] {
			pkg.Scope().Insert(types.NewVar(token.NoPos, pkg, name, base.Scope().Lookup(name).Type()))
		}
	}
}

func topLevelNames(file *ast.File) map[string]bool {
	names := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			names[n.Name.Name] = names[n.Name.Name] || n.Recv == nil
		case *ast.TypeSpec:
			names[n.Name.Name] = true
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names[name.Name] = true
			}
		case *ast.ImportSpec:
			path := strings.Trim(n.Path.Value, `"`)
			names[strings.TrimSuffix(path[strings.LastIndexByte(path, '/')+1:], "-go")] = true
		}
		return false
	})
	return names
}

func TestGoBlocksCompile(t *testing.T) {
	l, err := loadLibrary()
	require.NoError(t, err)
	checked := 0
	for _, p := range manual(t) {
		for _, b := range p.blocks {
			if b.language == "go" && b.file == "" { // TestTutorial builds the files
				checked++
				for _, problem := range l.check(p.name, b) {
					t.Error(problem)
				}
			}
		}
	}
	require.NotZero(t, checked)
	t.Log(checked, "blocks")
}

func TestWrongGoBlocksAreFound(t *testing.T) {
	l, err := loadLibrary()
	require.NoError(t, err)
	assert.Empty(t, l.check("page.md", block{line: 1, code: "ack, err := p.Send(ctx, producer.Record{})"}))
	for _, code := range []string{
		"p.Send(ctx, producer.Record{Subject: 1})",
		"p.Send(producer.Record{})",
		"func f() { consumer.Nothing() }",
		"package main\nfunc main() { fmt.Println() }",
		"if {",
	} {
		assert.NotEmpty(t, l.check("page.md", block{line: 1, code: code}), code)
	}
}
