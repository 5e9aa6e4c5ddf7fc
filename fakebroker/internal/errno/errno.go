// Package errno matches errors of sockets on all systems. Windows has codes of its own, which errors.Is does not take
// for those of package syscall.
package errno

import (
	"errors"
	"runtime"
	"slices"
	"syscall"
)

// windowsCodes are the codes that Windows returns for those of POSIX.
var windowsCodes = map[syscall.Errno][]syscall.Errno{
	syscall.EACCES:       {10013},            // WSAEACCES
	syscall.EADDRINUSE:   {10048},            // WSAEADDRINUSE
	syscall.ECONNREFUSED: {10061, 1225},      // WSAECONNREFUSED, ERROR_CONNECTION_REFUSED
	syscall.ECONNRESET:   {10054, 10053, 64}, // WSAECONNRESET, WSAECONNABORTED, ERROR_NETNAME_DELETED
	syscall.EPIPE:        {10058},            // WSAESHUTDOWN
}

// Of returns the error that a socket of this system has for a code. errors.Is matches it with the code on Windows too.
func Of(code syscall.Errno) error { return of(runtime.GOOS, code) }

func of(system string, code syscall.Errno) error {
	if system != "windows" {
		return code
	}
	if code == syscall.EPIPE { // Windows reports a reset when the peer has closed
		return windowsError{windowsCodes[syscall.ECONNRESET][0], code}
	}
	return windowsError{windowsCodes[code][0], code}
}

type windowsError struct{ native, posix syscall.Errno }

func (e windowsError) Error() string   { return e.posix.Error() }
func (e windowsError) Unwrap() []error { return []error{e.native, e.posix} }

// Is reports whether err has a code, or one that means the same on this system.
func Is(err error, code syscall.Errno) bool {
	return errors.Is(err, code) || (runtime.GOOS == "windows" &&
		slices.ContainsFunc(windowsCodes[code], func(same syscall.Errno) bool { return errors.Is(err, same) }))
}
