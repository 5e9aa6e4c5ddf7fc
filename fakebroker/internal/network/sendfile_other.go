//go:build !linux

package network

// kernelSend does nothing outside Linux. The caller copies the bytes instead.
func (s *sender) kernelSend(FileRegion) (bool, error) { return false, nil }

func (s *sender) cork(int) {}
