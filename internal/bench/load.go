package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

const defaultClients = 64

// minRatio is the share of the baseline's rate that each load must keep. It is below 1 because even two runs of one build differ.
const minRatio = 0.95

// A result is what one load reached in one round.
type result struct {
	rate     float64 // operations per second
	p50, p99 time.Duration
}

// A comparison runs the same loads against several systems.
type comparison struct {
	clients, rounds int
	duration        time.Duration
	systems         []system            // tesd is the first
	results         map[string][]result // by system and load; one for each round
	incidents       []string            // what makes the results doubtful
}

func runLoad(ctx context.Context, f *flag.FlagSet, args []string, out io.Writer) error {
	c := comparison{results: map[string][]result{}}
	f.IntVar(&c.clients, "clients", defaultClients, "how `many` clients send requests at the same time")
	f.IntVar(&c.rounds, "rounds", 9, "how `many` times to measure each load")
	f.DurationVar(&c.duration, "duration", 2*time.Second, "how long to measure each load in a round")
	secure := f.Bool("tls", false, "only compare tesd with and without TLS and tokens")
	grpc := f.Bool("grpc", false, "only compare tesd with etcd over gRPC")
	cas := f.Bool("cas", false, "like --grpc, but etcd bumps with a read and a compare-and-set")
	against := f.String("against", "", fmt.Sprintf("compare this checkout to tesd at another `commit`, and fail below %v of its rate", minRatio))
	only := f.String("only", "", "run only the loads whose name contains this `text`")
	short := f.Bool("short", false, "take a quick look: one round of one second for each load")
	if err := f.Parse(args); err != nil {
		return err
	}
	if *short {
		c.rounds, c.duration = 1, time.Second
	}
	place, err := newWorkplace()
	if err != nil {
		return err
	}
	defer place.remove()
	type builder = func(context.Context, workplace) (system, error)
	builds := []builder{tesd, raftLibrary, etcd, etcdGRPC, tesdWithTLS}
	*grpc = *grpc || *cas
	switch {
	case *secure && *grpc, (*secure || *grpc) && *against != "":
		return errors.New("--tls, --grpc or --cas, and --against cannot be combined")
	case *cas:
		builds = []builder{tesd, etcdCAS}
	case *grpc:
		builds = []builder{tesd, etcdGRPC}
	case *secure:
		builds = []builder{tesd, tesdWithTLS}
	case *against != "":
		baseline := func(ctx context.Context, place workplace) (system, error) { return tesdAt(ctx, place, *against) }
		builds = []builder{tesd, baseline}
	}
	for _, build := range builds {
		s, err := build(ctx, place)
		if err != nil {
			return err
		}
		s.loads = slices.DeleteFunc(s.loads, func(l load) bool { return !strings.Contains(l.name, *only) })
		c.systems = append(c.systems, s)
	}
	if len(c.systems[0].loads) == 0 {
		return fmt.Errorf("--only: no load is named like %q", *only)
	}
	measure := c.measure
	if len(c.systems) == 2 {
		measure = c.interleave
	}
	if err := measure(ctx, place.dir); err != nil {
		return err
	}
	c.print(out)
	fmt.Fprintf(out, "\n%s\n", place.machine)
	return c.verdict()
}

// measure lets the systems take turns in each round, so that whatever else the machine does affects all of them.
func (c *comparison) measure(ctx context.Context, dir string) error {
	for round := range c.rounds {
		for i := range c.systems {
			s := c.systems[(round+i)%len(c.systems)]
			running, err := s.start(ctx, dir)
			if err != nil {
				return err
			}
			for _, l := range s.loads {
				if err = c.measureLoad(ctx, running, l); err != nil {
					break
				}
			}
			running.stop()
			if err != nil {
				return fmt.Errorf("round %d of %s: %w", round+1, s.name, err)
			}
		}
	}
	return nil
}

// interleave is like measure, but keeps all systems running and alternates between them for each load. With many short
// rounds, it resolves small differences on a machine whose speed drifts. It slightly favors tesd over etcd,
// because an idle cluster of tesd uses more CPU time than an idle etcd.
func (c *comparison) interleave(ctx context.Context, dir string) error {
	var clusters []*cluster
	for _, s := range c.systems {
		running, err := s.start(ctx, dir)
		if err != nil {
			return err
		}
		defer running.stop()
		clusters = append(clusters, running)
	}
	for _, first := range c.systems[0].loads {
		for turn := range c.rounds * len(clusters) {
			i := (turn + turn/len(clusters)) % len(clusters)
			for _, l := range c.systems[i].loads {
				if l.name != first.name {
					continue
				}
				if err := c.measureLoad(ctx, clusters[i], l); err != nil {
					return fmt.Errorf("%s: %w", c.systems[i].name, err)
				}
			}
		}
	}
	return nil
}

