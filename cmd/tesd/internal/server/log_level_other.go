//go:build !unix

package server

import "github.com/hashicorp/go-hclog"

// watchLogLevel does nothing, because this system does not have the signals.
func watchLogLevel(hclog.Logger, hclog.Level) (stop func()) { return func() {} }
