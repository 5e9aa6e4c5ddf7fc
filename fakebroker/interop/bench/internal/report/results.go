// Package report stores the results of the benchmark, and makes its tables and its chart.
package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// Result is one measurement, and one line of the file of results.
type Result struct {
	Case
	Round   int    `json:"round"`
	Subject string `json:"subject"` // the client or the broker that was measured
	work.Figures
	Stored int64  `json:"stored_bytes,omitempty"`
	Error  string `json:"error,omitempty"`
}

// Case is what results must have in common to be compared.
type Case struct {
	Row     string `json:"row"`
	Payload string `json:"payload"`
	Target  string `json:"target,omitempty"` // the broker that clients were measured against
}

// Read returns the results in a file.
func Read(file string) (all []Result, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var r Result
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("%s, line %d, is no result: %w", file, len(all)+1, err)
		} else if r.Row == "" || r.Subject == "" {
			return nil, fmt.Errorf("%s, line %d, is no result: it lacks the row or the subject", file, len(all)+1)
		}
		all = append(all, r)
	}
	return all, nil
}

// Append adds a result to a file, which it creates if needed.
func Append(file string, r Result) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(r), f.Close())
}
