package keystore

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// SelectProtocols limits conf to the versions in ssl.enabled.protocols. It returns the names that it leaves out, such
// as TLSv1.1: leaving one out never weakens a connection. It fails if no name is left. An empty list changes nothing.
func SelectProtocols(conf *tls.Config, names []string) (unsupported []string, err error) {
	known := map[string]uint16{"TLSV1.2": tls.VersionTLS12, "TLSV1.3": tls.VersionTLS13}
	versions, unsupported := lookUp(known, names)
	switch {
	case len(versions) > 0:
		conf.MinVersion, conf.MaxVersion = slices.Min(versions), slices.Max(versions)
	case len(unsupported) > 0:
		return nil, fmt.Errorf("%.60q is not supported; TLSv1.2 and TLSv1.3 are", strings.Join(unsupported, ","))
	}
	return unsupported, nil
}

// SelectCipherSuites does the same as [SelectProtocols] for ssl.cipher.suites. Go applies the list to TLS 1.2 only.
func SelectCipherSuites(conf *tls.Config, names []string) (unsupported []string, err error) {
	known := make(map[string]uint16)
	for _, suite := range tls.CipherSuites() {
		known[suite.Name] = suite.ID
	}
	suites, unsupported := lookUp(known, names)
	switch {
	case len(suites) > 0:
		conf.CipherSuites = suites
	case len(unsupported) > 0:
		return nil, fmt.Errorf("%.100q is not a cipher suite that Go's crypto/tls offers; add one such as %s",
			strings.Join(unsupported, ","), tls.CipherSuiteName(tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384))
	}
	return unsupported, nil
}

func lookUp(known map[string]uint16, names []string) (ids []uint16, unknown []string) {
	for _, name := range names {
		name = strings.TrimSpace(name)
		if id, ok := known[strings.ToUpper(name)]; ok {
			ids = append(ids, id)
		} else if name != "" {
			unknown = append(unknown, name)
		}
	}
	return ids, unknown
}
