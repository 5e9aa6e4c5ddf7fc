package groups

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// offsetsFile holds the offsets of a CSV file by group, as --export writes it: [GROUP,]TOPIC,PARTITION,OFFSET.
type offsetsFile map[string]map[admin.TopicPartition]int64

// anyGroup is the key of rows that name no group.
const anyGroup = ""

// take returns the offsets for a group, and removes the rows that name it.
func (f offsetsFile) take(group string) map[admin.TopicPartition]int64 {
	offsets := map[admin.TopicPartition]int64{}
	maps.Copy(offsets, f[anyGroup])
	group = strings.TrimSpace(group)
	if group != anyGroup {
		maps.Copy(offsets, f[group])
		delete(f, group)
	}
	return offsets
}

// readOffsetsFile also reads the file as a spreadsheet saves it: with semicolons or tabs, a header, and empty cells
// or rows. It skips comments, which begin with "# ". A group's name may begin with # alone.
//
// It also reads the tables of 'ottla groups lag' and kafka-consumer-groups --describe.
func readOffsetsFile(name string, stdin io.Reader, note func(string, ...any)) (offsetsFile, error) {
	data, err := cli.ReadText(name, stdin)
	if err != nil {
		return nil, err
	}
	content, err := withoutComments(name, string(data))
	if err != nil {
		return nil, err
	}
	if !strings.ContainsAny(content, ",;\t|") || tableHeader().MatchString(content) { // tools print blanks between the columns
		content = blanks().ReplaceAllString(content, "\t")
	}
	rows, file := csv.NewReader(strings.NewReader(content)), offsetsFile{}
	rows.Comma = delimiter(content)
	rows.FieldsPerRecord = -1
	rows.LazyQuotes = true
	rows.TrimLeadingSpace = rows.Comma != '\t'
	var last header
	uncommitted := 0
	var title error // for a row before the first offsets; it is no error if a header follows
	for {
		cells, err := rows.Read()
		if err == io.EOF {
			if uncommitted > 0 {
				note("%s has no committed offset in %s, so those partitions stay as they are", name, cli.Count(uncommitted, "row"))
			}
			return file, title
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(shown.FromCell(strings.TrimSpace(cells[i])))
		}
		for len(cells) > 0 && cells[len(cells)-1] == "" {
			cells = cells[:len(cells)-1]
		}
		if h, isHeader := parseHeader(cells); isHeader {
			if len(file) == 0 {
				title = nil
			}
			last, err = h.withOffsetColumn(cells, note)
		} else {
			err = file.addRow(last, cells)
		}
		if errors.Is(err, errUncommitted) {
			uncommitted++
			continue
		}
		if err == nil {
			continue
		}

		line, _ := rows.FieldPos(0)
		err = fmt.Errorf("%s:%d: %w", name, line, err)
		mayBeTitle := len(file) == 0 && last.width == 0 && len(cells) < 3
		if !mayBeTitle {
			return nil, cmp.Or(title, err)
		}
		title = cmp.Or(title, err)
	}
}

func (f offsetsFile) addRow(h header, cells []string) error {
	cells, err := h.arrange(cells)
	if err != nil {
		return err
	}
	if h.width > 0 && len(cells) == len(h.order) && cells[len(cells)-1] == "-" {
		return errUncommitted
	}
	return f.add(cells)
}

// errUncommitted is for a row in which a tool has printed a dash for the offset.
var errUncommitted = errors.New("the group has no committed offset")

// maxRow is the most bytes in a line. A group's name has at most 32,767.
const maxRow = 64 << 10

// withoutComments trims the lines, and leaves an empty one for each comment, which keeps the numbers of the others.
func withoutComments(name, content string) (string, error) {
	var kept strings.Builder
	number := 0
	for line := range strings.Lines(content) {
		number++
		line = strings.TrimSpace(line)
		switch {
		case !utf8.ValidString(line):
			return "", fmt.Errorf("%s:%d: the line is not UTF-8: save the file as UTF-8", name, number)
		case len(line) > maxRow:
			return "", fmt.Errorf("%s:%d: the line has %d bytes, and the limit is %d: expected [GROUP,]TOPIC,PARTITION,OFFSET",
				name, number, len(line), maxRow)
		case !skippedLine().MatchString(line):
			kept.WriteString(line)
		}
		kept.WriteByte('\n')
	}
	return kept.String(), nil
}

var (
	// logBound and committedColumn match the names of columns that tools print side by side.
	logBound        = lazy.Regexp(`(?i)^[\W_]*(log|end|start|begin|first|last|earliest|latest|oldest|newest|high|low|min|max)`)
	committedColumn = lazy.Regexp(`(?i)commit|^[\W_]*(current|position)[\W_]*$`)

	columnNames = []func() *regexp.Regexp{lazy.Regexp(`(?i)^\W*group`), lazy.Regexp(`(?i)^\W*topic`),
		lazy.Regexp(`(?i)^\W*partition`)}
	offsetColumn = lazy.Regexp(`(?i)offset\W*$`)
	// onlyCommitted is stricter than committedColumn: "Commit time" must not be taken for offsets.
	onlyCommitted = lazy.Regexp(`(?i)^[\W_]*((last[\W_]*)?committed|current|position)([\W_]*offsets?)?[\W_]*$`)
	// wantedColumn matches a column that may have the offsets to move to.
	wantedColumn = lazy.Regexp(`(?i)^[\W_]*(new|target|wanted|desired|reset|to\b)`)
	// tableHeader matches the header of a tool's table. Its other columns may have commas, as in a client id.
	tableHeader = lazy.Regexp(`(?m)^(GROUP +)?TOPIC +PARTITION( +[A-Z-]+)+$`)
	// skippedLine matches a comment, Excel's sep=; and the remarks of kafka-consumer-groups.
	skippedLine = lazy.Regexp(`^(#+(\s|$)|sep=.$|(Warning: )?Consumer group '.*' (has no active members|is rebalancing)\.$)`)
	blanks      = lazy.Regexp(` +`)
	// partitionCell finds the delimiter. A group's name may contain any of them, but a topic's name cannot.
	partitionCell = lazy.Regexp(`[\w.-]"? *([,;\t|]) *"?\d+"? *[,;\t|] *"?[-+]?\d`)
)

