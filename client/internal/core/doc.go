// Package core has the types that package client shares with the rest of the SDK: Call and Reply for sending a request,
// Budget for limiting memory, Meter for counting, and Goroutines for closing. Package client uses them directly, and
// the other packages use their aliases in client/seam. Those aliases make the exported fields and methods here part of
// the stable API.
//
// Budget, Meter and Goroutines are safe for concurrent use; a Call has one owner at a time.
package core
