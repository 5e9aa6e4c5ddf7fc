package records

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyHalfOfASurrogatePairIsRefused(t *testing.T) {
	for data, half := range map[string]string{
		`\ud83d\udce6`:        "",
		`u\uD83D\uDCE6u`:      "",
		`\\ud83d`:             "",
		`\\\ud83d\udce6\\ude`: "",
		`\u00df\ud7ff\ue000`:  "",
		`\ufffd \u`:           "",
		`\ud83d`:              `\ud83d`,
		`\\\uD83D!`:           `\uD83D`,
		`\ud83d\\udce6`:       `\ud83d`,
		`\udce6\ud83d`:        `\udce6`,
		`\ud83e\ud83d\udce6`:  `\ud83e`,
		`\ud83d\udce6\udce7`:  `\udce7`,
		`\u00df\ud83d\u00df`:  `\ud83d`,
	} {
		err := checkUnicode([]byte(data))
		if half == "" {
			require.NoError(t, err, data)
		} else {
			require.ErrorContains(t, err, half+" is half of a character", data)
		}
	}
}

// Python writes each emoji as a surrogate pair.
func TestCheckingSurrogatePairsAllocatesNothing(t *testing.T) {
	data := bytes.Repeat([]byte(`a \"parcel\" \ud83d\udce6`), 100)
	require.Zero(t, testing.AllocsPerRun(10, func() { _ = checkUnicode(data) }))
}
