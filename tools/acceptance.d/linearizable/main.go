// Command linearizable reads the history of a key-value store as JSON from standard input, and
// prints porcupine's verdict: Ok, Illegal, or Unknown after a minute.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"
)

type call struct {
	Verb, Key, Value, Result string
	Begin, End               int64
}

// step is the model of one key. A write returns the new length of its value.
func step(state, input, result any) (bool, any) {
	value, c := state.(string), input.(call)
	switch c.Verb {
	case "get":
		return result == value, value
	case "put":
		value = c.Value
	case "append":
		value += c.Value
	default:
		log.Fatalf("unknown verb %q: expected get, put or append", c.Verb)
	}
	return result == strconv.Itoa(len(value)), value
}

func byKey(history []porcupine.Operation) (parts [][]porcupine.Operation) {
	keys := map[string][]porcupine.Operation{}
	for _, operation := range history {
		key := operation.Input.(call).Key
		keys[key] = append(keys[key], operation)
	}
	for _, part := range keys {
		parts = append(parts, part)
	}
	return parts
}

func main() {
	var calls []call
	if err := json.NewDecoder(os.Stdin).Decode(&calls); err != nil {
		log.Fatalf("standard input is not a list of calls: %v", err)
	}
	var history []porcupine.Operation
	for _, c := range calls {
		history = append(history, porcupine.Operation{Input: c, Call: c.Begin, Output: c.Result, Return: c.End})
	}
	model := porcupine.Model{Partition: byKey, Init: func() any { return "" }, Step: step}
	fmt.Println(porcupine.CheckOperationsTimeout(model, history, time.Minute))
}
