// Package records implements the commands that write and read records: produce, consume and redrive.
package records
