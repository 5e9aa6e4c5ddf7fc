package shown

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTextKeepsOnlyTabsAndLineEnds(t *testing.T) {
	for in, want := range map[string]string{
		"":                           "",
		"köln\tR&D\r\nשלום\n":        "köln\tR&D\r\nשלום\n",
		"paid\rfree\r\t":             `paid\rfree\r` + "\t",
		"\x9b\x1b[2J\n\u009b\u202e.": `\x9b\x1b[2J` + "\n" + `\u009b\u202e.`,
	} {
		require.Equal(t, want, Text(in))
		require.Equal(t, want, Text(want), "a second pass changes nothing")
	}
}

func FuzzACellIsNoFormulaAndReadsBack(f *testing.F) {
	for _, name := range []string{"billing", "=1+1", "+a", "-a", "@a", "'=1", "''=1", "'a", " =1", "\t=1", "a;=1", `"=1"`} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if strings.Contains(name, "\r\n") {
			t.Skip("encoding/csv reads it as a line feed")
		}
		for _, comma := range ",;\t" {
			rows := csv.NewReader(strings.NewReader(Cell(name) + string(comma) + "0\n"))
			rows.Comma = comma
			cells, err := rows.Read()
			require.NoError(t, err)
			require.Len(t, cells, 2)
			require.NotRegexp(t, `^\s*[-=+@]`, cells[0])
			require.Equal(t, name, FromCell(cells[0]))
		}
	})
}
