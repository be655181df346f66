//go:build unix && !linux

package job

import (
	"fmt"
	"os/exec"
	"runtime"
	"strings"
)

// processes lists the live processes, or none if ps fails.
func processes(marker string) (table []process) {
	ps := exec.Command("/bin/ps", "-A", "-o", "pid,ppid,state,args")
	if runtime.GOOS == "darwin" {
		ps.Args = append(ps.Args, "-Eww") // with the environment
	}
	out, _ := ps.Output()
	for line := range strings.Lines(string(out)) {
		p := process{marked: strings.Contains(line, marker)}
		var state string
		if _, err := fmt.Sscan(line, &p.pid, &p.parent, &state); err == nil && state[0] != 'Z' {
			table = append(table, p)
		}
	}
	return table
}
