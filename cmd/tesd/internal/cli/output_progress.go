package cli

import (
	"cmp"

	"github.com/tesd/tesd/cmd/tesd/internal/progress"
	"golang.org/x/term"
)

// Progress returns the meter of standard error.
func (a *App) Progress() *progress.Meter {
	a.makeMeter.Do(func() {
		a.meter = &progress.Meter{Out: a.Stderr, Slow: a.SlowTask, Printable: func(s string) string { return Printable(s) }}
		if file := Terminal(a.Stderr); file != nil {
			a.meter.Columns = func() int {
				if a.isDumb() {
					return 0
				}
				width, _, _ := term.GetSize(int(file.Fd())) // 0 if unknown
				return cmp.Or(width, 80)
			}
		}
	})
	return a.meter
}
