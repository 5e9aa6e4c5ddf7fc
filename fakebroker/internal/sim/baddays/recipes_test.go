//go:build explore

package baddays

import (
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// blocks are the recipes of the manual. Each becomes a method of process: its head, the lines of the page from the one
// with the text from to the end of that block, and its tail.
var blocks = []struct{ page, from, head, tail string }{
	{"producing.md", "ack, err := p.Send(",
		"send(ctx context.Context, p *producer.Producer, r producer.Record) (producer.Ack, error)", "return ack, err"},
	{"producing.md", "err := p.Submit(",
		"submit(ctx context.Context, p submitter, r producer.Record, slog *slog.Logger) error", "return err"},
	{"consuming.md", `c, err := consumer.New(cl, consumer.Group("billing")`,
		"run(ctx context.Context, cl *client.Client, handle consumer.Handler) error", ""},
	{"consuming.md", `c, err := consumer.New(cl, consumer.Topics("orders", "refunds", "payouts")`,
		"runMux(ctx context.Context, cl *client.Client, bill typed[Order], refund typed[Refund], pay typed[Payout]) error", ""},
	{"retries.md", "return c.Run(ctx, handle",
		"runInMemory(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error", ""},
	{"retries.md", "err := c.Run(ctx, handle,",
		"runWithRetryTopics(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error", "return err"},
	{"set-aside.md", "return c.Run(ctx, handle, consumer.SetAside(",
		"runSettingAside(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error", ""},
	{"production.md", "err := c.Run(ctx, handle, consumer.GracePeriod(",
		"runWithGrace(ctx context.Context, cl *client.Client, c *consumer.Consumer, handle consumer.Handler) error", ""},
	{"../../examples/worker/main.go", "\tc, err := consumer.New(",
		"work(ctx context.Context, cl *client.Client, mux *http.ServeMux, handle consumer.Handler) error", ""},
	{"batches.md", "return c.RunBatches(",
		"sink(ctx context.Context, c *consumer.Consumer, insert func(context.Context, []consumer.Record) error) error", ""},
	{"sinks.md", `c, err := consumer.New(cl, consumer.Group("loader")`,
		"loadRows(ctx context.Context, cl *client.Client, position positionFunc, write batchFunc) error", ""},
	{"sinks.md", "write := func(",
		"loadFiles(ctx context.Context, c *consumer.Consumer, replace replaceFunc) error", ""},
	{"consuming.md", "for r, err := range c.Records(ctx)",
		"loop(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error", "return nil"},
	{"batches.md", "handle = c.Wrap(handle)",
		"pool(ctx context.Context, c *consumer.Consumer, p *producer.Producer, handle consumer.Handler) error", ""},
	{"queues.md", "return c.Run(ctx, handle",
		"runJobs(ctx context.Context, c *consumer.Consumer, handle consumer.Handler) error", ""},
	{"transactions.md", `c, err := consumer.New(cl, consumer.Group("billing")`,
		"transform(ctx context.Context, cl *client.Client, s transformer, price pricer) error", ""},
	{"transactions.md", "return s.Pipe(", "pipe(ctx context.Context, c *consumer.Consumer, s *txn.Session) error", ""},
	{"transactions.md", "err := w.Send(", "checkOut(ctx context.Context, w *txn.Writer, r producer.Record) error", ""},
	{"outbox.md", "err = j.Do(",
		"journalize(ctx context.Context, j *journal.Journal, r producer.Record) (err error)", "return err"},
	{"streams-joins.md", `orders := stream.From[string, Order](app, "orders").Table(`, "join(app *stream.App)", ""},
}

// edits let the table choose the records of a block, see its consumer, and fill its buffer. Nothing else is changed.
var edits = map[string]string{
	`producer\.Record\{Topic: "(orders|clicks)",.*\)\}`: "r",
	`payment, ledger, audit`:                            "r",
	`consumer\.New\(`:                                   "proc.newConsumer(",
	`Group\("loader"\)`:                                 "Group(group)",

	// A day has too few records to fill the default buffer, so none would be set aside.
	`consumer\.SetAside\(`: "consumer.Buffer(20), consumer.SetAside(",
	// Each new owner of a partition waits anew, so a minute would hide the delays that the questions look for.
	`BatchWait\(time\.Minute\)`: "BatchWait(time.Second)",
}

// declarations are copied from the examples as they are.
var declarations = [][]string{
	{"avro/main.go", "topic", "orderSchema", "order", "sendAndRead"},
	{"table/main.go", "Price", "prices"},
}

// importable are the packages that a recipe may use.
var importable = [][]string{
	strings.Fields("bytes cmp context encoding/json errors fmt io log/slog net/http slices strings sync time"),
	strings.Fields("admin client client/serde client/serde/avroserde consumer producer txn txn/journal txn/stream"),
}

const repository = "../../../../"

func TestRecipesAreThoseOfTheManual(t *testing.T) {
	var code strings.Builder
	for _, b := range blocks {
		body := blockOf(t, b.page, b.from)
		for pattern, replacement := range edits {
			body = regexp.MustCompile(pattern).ReplaceAllString(body, replacement)
		}
		body = strings.TrimSpace(body + "\n" + b.tail)
		fmt.Fprintf(&code, "\n// From %s.\nfunc (proc *process) %s {\n%s\n}\n", path.Join("client/docs", b.page), b.head, body)
	}
	for _, d := range declarations {
		for _, name := range d[1:] {
			fmt.Fprintf(&code, "\n// From examples/%s.\n%s\n", d[0], declarationOf(t, d[0], name))
		}
	}
	const head = "// Code generated by TestRecipesAreThoseOfTheManual. DO NOT EDIT.\n\n//go:build explore\n\npackage baddays\n\n"
	want, err := format.Source([]byte(head + importsOf(code.String()) + code.String()))
	require.NoError(t, err)

	if os.Getenv("OTTLA_UPDATE") != "" {
		require.NoError(t, os.WriteFile("recipes_gen.go", want, 0o644))
	}
	require.Equal(t, string(want), read(t, "recipes_gen.go"), "run this test with OTTLA_UPDATE=1")
}

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}

