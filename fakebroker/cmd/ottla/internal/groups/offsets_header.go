package groups

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// header is a row of a file of offsets that names the columns.
type header struct {
	order []int // the indexes of [GROUP,]TOPIC,PARTITION,OFFSET
	width int
}

var (
	// offsetColumns are the names for the offsets: ours, that of 'groups lag', and those of kafka-consumer-groups.
	offsetColumns = []string{"offset", "committed", "current-offset", "new-offset"}
	// ignoredColumns are the other columns of those tools' tables. An unknown column is refused, because it may be
	// the one with the offsets that the user means.
	ignoredColumns = []string{"", "time", "end", "lag", "change", "client-id", "host", "member-id", "lost", "lag-seconds",
		"leader-epoch", "log-end-offset", "consumer-id", "offset-lag"}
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

func parseHeader(cells []string) (header, error) {
	wanted := []string{"group", "topic", "partition", "offset"}
	index := map[string]int{}
	for i, cell := range cells {
		name := columnName(cell)
		if slices.Contains(offsetColumns, name) {
			name = "offset"
		}
		earlier, twice := index[name]
		switch {
		case slices.Contains(ignoredColumns, name):
		case !slices.Contains(wanted, name):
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
	h := header{width: len(cells)}
	for _, name := range wanted {
		if i, ok := index[name]; ok {
			h.order = append(h.order, i)
		}
	}
	return h, nil
}

// arrange returns the cells of a row in the usual order.
func (h header) arrange(cells []string) (ordered []string, _ error) {
	if len(cells) > h.width || len(cells) <= slices.Max(h.order) {
		return nil, fmt.Errorf("the row has %s, and the header has %d", cli.Count(len(cells), "column"), h.width)
	}
	for _, at := range h.order {
		ordered = append(ordered, cells[at])
	}
	return ordered, nil
}
