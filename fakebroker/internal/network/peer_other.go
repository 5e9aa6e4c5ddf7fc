//go:build !linux

package network

import "net"

func established(*net.TCPConn) bool { return true }
