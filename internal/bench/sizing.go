package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// A sizing fills one node, restarts it, and then keeps it busy with bumps. One node is enough, because each node of a
// cluster holds the whole state.
type sizing struct {
	releases, buildNumbers int
	rounds, bumps          int
}

// A sizedNode is a node of one build, and what was measured on it. Sizes are in bytes.
type sizedNode struct {
	*cluster
	restart, restartCPU time.Duration
	disk, backup        float64
	heap, resident      float64
	mapped              float64         // resident pages of the program and of the log file, which the kernel can take back
	took                []time.Duration // by each bump
}

func runSizing(ctx context.Context, f *flag.FlagSet, args []string, out io.Writer) error {
	var s sizing
	f.IntVar(&s.releases, "releases", 0, "how `many` releases to make, each with 2 KB of notes and 10 requirements")
	f.IntVar(&s.buildNumbers, "build-numbers", 0, "how `many` build numbers to allocate, each for a commit")
	f.IntVar(&s.rounds, "rounds", 20, "how `many` rounds of bumps follow the restart")
	f.IntVar(&s.bumps, "bumps", 10_000, "how `many` bumps a round has")
	against := f.String("against", "", "compare this checkout to tesd at another `commit`, which writes the data for both")
	if err := f.Parse(args); err != nil {
		return err
	}
	if s.releases <= 0 && s.buildNumbers <= 0 {
		return errors.New("give --releases or --build-numbers, such as --releases 100000")
	}
	place, err := newWorkplace()
	if err != nil {
		return err
	}
	defer place.remove()
	current, err := tesd(ctx, place)
	if err != nil {
		return err
	}
	systems := []system{current}
	if *against != "" {
		baseline, err := tesdAt(ctx, place, *against)
		if err != nil {
			return err
		}
		systems = append(systems, baseline)
	}

	var nodes []*sizedNode
	for _, system := range systems {
		running, err := s.oneNode(system).start(ctx, place.dir)
		if err != nil {
			return err
		}
		defer running.stop()
		nodes = append(nodes, &sizedNode{cluster: running})
	}
	if err := s.measure(ctx, nodes); err != nil {
		return err
	}
	s.print(out, nodes)
	fmt.Fprintf(out, "\n%s\n", place.machine)
	return nil
}

// oneNode turns a cluster of tesd into a single node.
func (s sizing) oneNode(tesd system) system {
	tesd.alone = true
	tesd.command = func(n node, dir string, _ []string) []string {
		// Unlike --init, --peers also suits the later starts.
		return []string{tesd.binary, "serve", "--peers", n.id + "=" + n.peer, "--node-id", n.id, "--data-dir", dir, "--http", n.api, "--raft", n.peer}
	}
	return tesd
}

// measure fills the last node, which is the older build, and gives the others a copy of its data.
func (s sizing) measure(ctx context.Context, nodes []*sizedNode) error {
	filled := nodes[len(nodes)-1]
	if err := s.fill(ctx, filled.cluster); err != nil {
		return fmt.Errorf("filling %s: %w", filled.name, err)
	}
	filled.kill()
	for _, n := range nodes[:len(nodes)-1] {
		n.kill()
		if err := errors.Join(os.RemoveAll(n.dataDir()), os.CopyFS(n.dataDir(), os.DirFS(filled.dataDir()))); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if err := n.measureState(ctx); err != nil {
			return fmt.Errorf("%s: %w", n.name, err)
		}
	}
	// The builds take turns, so that whatever else the machine does affects both.
	for range s.rounds {
		for _, n := range nodes {
			if err := n.measureBumps(ctx, s.bumps); err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
		}
	}
	return nil
}

// fill makes the releases and the build numbers.
func (s sizing) fill(ctx context.Context, c *cluster) error {
	idle, err := newRepositories(c.leader)
	if err != nil {
		return err
	}
	repeat := func(count int, write func(*repository, *conn) error) error {
		ctx, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		c.run(ctx, defaultClients, func(w *worker) error {
			r := <-idle
			err := write(r, w.leader)
			if err != nil {
				stop(err)
			}
			idle <- r
			return err
		}, times(count))
		return context.Cause(ctx)
	}
	if err := repeat(s.releases, (*repository).release); err != nil {
		return err
	}
	return repeat(s.buildNumbers, (*repository).buildNumber)
}

