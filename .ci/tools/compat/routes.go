package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// http.ServeMux does not list its patterns. So writeRoutes builds the command with a net/http that prints each one,
// with the function that registers it. The tests need no such change: they send a request for each pattern.
const (
	registerFunc = "func (mux *ServeMux) register(pattern string, handler Handler) {"
	printRoute   = `pc, _, _, _ := runtime.Caller(2); ` +
		`print("route\t", runtime.FuncForPC(pc).Name(), "\t", pattern, "\n")`
)

// writeRoutes lists the routes that 'ottla dev' registers.
func writeRoutes(tree, scratch, written string) error {
	binary, err := buildPrintingRoutes(tree, scratch)
	if err != nil {
		return err
	}
	log, err := runUntilReady(binary, "dev", "--brokers", "1", "--port", "0", "--metrics", "127.0.0.1:0")
	if err != nil {
		return err
	}
	routes := map[string][]string{}
	for line := range strings.Lines(log) {
		// The pattern "/" only reports an unknown path, or passes the request to another router.
		if f := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); len(f) == 3 && f[0] == "route" && f[2] != "/" {
			routes[routerOf(f[1])] = append(routes[routerOf(f[1])], f[2])
		}
	}
	for _, router := range []string{"registry", "console", "metrics"} {
		if routes[router] == nil {
			return fmt.Errorf("'ottla dev' has registered no route of the %s:\n%s", router, log)
		}
		list := strings.Join(slices.Compact(slices.Sorted(slices.Values(routes[router]))), "\n") + "\n"
		if err := writeFile(filepath.Join(written, "lists", "routes-"+router+".txt"), []byte(list)); err != nil {
			return err
		}
	}
	return nil
}

// routerOf names the router that a function fills. The command's own routers serve the metrics.
func routerOf(function string) string {
	for _, router := range []string{"registry", "console"} {
		if strings.Contains(function, "/fakebroker/"+router) {
			return router
		}
	}
	return "metrics"
}

func buildPrintingRoutes(tree, scratch string) (binary string, err error) {
	goroot, err := output(tree, "go", "env", "GOROOT")
	if err != nil {
		return "", err
	}
	original := filepath.Join(strings.TrimSpace(goroot), "src", "net", "http", "server.go")
	source, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	before, after, found := strings.Cut(string(source), registerFunc)
	if !found {
		return "", fmt.Errorf("%s has changed: update registerFunc in .ci/tools/compat/routes.go", original)
	}
	changed, overlay := filepath.Join(scratch, "server.go"), filepath.Join(scratch, "overlay.json")
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	source = []byte(before + registerFunc + printRoute + after)
	err = errors.Join(err, writeFile(overlay, replace), writeFile(changed, source))
	if err != nil {
		return "", err
	}
	binary = filepath.Join(scratch, "ottla")
	_, err = output(tree, "go", "build", "-overlay", overlay, "-o", binary, "./fakebroker/cmd/ottla")
	return binary, err
}

// runUntilReady stops a server after its first line of standard output, and returns its standard error.
func runUntilReady(binary string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(binary, args...)
	cmd.Stderr, cmd.Env = &stderr, []string{} // KAFKA_* variables would configure it
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop() // Wait reports it
	_, err = bufio.NewReader(stdout).ReadString('\n')
	if err := errors.Join(err, cmd.Process.Signal(os.Interrupt), cmd.Wait()); err != nil {
		return "", fmt.Errorf("ottla %s: %w\n%s", args[0], err, &stderr)
	}
	return stderr.String(), nil
}
