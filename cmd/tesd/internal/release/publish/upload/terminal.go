package upload

import (
	"context"
	"io"
	"os"

	"golang.org/x/term"
)

// A Terminal has a person in front of it.
type Terminal struct{ in, out *os.File }

// TerminalOf returns the terminal to which both streams lead, or nil if one is redirected.
func TerminalOf(in io.Reader, out io.Writer) *Terminal {
	t := &Terminal{in: asTerminal(in), out: asTerminal(out)}
	if t.in == nil || t.out == nil {
		return nil
	}
	return t
}

func asTerminal(stream any) *os.File {
	if f, ok := stream.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// runOnTerminal runs a command that may ask a question, once no other command has the terminal. Its error has no output,
// because the package managers ask nothing if tesd stands between them and the terminal.
func (c *Checkout) runOnTerminal(ctx context.Context, o Options, q command) error {
	c.terminal.Lock()
	defer c.terminal.Unlock()
	cmd := c.prepare(q)
	cmd.Stdin = o.Terminal.in
	cmd.Stdout = o.Terminal.out
	cmd.Stderr = o.Terminal.out
	return c.failure(q, o.Run(ctx, cmd), "")
}
