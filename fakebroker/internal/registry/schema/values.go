package schema

// Values converts the payloads of records to JSON and back. It is safe for concurrent use.
type Values interface {
	// JSON decodes a payload. The error says why it does not fit the schema. JSON that only violates its JSON
	// Schema is returned with the error.
	JSON(payload []byte) ([]byte, error)
	// Payload encodes a value that is given as JSON.
	Payload(json []byte) ([]byte, error)
}
