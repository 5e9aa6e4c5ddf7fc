// The benchmark's flag -profile adds this file to the command ottla. A line on standard input starts a CPU profile at
// the path in that line. The next line ends it, and writes the heap profile.

package main

import (
	"bufio"
	"log"
	"os"
	"runtime"
	"runtime/pprof"
)

func init() {
	check := func(err error) {
		if err != nil {
			log.Fatal("profile: ", err)
		}
	}
	create := func(name string) *os.File {
		f, err := os.Create(name)
		check(err)
		return f
	}
	go func() { // ends with the process
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			path := lines.Text()
			cpu := create(path + ".cpu.pprof")
			check(pprof.StartCPUProfile(cpu))
			lines.Scan()
			pprof.StopCPUProfile()
			check(cpu.Close())
			runtime.GC() // the heap profile is that of the last collection
			heap := create(path + ".part")
			check(pprof.Lookup("allocs").WriteTo(heap, 0))
			check(heap.Close())
			check(os.Rename(path+".part", path+".heap.pprof"))
		}
	}()
}
