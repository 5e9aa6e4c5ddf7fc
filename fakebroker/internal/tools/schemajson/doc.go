// Package schemajson turns keys and values into JSON and back, with the Avro, Protobuf and JSON schemas of a registry.
// The command and the console use it. Programs use client/serde.
//
// Make one seam.Client for all records, because it caches the schemas:
//
//	schemas := seam.Wrap(registry) // a *serde.Registry, as from seam.Connect
//
// To read, call Read for each key and value. A nil frame without an error means that the bytes name no schema:
//
//	reading, frame, err := schemajson.Read(ctx, schemas, r.Topic, schemajson.Value, r.Value, r.Headers)
//
// To write, get a frame once, and encode each record with it:
//
//	frame, err := schemajson.Frame(ctx, schemas, schemajson.Choice{Subject: schemajson.Value.Subject(topic)})
//	value, err := frame.Encode([]byte(`{"id": 7}`))
//
// A Copier finds the frames for JSON that Read has made, so that each record keeps its type.
//
// An error wraps seam.ErrUnreachable if the registry does not respond, and a *registry.Error if it refuses.
// fakebroker/docs/registry.md shows how each type is written in JSON.
package schemajson
