// Command bench measures Ottla's client and broker beside their peers, and prints the ratios as Markdown tables:
//
//	go run -C fakebroker/interop ./bench -h
package main
