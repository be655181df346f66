//go:build unix

package server

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/hashicorp/go-hclog"
)

// watchLogLevel switches to debug on SIGUSR1 and back on SIGUSR2, until stop is called.
func watchLogLevel(log hclog.Logger, configured hclog.Level) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for s := range signals {
			level := configured
			if s == syscall.SIGUSR1 {
				level = min(hclog.Debug, configured)
			}
			log.SetLevel(level)
			log.Log(level, "log_level_changed", "level", level.String())
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
		<-ended
	}
}