func (c *comparison) measureLoad(ctx context.Context, running *cluster, l load) error {
	name, term := running.name+", "+l.name, running.term
	warmUp := min(time.Second, c.duration/3)
	begin := time.Now().Add(warmUp)
	end := begin.Add(c.duration)
	samples, failed := running.run(ctx, c.clients, l.do, func() bool {
		time.Sleep(l.pause)
		return time.Now().Before(end)
	})
	if err := ctx.Err(); err != nil {
		return err
	}
	var took []time.Duration
	for _, s := range samples {
		if s.end.After(begin) && s.end.Before(end) {
			took = append(took, s.end.Sub(s.begin))
		}
	}
	if len(took) == 0 {
		return errors.Join(fmt.Errorf("%s: no request succeeded", l.name), failed.err)
	}
	if failed.count > 0 {
		c.incidents = append(c.incidents, fmt.Sprintf("%s: %d requests failed, one of them with: %v", name, failed.count, failed.err))
	}
	if err := running.findLeader(ctx, leaderTimeout); err != nil {
		return err
	}
	if running.term != term {
		c.incidents = append(c.incidents, name+": the leader changed")
	}
	r := result{float64(len(took)) / c.duration.Seconds(), percentile(took, 50), percentile(took, 99)}
	c.results[name] = append(c.results[name], r)
	fmt.Fprintf(os.Stderr, "%s: %s\n", name, describe([]result{r}))
	return nil
}

// ratios returns the rate of tesd divided by that of another system, for each round of a load. For tesd with TLS, it returns
// the inverse, which is the share of its rate that tesd keeps. The result is empty if the other system lacks the load.
func (c *comparison) ratios(l load, other system) []float64 {
	ours := c.results[c.systems[0].name+", "+l.name]
	var ratios []float64
	for round, theirs := range c.results[other.name+", "+l.name] {
		ratio := ours[round].rate / theirs.rate
		if other.tls != nil {
			ratio = 1 / ratio
		}
		ratios = append(ratios, ratio)
	}
	return ratios
}

// print writes the table, with a row for each load and each system that tesd is compared with.
func (c *comparison) print(out io.Writer) {
	rows := [][]string{{fmt.Sprintf("%d clients", c.clients), c.systems[0].name, "compared with", "ratio"}}
	for _, l := range c.systems[0].loads {
		ours := c.results[c.systems[0].name+", "+l.name]
		before := len(rows)
		for _, s := range c.systems[1:] {
			ratios := c.ratios(l, s)
			if len(ratios) == 0 {
				continue
			}
			theirs := c.results[s.name+", "+l.name]
			rows = append(rows, []string{l.name, describe(ours), s.name + ": " + describe(theirs),
				fmt.Sprintf("%.2f (%.2f to %.2f)", median(ratios), slices.Min(ratios), slices.Max(ratios))})
		}
		if len(rows) == before {
			rows = append(rows, []string{l.name, describe(ours), "", ""})
		}
	}
	printTable(out, rows)
	fmt.Fprintf(out, "\nRounds: %d, with %v for each load. Figures are medians; the lowest and the highest ratio are in brackets.\n", c.rounds, c.duration)
	if c.incidents == nil {
		fmt.Fprintln(out, "No request failed, and no leader changed.")
	}
	for _, text := range c.incidents {
		fmt.Fprintln(out, "-", text)
	}
}

// verdict returns an error if the median ratio of a load to the baseline is below minRatio. The ratios to other systems
// depend on the machine, so they never fail a run.
func (c *comparison) verdict() error {
	var slower []error
	for _, s := range c.systems {
		if !s.baseline {
			continue
		}
		for _, l := range s.loads {
			if ratio := median(c.ratios(l, s)); ratio < minRatio {
				slower = append(slower, fmt.Errorf("%s: %.3f of the rate of %s is below %v", l.name, ratio, s.name, minRatio))
			}
		}
	}
	return errors.Join(slower...)
}

// describe returns the medians of some results.
func describe(results []result) string {
	var rate, p50, p99 []float64
	for _, r := range results {
		rate, p50, p99 = append(rate, r.rate), append(p50, r.p50.Seconds()*1000), append(p99, r.p99.Seconds()*1000)
	}
	return fmt.Sprintf("%.0f/s, p50 %.1f ms, p99 %.1f ms", median(rate), median(p50), median(p99))
}
