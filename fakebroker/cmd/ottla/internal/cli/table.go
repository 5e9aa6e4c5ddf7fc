package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/wire/text"
)

// OutputFlag is the flag -o of commands that print a Table. Streams.For reads it.
type OutputFlag struct {
	Output string `short:"o" default:"table" enum:"table,json,jsonl" help:"Print a table, json (one array) or jsonl (one object per line)."`
}

// TableCmd holds the flags of a command that connects to a cluster and prints a Table.
type TableCmd struct {
	Connection
	OutputFlag
}

// Table is a command's result. The column names are the JSON keys, and in capitals the headings, so all output formats
// have the same names. A cell is a string, number, bool, list or nil.
type Table struct {
	Columns []string
	Rows    [][]any
}

func NewTable(columns ...string) *Table { return &Table{Columns: columns} }

func (t *Table) Add(cells ...any) { t.Rows = append(t.Rows, cells) }

// Drop removes columns.
func (t *Table) Drop(columns ...string) {
	for _, name := range columns {
		at := slices.Index(t.Columns, name)
		t.Columns = slices.Delete(t.Columns, at, at+1)
		for i, row := range t.Rows {
			t.Rows[i] = slices.Delete(row, at, at+1)
		}
	}
}

// Show prints the rows that a command has got. It returns the error of the command's work, or else that of printing.
func (s Streams) Show(t *Table, failed error) error { return cmp.Or(failed, s.PrintTable(t)) }

// PrintTable prints a table to Out, in the format of the command's OutputFlag. Without that flag it prints text.
func (s Streams) PrintTable(t *Table) error {
	switch s.format {
	case "json":
		return t.printArray(s.Out)
	case "jsonl":
		for _, row := range t.Rows {
			if _, err := fmt.Fprintf(s.Out, "%s\n", t.Object(row)); err != nil {
				return err
			}
		}
		return nil
	}
	return t.printText(s.Out)
}

func (t *Table) printArray(w io.Writer) error {
	var lines []string
	for _, row := range t.Rows {
		lines = append(lines, "\n  "+string(t.Object(row)))
	}
	list := strings.Join(lines, ",")
	if list != "" {
		list += "\n"
	}
	_, err := fmt.Fprintf(w, "[%s]\n", list)
	return err
}

// Object returns a row as a JSON object. Its keys keep the order of the columns, which a map would lose.
func (t *Table) Object(row []any) []byte {
	b := []byte("{")
	for i, cell := range row {
		if i > 0 {
			b = append(b, ',')
		}
		b = fmt.Appendf(b, "%s:%s", JSON(t.Columns[i]), JSON(cell))
		if _, partial := cell.(atLeast); partial {
			b = fmt.Appendf(b, `,"%s_at_least":true`, t.Columns[i])
		}
	}
	return append(b, '}')
}

// JSON encodes v without HTML escapes. A nil slice becomes []. It panics if v cannot be encoded.
func JSON(v any) []byte {
	if _, own := v.(json.Marshaler); own {
		// The type decides how its nil value is written.
	} else if v := reflect.ValueOf(v); v.Kind() == reflect.Slice && v.IsNil() {
		return []byte("[]") // not null, so that scripts can iterate
	}
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(fmt.Sprintf("ottla: a cell of type %T is no JSON: %v", v, err))
	}
	return rawjson.AppendVisible(make([]byte, 0, b.Len()), strings.TrimSuffix(b.String(), "\n"))
}

func (t *Table) printText(w io.Writer) error {
	var b strings.Builder
	tab := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	heads := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		heads[i] = strings.ToUpper(strings.ReplaceAll(c, "_", "-"))
	}
	fmt.Fprintln(tab, strings.Join(heads, "\t"))
	for _, row := range t.Rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = CellText(cell)
		}
		fmt.Fprintln(tab, strings.Join(cells, "\t"))
	}
	tab.Flush()
	for line := range strings.Lines(b.String()) { // tabwriter may leave blanks at the end of a line
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// CellText formats a cell for a text table. An empty cell is a dash, a list has commas, and control characters are
// escaped.
func CellText(cell any) string {
	if a, ok := cell.(Assignment); ok {
		cell = a.String()
	}
	if f, ok := cell.(float64); ok { // 1000000, not 1e+06
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	v := reflect.ValueOf(cell)
	empty := (v.Kind() == reflect.Slice && v.Len() == 0) || (v.Kind() == reflect.String && v.Len() == 0)
	switch {
	case cell == nil || empty:
		return "-"
	case v.Kind() == reflect.Slice:
		words := make([]string, v.Len())
		for i := range words {
			words[i] = CellText(v.Index(i).Interface())
		}
		return strings.Join(words, ",")
	}
	return text.Escape(fmt.Sprint(cell))
}

// NilIfNegative returns a cell for a number. Kafka uses -1 for "unknown", which becomes an empty cell.
func NilIfNegative[T int | int32 | int64](n T) any {
	if n < 0 {
		return nil
	}
	return n
}

// atLeast is a cell with a lower bound. In a table it is one word, for awk. In JSON it stays a number, and a key beside it marks it.
type atLeast int64

func (n atLeast) String() string { return fmt.Sprintf("%d+", int64(n)) }

// CountCell returns a cell for a count that may be unknown or partial.
func CountCell(c facts.Count) any {
	switch {
	case c.Unknown():
		return nil
	case c.Partial:
		return atLeast(c.N)
	}
	return c.N
}

// NilIfEmpty returns a cell for a string. An empty string becomes null in JSON.
func NilIfEmpty[T ~string](s T) any {
	if s == "" {
		return nil
	}
	return string(s)
}

// Assignment is a cell with sorted partitions. A table shows orders:0-3,7, and JSON {"orders":[0,1,2,3,7]}.
type Assignment []admin.TopicPartition

// MarshalJSON implements json.Marshaler.
func (a Assignment) MarshalJSON() ([]byte, error) {
	topics := map[string][]int32{}
	for _, tp := range a {
		topics[tp.Topic] = append(topics[tp.Topic], tp.Partition)
	}
	return json.Marshal(topics)
}

// String writes consecutive partitions as a range.
func (a Assignment) String() string {
	var out []string
	for i := 0; i < len(a); {
		topic := a[i].Topic
		var parts []string
		for i < len(a) && a[i].Topic == topic {
			first := a[i].Partition
			last := first
			for i++; i < len(a) && a[i].Topic == topic && a[i].Partition == last+1; i++ {
				last++
			}
			if first == last {
				parts = append(parts, fmt.Sprint(first))
			} else {
				parts = append(parts, fmt.Sprintf("%d-%d", first, last))
			}
		}
		out = append(out, topic+":"+strings.Join(parts, ","))
	}
	return strings.Join(out, " ")
}

// Count returns a number with its noun, such as "1 topic" or "3 topics".
func Count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
