package groups

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// offsetsFile holds the offsets of a CSV file by group, as --export writes it: [GROUP,]TOPIC,PARTITION,OFFSET.
type offsetsFile map[string]map[admin.TopicPartition]savedOffset

// anyGroup is the key of rows that name no group.
const anyGroup = ""

// take returns the offsets for a group, and removes the rows that name it.
func (f offsetsFile) take(group string) map[admin.TopicPartition]savedOffset {
	offsets := map[admin.TopicPartition]savedOffset{}
	maps.Copy(offsets, f[anyGroup])
	group = strings.TrimSpace(group)
	if group != anyGroup {
		maps.Copy(offsets, f[group])
		delete(f, group)
	}
	return offsets
}

// readOffsetsFile also reads the file as a spreadsheet saves it: with semicolons or tabs, a header with a title above
// it, and empty cells or rows. It skips comments, which begin with "# ". A group's name may begin with # alone.
//
// It also reads the tables of 'ottla groups lag' and kafka-consumer-groups --describe.
func readOffsetsFile(name string, stdin io.Reader, note func(string, ...any)) (offsetsFile, error) {
	data, err := cli.ReadText(name, stdin)
	if err != nil {
		return nil, err
	}
	lines, err := withoutComments(name, string(data))
	if err != nil {
		return nil, err
	}
	top, separator := findHeader(lines)
	if top < 0 {
		separator = separatorOfRows(strings.Join(lines, "\n"))
	} else if err := dropTitle(name, lines, top, separator); err != nil {
		return nil, err
	}

	file, uncommitted := offsetsFile{}, 0
	var last header
	for line, cells := range rows(strings.Join(lines, "\n"), separator) {
		if isHeader(cells) {
			last, err = parseHeader(cells, separator)
		} else {
			err = file.addRow(last, cells)
		}
		if errors.Is(err, errUncommitted) {
			uncommitted++
		} else if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, line, err)
		}
	}
	if uncommitted > 0 {
		note("%s has no committed offset in %s, so those partitions stay as they are", name, cli.Count(uncommitted, "row"))
	}
	return file, nil
}

const (
	// maxRow is the most bytes in a line. A group's name has at most 32,767.
	maxRow = 64 << 10
	// maxLines bounds the memory for empty lines. A whole sheet of a spreadsheet has half as many.
	maxLines = 2_000_000
)

// skippedLine matches a comment, Excel's sep=; and the remarks of kafka-consumer-groups.
var skippedLine = lazy.Regexp(`^(#+(\s|$)|sep=.?$|(Warning: )?Consumer group '.*' (has no active members|is rebalancing)\.$)`)

// withoutComments leaves an empty line for each comment, which keeps the numbers of the others.
func withoutComments(name, content string) ([]string, error) {
	lines := strings.SplitN(content, "\n", maxLines+1)
	if len(lines) > maxLines {
		return nil, fmt.Errorf("%s has %d lines or more: remove its empty lines, or split it", name, maxLines)
	}
	for i, line := range lines {
		if len(line) > maxRow {
			return nil, fmt.Errorf("%s:%d: the line has %d bytes, and the limit is %d: expected [GROUP,]TOPIC,PARTITION,OFFSET",
				name, i+1, len(line), maxRow)
		}
		if skippedLine().MatchString(strings.TrimSpace(line)) {
			lines[i] = ""
		}
	}
	return lines, nil
}

// separators are those of spreadsheets, and the blanks between the columns of a tool's table.
const separators = ",;\t "

// separatorOfRows returns the separator of the first row. Only one fits, because a topic's name has none of them.
func separatorOfRows(content string) rune {
	for _, separator := range separators {
		for _, cells := range rows(content, separator) {
			if isOffsetRow(cells) {
				return separator
			}
			if strings.Trim(strings.Join(cells, ""), separators) != "" { // ";;" is an empty row
				break
			}
		}
	}
	return ','
}

