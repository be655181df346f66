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

const targetClients = 64

// targets are the minimum ratios of the comparison with a system, by load. They apply with targetClients.
type targets map[string]float64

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
	f.IntVar(&c.clients, "clients", targetClients, "how `many` clients send requests at the same time")
	f.IntVar(&c.rounds, "rounds", 9, "how `many` times to measure each load")
	f.DurationVar(&c.duration, "duration", 2*time.Second, "how long to measure each load in a round")
	secure := f.Bool("tls", false, "only compare tesd with and without TLS and tokens")
	grpc := f.Bool("grpc", false, "only compare tesd with etcd over gRPC")
	against := f.String("against", "", "compare this checkout to tesd at another `commit`")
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
	switch {
	case *secure && *grpc, (*secure || *grpc) && *against != "":
		return errors.New("--tls, --grpc and --against cannot be combined")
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
	missed := c.print(out)
	fmt.Fprintf(out, "\n%s\n", place.machine)
	return missed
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
	samples, failed := running.run(ctx, c.clients, l.do, func() bool { return time.Now().Before(end) })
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

// print writes the table, and returns an error if a target is missed.
func (c *comparison) print(out io.Writer) error {
	rows := [][]string{{fmt.Sprintf("%d clients", c.clients), c.systems[0].name, "compared with", "ratio", "target"}}
	var missed []string
	for _, l := range c.systems[0].loads {
		ours := c.results[c.systems[0].name+", "+l.name]
		before := len(rows)
		for _, s := range c.systems[1:] {
			theirs := c.results[s.name+", "+l.name]
			if theirs == nil {
				continue
			}
			var ratios []float64
			for i := range ours {
				ratios = append(ratios, ours[i].rate/theirs[i].rate)
				if s.tls != nil { // the share of its rate that tesd keeps
					ratios[i] = 1 / ratios[i]
				}
			}
			ratio, target := median(ratios), s.targets[l.name]
			verdict := fmt.Sprintf("%v: reached", target)
			if c.clients != targetClients || target == 0 {
				verdict = ""
			} else if ratio < target {
				verdict = fmt.Sprintf("%v: **missed**", target)
				missed = append(missed, l.name+" ("+s.name+")")
			}
			rows = append(rows, []string{l.name, describe(ours), s.name + ": " + describe(theirs),
				fmt.Sprintf("%.2f (%.2f to %.2f)", ratio, slices.Min(ratios), slices.Max(ratios)), verdict})
		}
		if len(rows) == before {
			rows = append(rows, []string{l.name, describe(ours), "", "", ""})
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
	if missed != nil {
		return errors.New("missed the target for " + strings.Join(missed, " and "))
	}
	return nil
}

// describe returns the medians of some results.
func describe(results []result) string {
	var rate, p50, p99 []float64
	for _, r := range results {
		rate, p50, p99 = append(rate, r.rate), append(p50, r.p50.Seconds()*1000), append(p99, r.p99.Seconds()*1000)
	}
	return fmt.Sprintf("%.0f/s, p50 %.1f ms, p99 %.1f ms", median(rate), median(p50), median(p99))
}
