package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

const commandBytes = 128

// load runs the callers and prints their figures. As in log_bench, a warm-up does not count.
func load(leader replica, callers int) error {
	type outcome struct {
		latencies []time.Duration
		err       error
	}
	command := bytes.Repeat([]byte{'x'}, commandBytes)
	begin := time.Now().Add(*duration / 5)
	end := begin.Add(*duration)
	outcomes := make(chan outcome, callers)
	for i := 0; i < callers; i++ {
		go func() {
			var own outcome
			for asked := time.Now(); asked.Before(end) && own.err == nil; {
				own.err = leader.propose(command)
				now := time.Now()
				if now.After(begin) && now.Before(end) {
					own.latencies = append(own.latencies, now.Sub(asked))
				}
				asked = now
			}
			outcomes <- own
		}()
	}
	time.Sleep(time.Until(begin))
	before := membersCPU()
	var all []time.Duration
	for i := 0; i < callers; i++ {
		one := <-outcomes
		if one.err != nil {
			return one.err
		}
		all = append(all, one.latencies...)
	}
	if len(all) == 0 {
		return errors.New("no proposal completed; use a longer -duration")
	}
	used := membersCPU() - before
	slices.Sort(all)
	return json.NewEncoder(os.Stdout).Encode(map[string]any{
		"bench": *system, "callers": callers,
		"ops_per_s": math.Round(float64(len(all)) / duration.Seconds()),
		"p50_us":    all[len(all)/2].Microseconds(),
		"p99_us":    all[len(all)*99/100].Microseconds(),

		"cpu_us_per_op": float64(used.Microseconds()) / float64(len(all)),
	})
}

// membersCPU returns the processor time of this process and its siblings.
func membersCPU() time.Duration {
	const tick = 10 * time.Millisecond
	var sum time.Duration
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		text, _ := os.ReadFile(file) // The process may have ended.
		fields := bytes.Fields(text[bytes.LastIndexByte(text, ')')+1:])
		if len(fields) < 13 || string(fields[1]) != strconv.Itoa(os.Getppid()) {
			continue
		}
		for _, field := range fields[11:13] {
			ticks, _ := strconv.Atoi(string(field))
			sum += time.Duration(ticks) * tick
		}
	}
	return sum
}
