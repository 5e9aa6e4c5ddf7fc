// Package core has the types that package client shares with the rest of the SDK: Call and Reply for sending a request,
// Budget for limiting memory, and Meter for counting. Package client uses them directly, and the other packages use
// their aliases in client/seam. Those aliases make the exported fields and methods here part of the stable API.
//
// Nothing here starts a goroutine. Budget and Meter are safe for concurrent use; a Call has one owner at a time.
package core
