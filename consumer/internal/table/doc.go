// Package table has the rows of a consumer.Table.
package table
