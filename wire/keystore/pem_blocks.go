package keystore

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	"github.com/ottla-kafka/ottla/wire/text"
)

const (
	pemBegin  = "-----BEGIN"
	pemEnd    = "-----END"
	pemDashes = "-----"
)

// pemBlock is a certificate or a private key.
type pemBlock struct {
	label           string // such as CERTIFICATE
	der             []byte
	legacyEncrypted bool // by OpenSSL's old scheme, with the header DEK-Info
}

func (b pemBlock) isCertificate() bool {
	return b.label == "CERTIFICATE" || b.label == "X509 CERTIFICATE"
}

func (b pemBlock) isKey() bool {
	switch b.label {
	case "PRIVATE KEY", "ENCRYPTED PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY":
		return true
	}
	return false
}

// decodePEMText drops the NUL with which some tools end a PEM file, also where such files were joined. In UTF-16 that
// takes the conversion first.
func decodePEMText(data []byte) ([]byte, error) {
	converted, err := io.ReadAll(text.NewReader(bytes.NewReader(data)))
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(converted, []byte("\n")), err)
	}
	lines := bytes.Split(converted, []byte("\n"))
	for i, line := range lines {
		lines[i] = bytes.Trim(line, "\x00\r")
	}
	return text.Decode(bytes.Join(lines, []byte("\n")))
}

// pemFiller is what may stand between the characters of base64. The escapes come from JSON and from variables.
var pemFiller = strings.NewReplacer(`\n`, "", `\r`, "", `\`, "", " ", "", "\t", "", "\n", "", "\r", "", "\f", "",
	"\u00a0", "")

// pemBlocks returns the certificates and private keys of a text. Unlike encoding/pem, it accepts any white space, as
// Kafka does: a value in a properties file has lost its line ends. A damaged block is an error that quotes nothing.
func pemBlocks(data []byte) ([]pemBlock, error) {
	data, err := decodePEMText(data)
	if err != nil {
		return nil, err
	}
	var blocks []pemBlock
	for rest := withoutComments(data); ; {
		_, after, found := strings.Cut(rest, pemBegin)
		if !found {
			return blocks, nil
		}
		label, after, _ := strings.Cut(after, pemDashes)
		block := pemBlock{label: strings.Join(strings.Fields(label), " ")}
		rest = after
		if !block.isCertificate() && !block.isKey() {
			continue
		}
		body, after, ended := strings.Cut(rest, pemEnd)
		if !ended || strings.Contains(body, pemBegin) {
			return nil, fmt.Errorf(`block %d (%s) has no END line: the text is cut off. In a properties file, `+
				`every line of a value but the last must end with \`, len(blocks)+1, block.label)
		}
		block.legacyEncrypted = strings.Contains(body, "DEK-Info:")
		if !block.legacyEncrypted {
			encoded := strings.TrimRight(pemFiller.Replace(body), "=")
			block.der, err = base64.RawStdEncoding.DecodeString(encoded)
			if err != nil {
				return nil, fmt.Errorf("block %d (%s) is damaged: it is not base64", len(blocks)+1, block.label)
			}
		}
		blocks, rest = append(blocks, block), after
	}
}

// withoutComments drops the lines that begin with #, so a certificate that was commented out is not trusted.
func withoutComments(data []byte) string {
	var b strings.Builder
	b.Grow(len(data))
	for line := range bytes.Lines(data) {
		if !bytes.HasPrefix(bytes.TrimLeft(line, " \t"), []byte("#")) {
			b.Write(line)
		}
	}
	return b.String()
}
