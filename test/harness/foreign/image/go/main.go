// Starts the image with the Kafka module of Testcontainers for Go, and prints its address. Ends with its input.
package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func main() {
	container, err := kafka.Run(context.Background(), "kontiki:latest")
	if err != nil {
		panic(err)
	}
	brokers, err := container.Brokers(context.Background())
	if err != nil {
		panic(err)
	}
	fmt.Println("bootstrap", brokers[0])
	io.Copy(io.Discard, os.Stdin)
	if err := container.Terminate(context.Background()); err != nil {
		panic(err)
	}
}
