package groups

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// header is a row of a file of offsets that names the columns.
type header struct {
	order    []int // the indexes of [GROUP,]TOPIC,PARTITION,OFFSET
	metadata int   // the index of that column, or -1
	width    int
	least    int // the fewest cells of a row
	most     int
}

var (
	// offsetColumns are the names for the offsets: ours, that of 'groups lag', and those of kafka-consumer-groups.
	offsetColumns = []string{"offset", "committed", "current-offset", "new-offset"}
	// ignoredColumns are the other columns of those tools' tables. An unknown column is refused, because it may be
	// the one with the offsets that the user means.
	ignoredColumns = []string{"", "time", "end", "lag", "change", "lost", "lag-seconds",
		"leader-epoch", "log-start-offset", "log-end-offset", "offset-lag"}
	// memberColumns are ignored too. Their cells may be empty, or have blanks.
	memberColumns = []string{"client-id", "consumer-id", "member-id", "instance-id", "host"}
)

const expectedHeader = "expected the header [GROUP,]TOPIC,PARTITION,OFFSET"

// columnName makes "Current offset" and CURRENT_OFFSET the same name.
func columnName(cell string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(cell), "_", "-"), " ", "-")
}

func isHeader(cells []string) bool {
	has := func(name string) bool {
		return slices.ContainsFunc(cells, func(cell string) bool { return strings.EqualFold(cell, name) })
	}
	return has("topic") && has("partition") && !isOffsetRow(cells) // a group may be called topic
}

// findHeader returns the index of the first header, or -1, and its separator.
func findHeader(lines []string) (int, rune) {
	for _, separator := range separators {
		top := slices.IndexFunc(lines, func(line string) bool {
			return strings.Contains(strings.ToLower(line), "partition") && isHeader(cellsOf(line, separator))
		})
		if top >= 0 {
			return top, separator
		}
	}
	return -1, 0
}

// dropTitle empties the lines above the header, which is lines[top]. In a sorted or joined file they are rows, and
// nothing says which columns those have.
func dropTitle(name string, lines []string, top int, separator rune) error {
	h, err := parseHeader(cellsOf(lines[top], separator), separator)
	if err != nil {
		return fmt.Errorf("%s:%d: %w", name, top+1, err)
	}
	for i, line := range lines[:top] {
		if h.fits(cellsOf(line, separator)) || isRowOfAnotherTable(line) {
			return fmt.Errorf(`%s:%d: the line may hold offsets, but the header is below it, in line %d. `+
				`Move it below the header, or begin it with "# " if it is a title`, name, i+1, top+1)
		}
	}
	clear(lines[:top])
	return nil
}

func isNumber(cell string) bool {
	_, err := when.Int(strings.TrimSuffix(cell, ".0"), 64)
	return err == nil
}

// isRowOfAnotherTable looks for a partition and its offset. A date in a sentence has two numbers too, so a line that is
// longer than [GROUP,]TOPIC,PARTITION,OFFSET needs a third, as the tools' tables have.
func isRowOfAnotherTable(line string) bool {
	for _, separator := range separators {
		cells, numbers := cellsOf(line, separator), 0
		for _, cell := range cells {
			numbers++
			if !isNumber(cell) {
				numbers = 0
			}
			if numbers == 3 || (numbers == 2 && len(cells) <= 4) {
				return true
			}
		}
	}
	return false
}

func parseHeader(cells []string, separator rune) (header, error) {
	wanted := []string{"group", "topic", "partition", "offset"}
	index := map[string]int{}
	for i, cell := range cells {
		name := columnName(cell)
		if slices.Contains(offsetColumns, name) {
			name = "offset"
		}
		earlier, twice := index[name]
		switch {
		case slices.Contains(ignoredColumns, name), slices.Contains(memberColumns, name):
		case !slices.Contains(wanted, name) && name != "metadata":
			return header{}, fmt.Errorf("the column %.50q is unknown: %s. Rename or remove it", cell, expectedHeader)
		case twice:
			return header{}, fmt.Errorf("both %q and %q may be the column with the %ss: %s. Remove one of them",
				cells[earlier], cell, name, expectedHeader)
		default:
			index[name] = i
		}
	}
	if _, ok := index["offset"]; !ok {
		return header{}, fmt.Errorf("no column has the offsets: %s", expectedHeader)
	}
	h := header{metadata: -1, width: len(cells), most: len(cells)}
	if i, ok := index["metadata"]; ok {
		h.metadata = i
	}
	for _, name := range wanted {
		if i, ok := index[name]; ok {
			h.order = append(h.order, i)
		}
	}
	h.least = slices.Max(h.order) + 1
	if separator == ' ' {
		h.least = h.width // an empty cell leaves no trace, so those after it would move to the wrong column
		if h.metadata == h.width-1 {
			h.least--
		}
		member := slices.IndexFunc(cells, func(cell string) bool { return slices.Contains(memberColumns, columnName(cell)) })
		if member > max(slices.Max(h.order), h.metadata) {
			h.least, h.most = member, math.MaxInt
		}
	}
	return h, nil
}

// fits reports whether cells reach all columns, with a topic and a partition in theirs.
func (h header) fits(cells []string) bool {
	topic, partition := h.order[len(h.order)-3], h.order[len(h.order)-2]
	return slices.Max(h.order) < len(cells) && topicName().MatchString(cells[topic]) && isNumber(cells[partition])
}

// metadataOf returns the cell of the column METADATA, or "".
func (h header) metadataOf(cells []string) string {
	if h.metadata < 0 || h.metadata >= len(cells) {
		return ""
	}
	return cells[h.metadata]
}

// arrange returns the cells of a row in the usual order.
func (h header) arrange(cells []string) (ordered []string, _ error) {
	if len(cells) > h.most || len(cells) < h.least {
		return nil, fmt.Errorf("the row has %s, and the header has %d", cli.Count(len(cells), "column"), h.width)
	}
	for _, at := range h.order {
		ordered = append(ordered, cells[at])
	}
	return ordered, nil
}
