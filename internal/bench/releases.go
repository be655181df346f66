package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"
)

// runReleases measures how fast reservations are compared with bumps, and whether open ones slow anything down.
func runReleases(ctx context.Context, f *flag.FlagSet, args []string, out io.Writer) error {
	clients := f.Int("clients", defaultClients, "how `many` clients send requests at the same time")
	rounds := f.Int("rounds", 5, "how `many` times to measure, each time with a new cluster")
	requests := f.Int("requests", 9_900, "how `many` requests to measure, and reservations to leave open; the limit is 10,000")
	if err := f.Parse(args); err != nil {
		return err
	}
	place, err := newWorkplace()
	if err != nil {
		return err
	}
	defer place.remove()
	s, err := tesd(ctx, place)
	if err != nil {
		return err
	}
	steps := []struct {
		name  string
		do    operation
		calls float64 // in one operation
	}{
		{"", bumpAnywhere, 1}, // to warm up
		{"bumps", bumpAnywhere, 1},
		{"reservations with their commits", release, 2},
		{"reservations", reserve, 1}, // they stay open
		{"bumps beside open reservations", bumpAnywhere, 1},
		{"reservations with their commits, beside open ones", release, 2},
	}
	rates := make([][]float64, len(steps)) // requests per second, by step and round
	costs := make([][]float64, len(steps)) // CPU time of all nodes for a request, in microseconds
	for range *rounds {
		c, err := s.start(ctx, place.dir)
		if err != nil {
			return err
		}
		for i, step := range steps {
			before, begin := c.cpuTime(), time.Now()
			done, failed := c.run(ctx, *clients, step.do, times(*requests/int(step.calls)))
			rates[i] = append(rates[i], step.calls*float64(len(done))/time.Since(begin).Seconds())
			costs[i] = append(costs[i], (c.cpuTime()-before)*1e6/step.calls/float64(len(done)))
			if err = errors.Join(failed.err, ctx.Err()); err != nil {
				break
			}
		}
		c.stop()
		if err != nil {
			return err
		}
	}
	rows := [][]string{{fmt.Sprintf("%d requests by %d clients over all nodes", *requests, *clients), "tesd", "compared with bumps", "CPU time of a request"}}
	for i, step := range steps[1:] {
		var ratios []float64
		for round, rate := range rates[i+1] {
			ratios = append(ratios, rate/rates[1][round])
		}
		rows = append(rows, []string{step.name, fmt.Sprintf("%.0f/s", median(rates[i+1])),
			fmt.Sprintf("%.2f (%.2f to %.2f)", median(ratios), slices.Min(ratios), slices.Max(ratios)),
			fmt.Sprintf("%.0f µs", median(costs[i+1]))})
	}
	printTable(out, rows)
	fmt.Fprintf(out, "\n%s\n", place.machine)
	return nil
}

// reserve reserves the next version of a random entity.
func reserve(w *worker) error {
	_, err := reservation(w.next())
	return err
}

func reservation(c *conn) ([]byte, error) {
	return c.do("POST", "/version/reservations", `{"scope":"patch","entityId":"`+entityID(rand.IntN(entities))+`"}`)
}

// release reserves a version and makes it current.
func release(w *worker) error {
	body, err := reservation(w.next())
	if err != nil {
		return err
	}
	var reserved struct{ Reservation int }
	if err := json.Unmarshal(body, &reserved); err != nil {
		return err
	}
	_, err = w.next().do("POST", fmt.Sprintf("/version/reservations/%d/commit", reserved.Reservation), "{}")
	return err
}
