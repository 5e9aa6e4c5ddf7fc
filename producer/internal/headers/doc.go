// Package headers passes the headers of a record to the encoder, which has a type of its own for them.
package headers

// Header is any type with the fields of record.Header, and therefore with its layout in memory.
type Header interface {
	~struct {
		Key   string
		Value []byte
	}
}