func blockOf(t *testing.T, page, from string) string {
	_, rest, found := strings.Cut(read(t, repository+"client/docs/"+page), "\n"+from)
	require.True(t, found, "no line of %s begins with %s: correct its entry in blocks", page, from)
	end := "\n```"
	if path.Ext(page) == ".go" { // an example, whose block is the rest of a function
		end = "\n}\n"
	}
	body, _, _ := strings.Cut(rest, end)
	return from + body
}

func declarationOf(t *testing.T, file, name string) string {
	text := read(t, repository+"examples/"+file)
	parsed, err := parser.ParseFile(token.NewFileSet(), file, text, 0)
	require.NoError(t, err)
	declares := regexp.MustCompile(`^\w+ ` + name + `\b`)
	code := func(d ast.Decl) string { return text[d.Pos()-1 : d.End()-1] }
	i := slices.IndexFunc(parsed.Decls, func(d ast.Decl) bool { return declares.MatchString(code(d)) })
	require.NotEqual(t, -1, i, "%s does not declare %s: correct its entry in declarations", file, name)
	return code(parsed.Decls[i])
}

func importsOf(code string) string {
	var imports strings.Builder
	for group, prefix := range []string{"", "github.com/ottla-kafka/ottla/"} {
		for _, pkg := range importable[group] {
			if regexp.MustCompile(`\b` + path.Base(pkg) + `\.[A-Z]`).MatchString(code) {
				fmt.Fprintf(&imports, "%q\n", prefix+pkg)
			}
		}
		imports.WriteString("\n")
	}
	return "import (\n" + imports.String() + ")\n"
}
