// Package doctor implements 'ottla doctor'. It reports the steps of client.Client.Diagnose, and checks permissions.
package doctor
