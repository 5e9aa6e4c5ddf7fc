package machine

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/base64"
	"io"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
)

// The outlines get the room that the other notes of a commit leave. If they need more, one note has them all, compressed:
//
//	=outlines/1/BASE64
//
// If that is still too long, digests replace the longest outlines. No part of a type is ever left out, because a change
// of that part would pass the check.
//
// A commit has room for about 300 different field names, and for fewer if there are many stores or inputs. The names
// of 250 stores fill it alone. Run then warns that it cannot check the types.
const packedNote = "outlines/1/"

// outlineForms are the texts of the outline notes, from the plain one to the shortest.
type outlineForms []string

// outlineFormsOf takes the parts of each note: its name, and then its outlines.
func outlineFormsOf(notes [][]string) outlineForms {
	var long []string
	for _, parts := range notes {
		long = appendNew(long, parts[1:]...)
	}
	long = slices.DeleteFunc(long, func(outline string) bool { return len(outline) <= len(format.Digest(outline)) })
	slices.SortStableFunc(long, func(a, b string) int { return cmp.Compare(len(b), len(a)) })

	forms := outlineForms{outlineText(notes, nil)}
	w, _ := flate.NewWriter(nil, flate.DefaultCompression) // the level is valid
	for n := range len(long) + 1 {
		forms = append(forms, pack(w, outlineText(notes, long[:n])))
	}
	return forms
}

// within returns the first form that fits into some bytes.
func (forms outlineForms) within(room int) (text string, fits bool) {
	for _, text := range forms {
		if len(text) <= room {
			return text, true
		}
	}
	return "", false
}

// shortest returns the length of the shortest form.
func (forms outlineForms) shortest() int {
	size := maxMetadata
	for _, text := range forms {
		size = min(size, len(text))
	}
	return size
}

// outlineText writes the notes, with digests in the place of some outlines.
func outlineText(notes [][]string, digested []string) string {
	var b []byte
	for _, parts := range notes {
		b = appendNote(b, parts[0], nil)
		for _, outline := range parts[1:] {
			if slices.Contains(digested, outline) {
				outline = format.Digest(outline)
			}
			b = append(append(b, '/'), outline...)
		}
	}
	return string(b)
}

func pack(w *flate.Writer, notes string) string {
	var packed bytes.Buffer
	w.Reset(&packed)
	_, _ = io.WriteString(w, notes) // a buffer does not fail
	_ = w.Close()
	return string(appendNote(nil, packedNote+base64.RawStdEncoding.EncodeToString(packed.Bytes()), nil))
}

// unpack returns the names of the notes within a packedNote, and none for any other note.
func unpack(note string) (names []string, err error) {
	packed, ok := strings.CutPrefix(note, packedNote)
	if !ok {
		return nil, nil
	}
	// Deflate expands at most a thousand times, and the brokers limit the metadata.
	text, err := io.ReadAll(flate.NewReader(base64.NewDecoder(base64.RawStdEncoding, strings.NewReader(packed))))
	return strings.Split(string(text), " =")[1:], err
}