// rows yields each row that is not empty, with the number of its line, and without the empty cells at its end.
func rows(content string, separator rune) iter.Seq2[int, []string] {
	return func(yield func(int, []string) bool) {
		r := csv.NewReader(strings.NewReader(content))
		r.Comma = separator
		r.FieldsPerRecord = -1
		r.LazyQuotes = true
		r.TrimLeadingSpace = separator != '\t' // it would drop empty cells
		for {
			cells, err := r.Read()
			if err != nil { // with these settings, only io.EOF
				return
			}
			for i := range cells {
				cells[i] = strings.TrimSpace(shown.FromCell(strings.TrimSpace(cells[i])))
			}
			for len(cells) > 0 && cells[len(cells)-1] == "" {
				cells = cells[:len(cells)-1]
			}
			if line, _ := r.FieldPos(0); len(cells) > 0 && !yield(line, cells) {
				return
			}
		}
	}
}

// cellsOf returns nil for an empty line.
func cellsOf(line string, separator rune) []string {
	for _, cells := range rows(line, separator) {
		return cells
	}
	return nil
}

var topicName = lazy.Regexp(`^[\w.-]+$`)

// isOffsetRow reports whether cells are [GROUP,]TOPIC,PARTITION and one more, which may be a wrong offset.
func isOffsetRow(cells []string) bool {
	if len(cells) != 3 && len(cells) != 4 {
		return false
	}
	_, err := parsePartition(cells[len(cells)-2])
	return err == nil && !strings.ContainsAny(cells[len(cells)-3], separators)
}

// parsePartition also takes 3.0, as pandas writes it.
func parsePartition(cell string) (int32, error) {
	n, err := when.Uint(strings.TrimSuffix(cell, ".0"), 31)
	return int32(n), err
}

// errUncommitted is for a row in which a tool has printed a dash for the offset.
var errUncommitted = errors.New("the group has no committed offset")

// addRow takes the zero header for a row that has none above it.
func (f offsetsFile) addRow(h header, cells []string) error {
	if h.width == 0 {
		return f.add(cells, "")
	}
	metadata := h.metadataOf(cells)
	cells, err := h.arrange(cells)
	if err != nil {
		return err
	}
	if cells[len(cells)-1] == "-" {
		return errUncommitted
	}
	return f.add(cells, metadata)
}

func (f offsetsFile) add(cells []string, metadata string) error {
	group := anyGroup
	switch {
	case len(cells) == 4 && cells[0] == "":
		return errors.New("the group is empty: expected GROUP,TOPIC,PARTITION,OFFSET")
	case len(cells) == 4:
		group, cells = cells[0], cells[1:]
	case len(cells) == 1:
		return fmt.Errorf("%.50q is one cell: expected [GROUP,]TOPIC,PARTITION,OFFSET, with commas, semicolons, tabs or blanks. "+
			"A title needs that header below it", cells[0])
	case len(cells) != 3:
		return fmt.Errorf("the row has %s: expected [GROUP,]TOPIC,PARTITION,OFFSET", cli.Count(len(cells), "column"))
	}
	partition, wrongPartition := parsePartition(cells[1])
	offset, wrongOffset := when.Int(strings.TrimSuffix(cells[2], ".0"), 64)
	if strings.Contains(columnName(cells[1]), "partition") {
		return fmt.Errorf("%.50q is not the number of a partition. A header must have the columns TOPIC and PARTITION", cells[1])
	}
	if err := cmp.Or(wrongPartition, wrongOffset); err != nil {
		return fmt.Errorf("expected [GROUP,]TOPIC,PARTITION,OFFSET: %w", err)
	}
	if !topicName().MatchString(cells[0]) {
		return fmt.Errorf("expected [GROUP,]TOPIC,PARTITION,OFFSET: %.50q is not the name of a topic", cells[0])
	}
	tp := admin.TopicPartition{Topic: cells[0], Partition: partition}
	row, err := parseMetadata(tp, offset, metadata)
	earlier, twice := f[group][tp]
	switch {
	case err != nil:
		return err
	case twice && earlier.offset != offset:
		return fmt.Errorf("%v has the offset %d here, and %d in an earlier row: remove one of them", tp, offset, earlier.offset)
	case twice && earlier != row:
		return fmt.Errorf("%v has other metadata here than in an earlier row: remove one of them", tp)
	}
	if f[group] == nil {
		f[group] = map[admin.TopicPartition]savedOffset{}
	}
	f[group][tp] = row
	return nil
}
