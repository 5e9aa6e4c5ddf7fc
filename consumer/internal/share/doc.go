// Package share is the consumer of a share group (KIP-932): its share sessions, its acquisition locks and its
// acknowledgements. Package consumer decodes the records and calls the application.
//
// A Consumer is safe for concurrent use. One mutex protects it, with its sessions, acquired records and readers. That
// mutex is never held while the application's code runs. Each session has a goroutine, and Close ends them all.
package share
