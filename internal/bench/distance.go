package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// A layout has the round trips between the leader, its near follower and its far one.
type layout struct {
	name                       string
	toNear, toFar, betweenThem time.Duration
}

func runDistance(ctx context.Context, f *flag.FlagSet, args []string, out io.Writer) error {
	rounds := f.Int("rounds", 3, "how `many` times to measure each load")
	duration := f.Duration("duration", 3*time.Second, "how long to measure each load in a round")
	only := f.String("only", "", "run only the loads whose full name, such as \"zones, 64 clients, bumps at the leader\", contains this `text`")
	against := f.String("against", "", "compare this checkout to tesd at another `commit` instead of etcd")
	if err := f.Parse(args); err != nil {
		return err
	}
	place, err := newWorkplace()
	if err != nil {
		return err
	}
	defer place.remove()
	ours, err := tesd(ctx, place)
	if err != nil {
		return err
	}
	var theirs system
	if *against != "" {
		theirs, err = tesdAt(ctx, place, *against)
	} else {
		theirs, err = etcdGRPC(ctx, place)
	}
	if err != nil {
		return err
	}

	const ms = time.Millisecond
	measured := false
	for _, l := range []layout{{"zones", 2 * ms, 2 * ms, 2 * ms}, {"regions", 70 * ms, 150 * ms, 110 * ms}} {
		for _, clients := range []int{1, defaultClients} {
			c := comparison{clients: clients, rounds: *rounds, duration: *duration, results: map[string][]result{}}
			c.systems = []system{ours.spreadOut(l, clients, *only), theirs.spreadOut(l, clients, *only)}
			if len(c.systems[0].loads) == 0 {
				continue
			}
			if err := c.interleave(ctx, place.dir); err != nil {
				return err
			}
			fmt.Fprintf(out, "Across %s: %v and %v from the leader, and %v between the followers.\n\n", l.name, l.toNear, l.toFar, l.betweenThem)
			c.print(out)
			fmt.Fprintln(out)
			measured = true
		}
	}
	if !measured {
		return fmt.Errorf("--only: no load is named like %q", *only)
	}
	fmt.Fprintln(out, place.machine)
	return nil
}

// spreadOut returns the system in a layout, with those of its loads that distance affects and whose
// full name contains a text.
func (s system) spreadOut(l layout, clients int, text string) system {
	var loads []load
	for _, load := range s.loads {
		loads = append(loads, load)
		if load.name == "bumps at the leader" && clients == 1 {
			load.name += ", 15 ms apart"
			load.pause = 15 * time.Millisecond // the leader is then announcing the previous commit
			loads = append(loads, load)
		}
	}
	s.layout = &l
	s.loads = slices.DeleteFunc(loads, func(load load) bool {
		fullName := fmt.Sprintf("%s, %d clients, %s", l.name, clients, load.name)
		return load.name == "stale reads" || !strings.Contains(fullName, text)
	})
	return s
}
