package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A watchBenchmark measures what the watchers of a leader cost.
type watchBenchmark struct {
	watchers, rate, bumps int
	apply                 int // the entities of a large transaction that resuming watchers have missed
}

// A watchCase measures a new cluster, which is at the given revision.
type watchCase func(ctx context.Context, c *cluster, revision int) ([]figure, error)

// A figure is one cell of the table.
type figure struct {
	name, format string
	value        float64
}

func runWatch(ctx context.Context, f *flag.FlagSet, args []string, out io.Writer) error {
	var b watchBenchmark
	f.IntVar(&b.watchers, "watchers", 1000, "how `many` watchers to connect")
	f.IntVar(&b.rate, "rate", 5, "how `many` bumps to make per second for live watchers")
	f.IntVar(&b.bumps, "bumps", 300, "how `many` bumps to make")
	f.IntVar(&b.apply, "apply", 0, "let resuming watchers also miss an apply of this `many` entities; needs --against or --alone")
	against := f.String("against", "", "compare with tesd at another `commit` instead of etcd")
	alone := f.Bool("alone", false, "measure only this checkout")
	only := f.String("only", "", "run only one `case`: live or resume")
	if err := f.Parse(args); err != nil {
		return err
	}
	cases := map[string][]watchCase{"": {b.live, b.resume}, "live": {b.live}, "resume": {b.resume}}[*only]
	switch {
	case cases == nil:
		return errors.New("--only must be live or resume")
	case min(b.watchers, b.rate, b.bumps) < 1:
		return errors.New("--watchers, --rate and --bumps must be positive")
	case *alone && *against != "":
		return errors.New("--alone and --against cannot be combined")
	case b.apply > 0 && !*alone && *against == "":
		return errors.New("--apply needs --against or --alone, because etcd has no such transaction")
	}
	place, err := newWorkplace()
	if err != nil {
		return err
	}
	defer place.remove()
	systems, err := watchedSystems(ctx, place, *against, *alone)
	if err != nil {
		return err
	}
	columns := make([][]figure, len(systems))
	for _, measure := range cases {
		for i, s := range systems {
			figures, err := measure.run(ctx, s, place.dir)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			columns[i] = append(columns[i], figures...)
		}
	}
	b.print(out, systems, columns)
	fmt.Fprintf(out, "\n%s\n", place.machine)
	return nil
}

// watchedSystems builds tesd, and the system to compare it with.
func watchedSystems(ctx context.Context, place workplace, against string, alone bool) ([]system, error) {
	ours, err := tesd(ctx, place)
	if err != nil || alone {
		return []system{ours}, err
	}
	var other system
	if against != "" {
		other, err = tesdAt(ctx, place, against)
	} else {
		other, err = etcd(ctx, place)
	}
	return []system{ours, other}, err
}

func (b *watchBenchmark) print(out io.Writer, systems []system, columns [][]figure) {
	rows := [][]string{{fmt.Sprintf("%d watchers of the leader", b.watchers), systems[0].name}}
	if len(systems) > 1 {
		rows[0] = append(rows[0], systems[1].name, "ratio")
	}
	for i, ours := range columns[0] {
		row := []string{ours.name, fmt.Sprintf(ours.format, ours.value)}
		if len(systems) > 1 {
			theirs := columns[1][i].value
			row = append(row, fmt.Sprintf(ours.format, theirs), fmt.Sprintf("%.2f", ours.value/theirs))
		}
		rows = append(rows, row)
	}
	printTable(out, rows)
}

