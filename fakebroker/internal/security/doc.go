// Package security authenticates the clients of a broker. It reads the configs of each listener, and turns a SASL
// exchange or a certificate into a principal. Package authorizer then decides what that principal may do.
//
//   - Endpoints reads the listeners, and Keys their TLS settings, which follow changed files and dynamic configs.
//   - An Authenticator serves one listener. Begin starts a Login, and Certified names the owner of a certificate.
//   - NodeListener has the settings with which this node connects to the others.
//
// A Login reads no clock and does no I/O: now is an argument. The goroutine of its connection drives it. Only the
// refresh of a JWKS runs in a goroutine of this package.
//
// A setting that could keep clients out is never ignored. So a Java class that is not built in is an error, and so is a
// mapping rule that Go's regular expressions would read differently from Java's.
//
// Kerberos and HTTP need large packages. Packages fakebroker/gssapi and fakebroker/oidc add them by setting NewAcceptor
// and FetchURL, when a program imports them.
package security