func (n *sizedNode) dataDir() string { return filepath.Join(n.dir, n.nodes[0].id) }

// measureState starts a node that was killed, and measures the size of its state.
func (n *sizedNode) measureState(ctx context.Context) (err error) {
	if n.disk, err = directorySize(n.dataDir()); err != nil {
		return err
	}
	const restartTimeout = 10 * time.Minute // a large state takes long to load
	begin := time.Now()
	if err := n.launch(ctx, restartTimeout); err != nil {
		return fmt.Errorf("restarting: %w", err)
	}
	n.restart = time.Since(begin)
	n.restartCPU = time.Duration(n.cpuTime() * float64(time.Second))

	if n.backup, err = download(ctx, n.leader, "/cluster/backup"); err != nil {
		return err
	}
	// The first such query builds an index in memory, as the first visitor of the web page does.
	if _, err := download(ctx, n.leader, "/releases"); err != nil {
		return err
	}
	n.heap, err = liveHeap(ctx, n.leader)
	return err
}

// measureBumps runs one round of bumps.
func (n *sizedNode) measureBumps(ctx context.Context, count int) (err error) {
	samples, failed := n.run(ctx, defaultClients, bumpAnywhere, times(count))
	if err := errors.Join(failed.err, ctx.Err()); err != nil {
		return fmt.Errorf("%d bumps failed: %w", failed.count, err)
	}
	for _, s := range samples {
		n.took = append(n.took, s.end.Sub(s.begin))
	}
	process := n.processes[0].Process
	if n.resident, err = processMemory(process, "VmHWM"); err != nil {
		return err
	}
	n.mapped, err = processMemory(process, "RssFile")
	return err
}

// download returns the size of a response that may be too large or too slow for a [conn].
func download(ctx context.Context, n node, path string) (float64, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+n.api+path, nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("GET %s: %s", path, response.Status)
	}
	size, err := io.Copy(io.Discard, response.Body)
	return float64(size), err
}

func directorySize(dir string) (size float64, err error) {
	err = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			size += float64(info.Size())
		}
		return err
	})
	return size, err
}

// print writes a column for each build, and the ratio if there are two.
func (s sizing) print(out io.Writer, nodes []*sizedNode) {
	head := []string{fmt.Sprintf("%d releases and %d build numbers", s.releases, s.buildNumbers)}
	for _, n := range nodes {
		head = append(head, n.name)
	}
	compares := len(nodes) == 2
	if compares {
		head = append(head, "ratio")
	}
	rows := [][]string{head}
	addRow := func(name, format string, figure func(*sizedNode) float64) {
		row := []string{name}
		for _, n := range nodes {
			row = append(row, fmt.Sprintf(format, figure(n)))
		}
		if compares {
			row = append(row, fmt.Sprintf("%.2f", figure(nodes[0])/figure(nodes[1])))
		}
		rows = append(rows, row)
	}
	addRow("live heap", "%.0f MB", func(n *sizedNode) float64 { return n.heap / 1e6 })
	addRow("peak resident memory under writes", "%.0f MB", func(n *sizedNode) float64 { return n.resident / 1e6 })
	addRow("resident pages of files, at the end", "%.0f MB", func(n *sizedNode) float64 { return n.mapped / 1e6 })
	addRow("backup", "%.0f MB", func(n *sizedNode) float64 { return n.backup / 1e6 })
	addRow("data directory", "%.0f MB", func(n *sizedNode) float64 { return n.disk / 1e6 })
	addRow("restart after a kill", "%.1f s", func(n *sizedNode) float64 { return n.restart.Seconds() })
	addRow("CPU time of that restart", "%.1f s", func(n *sizedNode) float64 { return n.restartCPU.Seconds() })
	for _, p := range []int{50, 99} {
		name := fmt.Sprintf("p%d of %d bumps by %d clients", p, s.rounds*s.bumps, defaultClients)
		addRow(name, "%.1f ms", func(n *sizedNode) float64 { return percentile(n.took, p).Seconds() * 1000 })
	}
	printTable(out, rows)
}