// run gives the case a cluster of its own. Ending the context closes the watchers.
func (measure watchCase) run(ctx context.Context, s system, dir string) ([]figure, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := s.start(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer c.stop()
	leader := newConn(c.leader)
	defer leader.close()
	revision, err := s.watching.write(leader)
	if err != nil {
		return nil, err
	}
	return measure(ctx, c, revision)
}

// live has connected watchers receive the events of writes that come at a fixed rate.
func (b *watchBenchmark) live(ctx context.Context, c *cluster, base int) ([]figure, error) {
	arrived, errs := make([][]time.Time, b.watchers), make([]error, b.watchers)
	var watchers sync.WaitGroup
	for i := range b.watchers {
		next, err := c.watching.open(ctx, c.leader, base)
		if err != nil {
			return nil, fmt.Errorf("opening a watcher: %w", err)
		}
		watchers.Go(func() { arrived[i], errs[i] = receive(next, base, b.bumps) })
	}
	before, err := leaderUsage(c)
	if err != nil {
		return nil, err
	}

	// Each write has its time, whether the one before it has its response or not.
	sent := make([]time.Time, b.bumps) // by revision
	var next atomic.Int64
	start := time.Now()
	_, failed := c.run(ctx, defaultClients, func(w *worker) error {
		time.Sleep(time.Until(start.Add(time.Duration(next.Add(1)) * time.Second / time.Duration(b.rate))))
		now := time.Now()
		revision, err := c.watching.write(w.leader)
		if err == nil {
			sent[revision-base-1] = now
		}
		return err
	}, times(b.bumps))
	if err := errors.Join(failed.err, ctx.Err()); err != nil {
		return nil, fmt.Errorf("%d writes failed: %w", failed.count, err)
	}
	watchers.Wait()
	took := time.Since(start)
	after, err := leaderUsage(c)

	var late []time.Duration
	for _, events := range arrived {
		for i, at := range events {
			late = append(late, at.Sub(sent[i]))
		}
	}
	return []figure{
		{fmt.Sprintf("live: writes delivered, of %d/s", b.rate), "%.1f/s", float64(b.bumps) / took.Seconds()},
		{"live: from a write to its event, p50", "%.0f ms", 1000 * percentile(late, 50).Seconds()},
		{"live: from a write to its event, p99", "%.0f ms", 1000 * percentile(late, 99).Seconds()},
		{"live: CPU time", "%.2f s", after.cpuSeconds - before.cpuSeconds},
		{"live: peak memory", "%.0f MB", after.peakBytes / 1e6},
	}, errors.Join(cmp.Or(errs...), err)
}

// resume has all watchers connect at once, and catch up with the writes from before a restart.
func (b *watchBenchmark) resume(ctx context.Context, c *cluster, base int) ([]figure, error) {
	events := b.bumps
	if b.apply > 0 {
		events++
		if err := applyEntities(c.leader, b.apply); err != nil {
			return nil, err
		}
	}
	_, failed := c.run(ctx, 1, func(w *worker) error {
		_, err := c.watching.write(w.leader)
		return err
	}, times(b.bumps))
	if failed.err != nil {
		return nil, fmt.Errorf("%d writes failed: %w", failed.count, failed.err)
	}
	c.kill()
	if err := c.launch(ctx, leaderTimeout); err != nil {
		return nil, err
	}
	before, err := leaderUsage(c)
	if err != nil {
		return nil, err
	}

	start, errs := time.Now(), make([]error, b.watchers)
	var watchers sync.WaitGroup
	for i := range b.watchers {
		watchers.Go(func() {
			next, err := c.watching.open(ctx, c.leader, base)
			if err == nil {
				_, err = receive(next, base, events)
			}
			errs[i] = err
		})
	}
	watchers.Wait()
	took := time.Since(start)
	after, err := leaderUsage(c)
	return []figure{
		{fmt.Sprintf("resume: until all have %d events", events), "%.2f s", took.Seconds()},
		{"resume: CPU time", "%.2f s", after.cpuSeconds - before.cpuSeconds},
		{"resume: peak memory", "%.0f MB", after.peakBytes / 1e6},
	}, errors.Join(cmp.Or(errs...), err)
}

// receive returns when each of the events after a revision arrived. It fails if one is missing, repeated or out of order.
func receive(next nextEvent, after, events int) (arrived []time.Time, _ error) {
	for want := after + 1; want <= after+events; want++ {
		got, err := next()
		if err != nil {
			return nil, fmt.Errorf("waiting for revision %d: %w", want, err)
		}
		if got != want {
			return nil, fmt.Errorf("a watcher got revision %d instead of %d", got, want)
		}
		arrived = append(arrived, time.Now())
	}
	return arrived, nil
}

// resources is what a process has used since it started.
type resources struct{ cpuSeconds, peakBytes float64 }

func leaderUsage(c *cluster) (resources, error) {
	m, err := metrics(c.leader)
	peak, _ := processMemory(c.processes[slices.Index(c.nodes, c.leader)].Process, "VmHWM") // fails except on Linux
	return resources{cpuSeconds: m["process_cpu_seconds_total"], peakBytes: cmp.Or(peak, math.NaN())}, err
}
