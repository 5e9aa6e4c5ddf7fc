package text_test

import (
	"fmt"
	"io"
	"strings"

	"github.com/ottla-kafka/ottla/wire/text"
)

func ExampleDecode() {
	decoded, err := text.Decode([]byte("\xff\xfea\x00=\x001\x00\r\x00\n\x00")) // as Windows PowerShell saves it
	fmt.Printf("%q %v\n", decoded, err)
	// Output: "a=1\n" <nil>
}

func ExampleNewReader() {
	records, err := io.ReadAll(text.NewReader(strings.NewReader("\ufeffkey:value\r\n")))
	fmt.Printf("%q %v\n", records, err)
	// Output: "key:value\r\n" <nil>
}

func ExampleEscape() {
	fmt.Println(text.Escape("bücher\x1b[2J"))
	// Output: bücher\x1b[2J
}
