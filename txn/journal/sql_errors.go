package journal

import (
	"database/sql"
	"errors"
	"slices"
	"strings"
)

// stateOf returns the SQLSTATE of an error, or "" if the driver has none.
func stateOf(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}

// isConflict reports whether the database has rolled back because of another transaction, so that a retry may succeed.
func isConflict(err error) bool {
	state := stateOf(err)
	return state == "40001" || state == "40P01" // serialization failure, deadlock
}

// isBadData reports whether a statement has a bad value, or violates a constraint. SQLite has no SQLSTATE.
func isBadData(err error) bool {
	state := stateOf(err)
	return strings.HasPrefix(state, "22") || strings.HasPrefix(state, "23") || strings.Contains(err.Error(), "constraint failed")
}

// isLockTimeout reports whether a statement has waited for longer than lock_timeout or statement_timeout.
func isLockTimeout(err error) bool {
	state := stateOf(err)
	return state == "55P03" || state == "57014"
}

// isShutdown reports whether the server has ended the connection because it stops, or was told to.
func isShutdown(err error) bool {
	state := stateOf(err)
	return state == "57P01" || state == "57P02"
}

// isMissingTable reports whether a statement names a table that the database does not have.
func isMissingTable(err error) bool {
	return stateOf(err) == "42P01" || strings.Contains(err.Error(), "no such table") // PostgreSQL, SQLite
}

// refusesCommit reports whether an error of COMMIT proves a rollback.
func refusesCommit(err error) bool {
	if errors.Is(err, sql.ErrTxDone) || isConflict(err) {
		return true
	}
	// Deferred constraints and triggers: bad data, a violated constraint, RAISE.
	if state := stateOf(err); len(state) == 5 && slices.Contains([]string{"22", "23", "P0"}, state[:2]) {
		return true
	}
	// After a failed statement PostgreSQL responds to COMMIT with ROLLBACK, without a code. These are the texts of pgx
	// and pq.
	text := err.Error()
	return strings.Contains(text, "commit unexpectedly resulted in rollback") ||
		strings.Contains(text, "operation in a failed transaction")
}
