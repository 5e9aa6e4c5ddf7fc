// Package hosts runs three nodes as separate machines: each in a network namespace of its own, with franz-go as the client. All of it is
// test files, for Linux. It needs iproute2, nftables and the right to make namespaces:
//
//	.ci/run hosts
//
// The test starts itself again in new namespaces for the network, mounts and processes. The bridge, the rules and /etc/hosts exist only
// there, and the kernel removes them, and ends the nodes, when the test ends.
package hosts
