//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"
)

func TestWays(t *testing.T) {
	builder := &session{log: io.Discard, dir: t.TempDir()}
	ottla, err := builder.goBuild(t.Context(), "ottla", "fakebroker/cmd/ottla", "0")
	require.NoError(t, err)

	// A way's small input has one shape, and its large input the other.
	for i, r := range slices.DeleteFunc(allRows(), func(r row) bool { return r.job.Way == "" }) {
		t.Run("runs/"+r.Name, func(t *testing.T) {
			t.Parallel()
			s, c := tinySession(t, "-rounds", "1")
			s.programs.ottla = ottla
			r.job.Payload = shapes.Names[i%2]
			require.NoError(t, s.compareClientsOn(t.Context(), r, c))

			expected := []string{report.Ottla, r.Reference}
			if r.Reference == kcat && !hasKcat() {
				expected = expected[:1]
			}
			var measured []string
			for _, result := range s.results {
				require.Empty(t, result.Error, result.Subject)
				assert.GreaterOrEqual(t, result.Records, 99, result.Subject)
				assert.Positive(t, result.CPU, result.Subject)
				measured = append(measured, result.Subject)
			}
			assert.Equal(t, expected, measured)
		})
	}

	// fails runs a row's job with one change, which its check must find.
	fails := func(name, want string, change func(*work.Job)) {
		t.Run("fails/"+name, func(t *testing.T) {
			t.Parallel()
			s, c := tinySession(t, "-rows", name)
			s.programs.ottla = ottla
			r := s.rows[0]
			r.job.Payload = string(shapes.Orders)
			st, err := s.newStage(t.Context(), r, c)
			require.NoError(t, err)
			defer st.close(t.Context())
			_, err = st.play(t.Context(), report.Ottla, 100, func(j work.Job) error {
				change(&j)
				_, err := work.InChild(t.Context(), s.programs.self, j)
				return err
			})
			assert.ErrorContains(t, err, want)
		})
	}
	otherValues := func(j *work.Job) { j.Size += 100 }
	for _, name := range []string{"way-json-200", "way-avro-run-200", "cmd-copy-200", "cmd-produce-jsonl-200"} {
		fails(name, "the result has 100 records with the sum", otherValues)
	}
	fails("way-table-200", "is missing or wrong", otherValues)
	fails("way-table-json-200", "is missing or wrong", otherValues)
	fails("way-table-10k", "the table has 100 rows, expected 99", func(j *work.Job) { j.Records-- })

	printsThrough := func(filter string) func(*work.Job) {
		script := filepath.Join(t.TempDir(), "ottla")
		require.NoError(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\n'%s' \"$@\" | %s\n", ottla, filter), 0o755))
		return func(j *work.Job) { j.Ottla = script }
	}
	fails("cmd-filter-200", "the result has 99 records", printsThrough("sed 7d"))
	fails("cmd-consume-jsonl-200", "the result has 100 records", printsThrough("sed -e 7d -e 8p"))
	fails("cmd-decode-avro-200", "the result has 100 records", printsThrough("sed 7s/title/sku/"))
}
