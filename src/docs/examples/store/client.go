package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"time"
)

type request struct {
	F, Key string
	Value  json.RawMessage
}

func perform(r request) (any, error) {
	if r.F == "connect" {
		return nil, nil // The library connects when it needs to.
	}
	method := map[string]string{"read": "GET", "write": "PUT"}[r.F]
	call, _ := http.NewRequest(method, "http://"+os.Args[1]+"/kv/"+url.PathEscape(r.Key), bytes.NewReader(r.Value))
	response, err := (&http.Client{Timeout: 2 * time.Second}).Do(call)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if r.F == "read" && response.StatusCode == 404 {
		return nil, nil
	} else if response.StatusCode != 200 {
		return nil, fmt.Errorf("status %d", response.StatusCode)
	}
	return string(body), err
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for r := (request{}); input.Decode(&r) == nil; r = (request{}) {
		if value, err := perform(r); err != nil {
			output.Encode(map[string]any{"type": "info", "error": err.Error()})
		} else {
			output.Encode(map[string]any{"type": "ok", "value": value})
		}
	}
}
