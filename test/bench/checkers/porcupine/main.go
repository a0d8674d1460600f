// Checks a history of the benchmark with Porcupine: porcupine-check register FILE.
// It exits with 0 if the history is linearizable, with 1 if it is not, and with 254 for bad input.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"

	"github.com/anishathalye/porcupine"
)

type event struct {
	Index   int64
	Process int
	Type    string
	F       string
	Key     string
	Value   json.RawMessage
}

// Values stay the text of their JSON. A read has only `from`, a write only `to`, and a cas both.
type request struct {
	key, from, to string
}

var register = porcupine.Model{
	Partition: splitByKey,
	Init:      func() interface{} { return "null" },
	Step: func(state, input, isUnknown interface{}) (bool, interface{}) {
		asked := input.(request)
		if asked.from != "" && asked.from != state {
			// A cas whose outcome is unknown may have been refused.
			return isUnknown.(bool), state
		}
		if asked.to == "" {
			return true, state
		}
		return true, asked.to
	},
}

func splitByKey(history []porcupine.Operation) [][]porcupine.Operation {
	byKey := map[string][]porcupine.Operation{}
	for _, operation := range history {
		key := operation.Input.(request).key
		byKey[key] = append(byKey[key], operation)
	}
	var parts [][]porcupine.Operation
	for _, part := range byKey {
		parts = append(parts, part)
	}
	return parts
}

func readRequest(invocation, completion event) request {
	switch invocation.F {
	case "read":
		return request{key: invocation.Key, from: string(completion.Value)}
	case "write":
		return request{key: invocation.Key, to: string(invocation.Value)}
	}
	var pair [2]json.RawMessage
	refuseIf(json.Unmarshal(invocation.Value, &pair))
	return request{key: invocation.Key, from: string(pair[0]), to: string(pair[1])}
}

func readHistory(path string) []porcupine.Operation {
	file, err := os.Open(path)
	refuseIf(err)

	var history []porcupine.Operation
	open := map[int]event{}
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var next event
		refuseIf(json.Unmarshal(lines.Bytes(), &next))
		if next.Type == "invoke" {
			open[next.Process] = next
			continue
		}

		invocation, isUnknown := open[next.Process], next.Type == "info"
		if next.Type == "fail" || (isUnknown && next.F == "read") {
			continue
		}
		end := next.Index
		if isUnknown {
			end = math.MaxInt64
		}
		history = append(history, porcupine.Operation{
			Input: readRequest(invocation, next), Call: invocation.Index, Output: isUnknown, Return: end,
		})
	}
	refuseIf(lines.Err())
	return history
}

func refuseIf(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(254)
	}
}

func main() {
	if len(os.Args) != 3 || os.Args[1] != "register" {
		refuseIf(fmt.Errorf("expected the arguments: register FILE"))
	}
	if !porcupine.CheckOperations(register, readHistory(os.Args[2])) {
		os.Exit(1)
	}
}
