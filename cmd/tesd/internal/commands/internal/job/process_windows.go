package job

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// processes lists nothing, because taskkill finds the descendants itself.
func processes(string) []process { return nil }

// send terminates a process and its descendants. Windows has no signals to forward.
func send(pid int, _ syscall.Signal) {
	_ = exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(pid)).Run()
}

// fromKeyboard reports whether s is Ctrl-C, which the console sends to all its processes.
func fromKeyboard(s os.Signal) bool { return s == os.Interrupt }
