package journal

import (
	"database/sql"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyARefusalProvesARollback(t *testing.T) {
	for _, err := range []error{
		sql.ErrTxDone, sqlState("23505"), sqlState("40001"), sqlState("40P01"), sqlState("P0001"),
		errors.New("commit unexpectedly resulted in rollback"),
		errors.New("pq: Could not complete operation in a failed transaction"),
	} {
		require.True(t, refusesCommit(err), "%v", err)
	}
	for _, err := range []error{io.EOF, sqlState("40003"), sqlState("57P01"), sqlState("08006"), sqlState("")} {
		require.False(t, refusesCommit(err), "%v", err)
	}
}
