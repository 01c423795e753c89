// Steers a test cluster by net/http, under a producer of franz-go.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	var cluster struct{ Bootstrap []string }
	var fault struct{ ID, Struck int }
	var before, after []any
	control("POST", "/start", `{"topics": {"orders": {}}}`, &cluster)
	control("POST", "/faults", `{"api": "Produce", "close": true, "handled": true, "times": 1}`, &fault)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap...))
	must(err)
	must(client.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Value: []byte("once")}).FirstErr())
	client.Close()
	control("POST", fmt.Sprintf("/faults/%d/wait", fault.ID), "", &fault)
	control("GET", "/topics/orders/records", "", &before)
	control("POST", "/advance", `{"duration": "8d"}`, new(any))
	control("GET", "/topics/orders/records", "", &after)
	fmt.Println(fault.Struck, len(before), len(after))
}

func control(method, path, body string, answer any) {
	request, err := http.NewRequest(method, os.Getenv("CONTROL_URL")+path, strings.NewReader(body))
	must(err)
	response, err := http.DefaultClient.Do(request)
	must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(err)
	if response.StatusCode != http.StatusOK {
		panic(string(text))
	}
	must(json.Unmarshal(text, answer))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
