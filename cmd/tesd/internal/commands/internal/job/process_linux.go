package job

import (
	"bytes"
	"os"
	"strconv"
	"strings"
)

// processes lists the live processes that are not older than this one. It skips those that it cannot read.
func processes(marker string) (table []process) {
	_, since, _ := stat(os.Getpid())
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if parent, started, alive := stat(pid); alive && started >= since {
			environ, _ := os.ReadFile("/proc/" + entry.Name() + "/environ")
			table = append(table, process{pid, parent, bytes.Contains(environ, []byte(marker))})
		}
	}
	return table
}

// stat reads fields 3, 4 and 22 of proc_pid_stat(5).
func stat(pid int) (parent int, started uint64, alive bool) {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:])) // field 2 is a name in parentheses
	if err != nil || len(fields) < 20 {
		return 0, 0, false
	}
	parent, _ = strconv.Atoi(fields[1])
	started, _ = strconv.ParseUint(fields[19], 10, 64)
	return parent, started, fields[0] != "Z"
}
