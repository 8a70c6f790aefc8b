//go:build cgo && !cluster_pure

package cluster

import (
	"encoding/json"
	"errors"
	"testing"
)

func TestEventsHaveAllRowsAndThenTheirChanges(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	options := nodeAlone(t)
	node := openNode(t, runtime, options)
	serving(t, node)
	events, err := runtime.OpenEvents(EventsOptions{Masters: node.Masters()})
	check(t, err)
	first := <-events.C
	if !first.IsReset || first.Cursor == "" || first.Position == 0 {
		t.Fatalf("the first batch is %+v", first)
	}
	names := map[string]bool{}
	for _, change := range first.Changes {
		if change.Table != "frameworks" {
			continue
		}
		var row struct{ Name string }
		check(t, json.Unmarshal(change.Row, &row))
		names[row.Name] = true
	}
	for !names["jobs"] { // The cluster's own framework, which may subscribe a little later.
		batch, isOpen := <-events.C
		if !isOpen {
			t.Fatal(events.Err())
		}
		for _, change := range batch.Changes {
			names[change.Key] = names[change.Key] || change.Table == "frameworks"
		}
	}
	check(t, events.Close())
	if _, isOpen := <-events.C; isOpen || !errors.Is(events.Err(), ErrClosed) {
		t.Fatal("it is still open: ", events.Err())
	}
}
