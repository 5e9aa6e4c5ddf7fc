package seeds

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRunPatternSelectsAsGoTestDoes(t *testing.T) {
	for _, c := range []struct{ pattern, name, want string }{
		{"", "TestShip", "^TestShip$"},
		{"Ship", "TestShip", "^TestShip$"},
		{"Ship", "TestPay", ""},
		{"TestPay|TestShip", "TestShip", "^TestShip$"},
		{"Ship/late", "TestShip", "^TestShip$/late"},
		{"Ship/late/(a|b)", "TestShip", "^TestShip$/late/(a|b)"},
		{"Ship/late|Pay|Test/early", "TestShip", "^TestShip$/late|^TestShip$/early"},
		{"Ship/late|Ship", "TestShip", "^TestShip$"},
		{"(Pay|Ship)", "TestShip", "^TestShip$"},
		{"[/|]x", "TestShip", ""},
		{`Sh\|ip`, "TestShip", ""},
	} {
		got, err := narrow(c.pattern, c.name)
		require.NoError(t, err, c.pattern)
		require.Equal(t, c.want, got, c.pattern)
	}
	_, err := narrow("(", "TestShip")
	require.Error(t, err)
}

// What the runtime says is for this package alone, wherever it stands and however it is cut.
func TestOutputIsWhatTheTestPrinted(t *testing.T) {
	printed := "one\ntwo " + string(bubble) + "three\n" + string(bubble) + "four"
	for size := 1; size <= len(printed); size++ {
		var live strings.Builder
		o := &output{live: &live}
		for rest := printed; rest != ""; {
			n := min(size, len(rest))
			_, err := o.Write([]byte(rest[:n]))
			require.NoError(t, err)
			rest = rest[n:]
		}
		require.Equal(t, "one\ntwo three\nfour", string(o.end()))
		require.Equal(t, "one\ntwo three\nfour", live.String())
		require.True(t, o.bubble)
	}
}

func TestLongOutputKeepsItsEnd(t *testing.T) {
	o := &output{}
	for range 3 * maxOutput / 1024 {
		_, err := o.Write([]byte(strings.Repeat("x", 1023) + "\n"))
		require.NoError(t, err)
	}
	_, err := o.Write([]byte("the end"))
	require.NoError(t, err)
	out := o.end()
	require.True(t, strings.HasSuffix(string(out), "x\nthe end"))
	require.LessOrEqual(t, len(out), 2*maxOutput)
}

func TestSameStory(t *testing.T) {
	a := Result{Output: []byte("--- PASS: TestShip (0.03s)\nok 1.2s\n")}
	require.True(t, a.Same(Result{Output: []byte("--- PASS: TestShip (0.10s)\nok 0.9s\n")}))
	require.False(t, a.Same(Result{Output: []byte("--- PASS: TestPay (0.03s)\nok 1.2s\n")}))
}
