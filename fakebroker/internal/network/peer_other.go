//go:build !linux

package network

import "net"

const seesClose = false

func established(*net.TCPConn) bool { return true }
