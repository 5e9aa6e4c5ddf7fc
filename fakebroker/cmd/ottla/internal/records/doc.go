// Package records implements the commands that write and read records: produce, consume, copy and redrive.
package records
