package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// insideNamespace names the variable that tells a test process that it runs in a network namespace of its own.
const insideNamespace = "TESD_TEST_INSIDE_NAMESPACE"

// TestLeaderCutOff checks that the other nodes accept writes while all packets from and to the leader are lost, and that no
// acknowledged bump is lost or repeated once it is back.
//
// The test runs itself again in a new network namespace, where each node has a namespace too, and a link to a bridge. All of that
// ends with the processes.
func TestLeaderCutOff(t *testing.T) {
	testenv.SkipUnlessLong(t)
	if os.Getenv(insideNamespace) != "" {
		cutOffLeader(t)
		return
	}
	testenv.Need(t, "ip")
	t.Parallel()
	inside := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	inside.Env = append(os.Environ(), insideNamespace+"=1", testenv.BinaryVariable+"="+binary)
	inside.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := inside.CombinedOutput()
	if errors.Is(err, syscall.EPERM) {
		testenv.MissingPrivilege(t, err)
	}
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}

func cutOffLeader(t *testing.T) {
	ip(t, "link set lo up")
	ip(t, "link add bridge type bridge")
	ip(t, "addr add 10.77.0.254/24 dev bridge")
	ip(t, "link set bridge up")
	var hosts []*e2e.Host
	for i := range 3 {
		hosts = append(hosts, namespace(t, i+1))
	}
	c := e2e.NewOn(t, hosts, binary, "--insecure")
	createHotEntity(t, c)
	l := startLoad(t, c, 12)
	leader := c.Leader()
	link := "n" + strconv.Itoa(slices.Index(c.Nodes, leader)+1)
	ip(t, "link set "+link+" down")
	l.wantBumpThrough(allExcept(c, leader)...)
	ip(t, "link set "+link+" up")
	c.Ready()
	l.wantBumpThrough(c.Nodes...)
	l.stopAndCheckHistory()
}

// namespace returns a host with a network namespace of its own. Its link to the bridge is called n1, n2 and so on.
func namespace(t *testing.T, i int) *e2e.Host {
	address := fmt.Sprintf("10.77.0.%d", i)
	return &e2e.Host{Address: address, Start: func(cmd *exec.Cmd) error {
		const wait = `ip link set lo up; until ip addr add "$0/24" dev eth0 2>/dev/null; do sleep 0.01; done; ip link set eth0 up; exec "$@"`
		shell, err := exec.LookPath("sh")
		if err != nil {
			return err
		}
		cmd.Args = append([]string{"sh", "-c", wait, address, cmd.Path}, cmd.Args[1:]...)
		cmd.Path = shell
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if err := cmd.Start(); err != nil {
			return err
		}
		ip(t, fmt.Sprintf("link add n%d type veth peer name eth0 netns %d", i, cmd.Process.Pid))
		ip(t, fmt.Sprintf("link set n%d master bridge up", i))
		return nil
	}}
}

// ip runs the ip command.
func ip(t *testing.T, args string) {
	t.Helper()
	if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", args, err, out)
	}
}