// header is a row that names the columns.
type header struct {
	order []int // the places of [GROUP,]TOPIC,PARTITION,OFFSET
	width int
}

// parseHeader finds all columns but that of the offsets.
func parseHeader(cells []string) (h header, ok bool) {
	h.width = len(cells)
	for _, name := range columnNames {
		matches := name().MatchString
		at := slices.IndexFunc(cells, matches)
		switch {
		case at >= 0 && !slices.ContainsFunc(cells[at+1:], matches):
			h.order = append(h.order, at)
		case at >= 0 || !matches("group"): // only the group may be missing
			return h, false
		}
	}
	// A group may be called topic-reader, and its topic partition-events.
	hasNumber := slices.ContainsFunc(cells, func(cell string) bool { return cell != "" && strings.Trim(cell, "+-.0123456789") == "" })
	return h, slices.ContainsFunc(cells, offsetColumn().MatchString) || (len(cells) >= 3 && !hasNumber)
}

// withOffsetColumn adds the only column with "offset" in its name, or else the only one with committed offsets. It
// refuses a table that also has new offsets, as the plan of a reset does.
func (h header) withOffsetColumn(names []string, note func(string, ...any)) (header, error) {
	var offsets, committed []int
	ambiguous := false
	for i, name := range names {
		isOffset := offsetColumn().MatchString(name)
		if isOffset {
			offsets = append(offsets, i)
		}
		if onlyCommitted().MatchString(name) {
			committed = append(committed, i)
		} else if wantedColumn().MatchString(name) || (isOffset && !logBound().MatchString(name)) {
			ambiguous = true
		}
	}

	switch {
	case len(offsets) == 1:
		h.order = append(h.order, offsets[0])
		return h.withoutLogBound(names, note)
	case len(committed) == 1 && !ambiguous:
		h.order = append(h.order, committed[0])
		return h, nil
	}
	return h, errors.New("expected [GROUP,]TOPIC,PARTITION,OFFSET, but the header does not say which column has the offsets: " +
		`name that one "Offset", and remove the other offsets`)
}

// withoutLogBound takes the committed offsets in place of a column such as "End offset", which describes the log.
// If that column is the only one for offsets, the user has meant it.
func (h header) withoutLogBound(names []string, note func(string, ...any)) (header, error) {
	offset := &h.order[len(h.order)-1]
	name := names[*offset]
	describesLog := logBound().MatchString(name) && !committedColumn().MatchString(name)
	if !describesLog || len(h.order) == h.width {
		return h, nil
	}
	matches := committedColumn().MatchString
	*offset = slices.IndexFunc(names, matches)
	if *offset < 0 || slices.ContainsFunc(names[*offset+1:], matches) {
		return h, fmt.Errorf("the column %q seems to describe the log, not the group: "+
			`name the column with the new offsets "Offset", and remove the others`, name)
	}
	note(`warning: the offsets come from the column %.50q, because %.50q seems to describe the log: to use that, name it "Offset"`,
		names[*offset], name)
	return h, nil
}

// arrange returns the cells of a row in the usual order.
func (h header) arrange(cells []string) (ordered []string, _ error) {
	usual := len(h.order) == h.width && slices.IsSorted(h.order)
	if usual || len(cells) == 0 {
		return cells, nil
	}
	if len(cells) > h.width || len(cells) <= slices.Max(h.order) {
		return nil, fmt.Errorf("the row has %s, and the header has %d", cli.Count(len(cells), "column"), h.width)
	}
	for _, at := range h.order {
		ordered = append(ordered, cells[at])
	}
	return ordered, nil
}

func delimiter(content string) rune {
	if m := partitionCell().FindStringSubmatch(content); m != nil {
		return rune(m[1][0])
	}
	if at := strings.IndexAny(content, ",;\t|"); at >= 0 { // the columns have another order
		return rune(content[at])
	}
	return ','
}

func (f offsetsFile) add(cells []string) error {
	group := anyGroup
	switch {
	case len(cells) == 0:
		return nil
	case len(cells) == 4 && cells[0] == "":
		return errors.New("the group is empty: expected GROUP,TOPIC,PARTITION,OFFSET")
	case len(cells) == 4:
		group, cells = cells[0], cells[1:]
	case len(cells) != 3:
		return fmt.Errorf("the row has %s: expected [GROUP,]TOPIC,PARTITION,OFFSET", cli.Count(len(cells), "column"))
	}
	partition, wrongPartition := when.Uint(strings.TrimSuffix(cells[1], ".0"), 31)
	offset, wrongOffset := when.Int(strings.TrimSuffix(cells[2], ".0"), 64)
	if err := cmp.Or(wrongPartition, wrongOffset); err != nil {
		return fmt.Errorf("expected [GROUP,]TOPIC,PARTITION,OFFSET: %w", err)
	}
	tp := admin.TopicPartition{Topic: cells[0], Partition: int32(partition)}
	if earlier, ok := f[group][tp]; ok && earlier != offset {
		return fmt.Errorf("%v has the offset %d here, and %d in an earlier row: remove one of them", tp, offset, earlier)
	}
	if f[group] == nil {
		f[group] = map[admin.TopicPartition]int64{}
	}
	f[group][tp] = offset
	return nil
}
