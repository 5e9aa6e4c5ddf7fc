package schema

// Values turns the payloads of records into JSON and back. Any goroutine may use it.
type Values interface {
	// JSON reads a payload. The error says why it does not fit the schema.
	JSON(payload []byte) ([]byte, error)
	// Payload writes a value that is given as JSON.
	Payload(json []byte) ([]byte, error)
}
