package security

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// attribute is one part of a subject, such as CN=alice.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

type attributesSET []attribute // the name makes package asn1 read a SET

// attributeNames are the attributes that Java writes by name. It writes the others as an OID with a value in hex.
var attributeNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// texts are the types of values that Java writes as text.
var texts = []int{asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString}

// SubjectName writes the subject of a certificate as Java does: by RFC 2253, the last part first. People write
// ssl.principal.mapping.rules for that form.
func SubjectName(der []byte) (string, error) {
	var subject []attributesSET
	if rest, err := asn1.Unmarshal(der, &subject); err != nil || len(rest) > 0 {
		return "", fmt.Errorf("the certificate's subject cannot be read: %w", err)
	}
	var all []string
	for _, set := range slices.Backward(subject) {
		var parts []string
		for _, a := range set {
			parts = append(parts, a.String())
		}
		all = append(all, strings.Join(parts, "+"))
	}
	return strings.Join(all, ","), nil
}

func (a *attribute) String() string {
	name, known := attributeNames[a.Type.String()]
	if !known || a.Value.Class != asn1.ClassUniversal || !slices.Contains(texts, a.Value.Tag) {
		if !known {
			name = a.Type.String()
		}
		return name + "=#" + hex.EncodeToString(a.Value.FullBytes)
	}
	text := strings.ToValidUTF8(string(a.Value.Bytes), "\ufffd")
	inner := strings.Trim(text, " ")
	lead := len(text) - len(strings.TrimLeft(text, " "))
	trail := len(text) - len(inner) - lead
	var b strings.Builder
	b.WriteString(name + "=" + strings.Repeat(`\ `, lead))
	for _, r := range inner {
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case strings.ContainsRune(`,=+<>#;"\`, r):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String() + strings.Repeat(`\ `, trail)
}

// alternativeNames returns the subject alternative names as Java prints them: [2, localhost] is a host, [7, 127.0.0.1]
// an address.
func alternativeNames(c *x509.Certificate) (all []string) {
	for _, name := range c.DNSNames {
		all = append(all, "[2, "+name+"]")
	}
	for _, ip := range c.IPAddresses {
		all = append(all, "[7, "+ip.String()+"]")
	}
	return all
}
