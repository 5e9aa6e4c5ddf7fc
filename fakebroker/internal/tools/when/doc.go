// Package when is the one parser of the times, durations and numbers that people type into flags and forms.
//
// Text either has one likely meaning, or is refused. An error quotes the text and shows what to write instead; the
// caller adds the name of the flag or field. Blanks around the text are ignored. No function reads the clock.
package when
