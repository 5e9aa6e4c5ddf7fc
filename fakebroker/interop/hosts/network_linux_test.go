package hosts

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var ottla = flag.String("ottla", "", "the command to test; without it the test is skipped")

// outsideEnv has the namespaces of the machine, in the process that has left them.
const outsideEnv = "OTTLA_HOSTS_OUTSIDE"

func namespaces() (net, mounts string) {
	net, _ = os.Readlink("/proc/self/ns/net")
	mounts, _ = os.Readlink("/proc/self/ns/mnt")
	return net, mounts
}

func TestMain(m *testing.M) {
	if flag.Parse(); *ottla == "" || os.Getenv(outsideEnv) != "" {
		os.Exit(m.Run())
	}
	net, mounts := namespaces()
	args := []string{"--net", "--mount", "--pid", "--fork", "--kill-child"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-root-user")
	}
	cmd := exec.Command("unshare", append(args, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), outsideEnv+"="+net+" "+mounts), os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "hosts:", err)
		os.Exit(1)
	}
}

// lan is a bridge, at which the client has the address 10.27.0.254.
type lan struct {
	t     *testing.T
	hosts string      // the file behind /etc/hosts
	last  map[int]int // the last byte of each node's address
}

func newLAN(t *testing.T) *lan {
	net, mounts := namespaces()
	outside := strings.Fields(os.Getenv(outsideEnv))
	require.True(t, len(outside) == 2 && net != "" && net != outside[0] && mounts != outside[1], "the test changes only namespaces of its own")
	l := &lan{t: t, hosts: filepath.Join(t.TempDir(), "hosts"), last: map[int]int{}}
	l.publish()
	l.run("mount --bind %s /etc/hosts", l.hosts)
	l.run("mount -t tmpfs tmpfs /run") // for the names of ip netns
	l.run("ip link set lo up")
	l.run("ip link add lan type bridge")
	l.run("ip address add 10.27.0.254/24 dev lan")
	l.run("ip link set lan up")
	return l
}

func (l *lan) run(format string, args ...any) {
	l.t.Helper()
	words := strings.Fields(fmt.Sprintf(format, args...))
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	require.NoError(l.t, err, "%v: %s", words, out)
}

// publish writes the names of the nodes.
func (l *lan) publish() {
	text := "127.0.0.1 localhost\n"
	for id, last := range l.last {
		text += fmt.Sprintf("10.27.0.%d node-%d\n", last, id)
	}
	require.NoError(l.t, os.WriteFile(l.hosts, []byte(text), 0o644))
}

// machine names the namespace of a node, and its port at the bridge.
func (l *lan) machine(id int) string { return fmt.Sprint("host", l.last[id]) }

// plug gives a node a new machine with an address.
func (l *lan) plug(id, last int) {
	l.last[id] = last
	m := l.machine(id)
	l.run("ip netns add %s", m)
	l.run("ip link add %s type veth peer name eth0 netns %[1]s", m)
	l.run("ip link set %s master lan up", m)
	l.run("ip -n %s address add 10.27.0.%d/24 dev eth0", m, last)
	l.run("ip -n %s link set eth0 up", m)
	l.run("ip -n %s link set lo up", m)
	l.publish()
}

// unplug removes a node's network card. Nothing tells the others that their connections have ended.
func (l *lan) unplug(id int) { l.run("ip link delete %s", l.machine(id)) }

// cut drops the packets between a node and these addresses, inside the node's namespace.
func (l *lan) cut(id int, addresses string) {
	nft := "ip netns exec " + l.machine(id) + " nft "
	l.run("%s add table ip cut", nft)
	for hook, side := range map[string]string{"input": "saddr", "output": "daddr"} {
		l.run("%s add chain ip cut %s { type filter hook %[2]s priority 0 ; }", nft, hook)
		l.run("%s add rule ip cut %s ip %s %s drop", nft, hook, side, addresses)
	}
}

func (l *lan) repair(id int) { l.run("ip netns exec %s nft delete table ip cut", l.machine(id)) }
