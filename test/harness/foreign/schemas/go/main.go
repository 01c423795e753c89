// franz-go's pkg/sr, which speaks to the registry and frames records; other packages encode them. See main.mjs.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

type write struct {
	Topic, File, Message string
	Type                 sr.SchemaType
	References           []sr.SchemaReference
	Value                json.RawMessage
}

// Avro needs its long as an integer.
type order struct {
	ID       int64 `avro:"id"`
	Customer struct {
		Name string `avro:"name"`
	} `avro:"customer"`
	Note string `avro:"note"`
}

var job struct {
	Registry, Brokers, Files string
	Writes                   []write
	Reads                    []struct {
		Topic string
		Count int
	}
}

var (
	ctx      context.Context
	registry *sr.Client
	header   sr.ConfluentHeader
)

func main() {
	check(json.NewDecoder(os.Stdin).Decode(&job))
	var cancel func()
	ctx, cancel = context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	registry = must(sr.NewClient(sr.URLs(job.Registry)))
	seeds := kgo.SeedBrokers(strings.Split(job.Brokers, ",")...)
	producer := must(kgo.NewClient(seeds))
	results := []any{}
	for _, one := range job.Writes {
		results = append(results, produce(producer, one))
	}
	for _, read := range job.Reads {
		consumer := must(kgo.NewClient(seeds, kgo.ConsumeTopics(read.Topic)))
		values := []any{}
		for len(values) < read.Count {
			fetches := consumer.PollFetches(ctx)
			check(fetches.Err())
			fetches.EachRecord(func(record *kgo.Record) { values = append(values, decode(record.Value)) })
		}
		consumer.Close()
		results = append(results, values)
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func produce(producer *kgo.Client, one write) any {
	textOf := func(file string) string { return string(must(os.ReadFile(filepath.Join(job.Files, file)))) }
	for _, reference := range one.References {
		must(registry.CreateSchema(ctx, reference.Subject, sr.Schema{Schema: textOf(reference.Subject), Type: one.Type}))
	}
	schema := sr.Schema{Schema: textOf(one.File), Type: one.Type, References: one.References}
	created, err := registry.CreateSchema(ctx, one.Topic+"-value", schema)
	var refusal *sr.ResponseError
	if errors.As(err, &refusal) {
		return refusal.StatusCode
	}
	check(err)
	var index []int
	body := []byte(one.Value)
	switch one.Type {
	case sr.TypeAvro:
		var value order
		check(json.Unmarshal(one.Value, &value))
		body = must(avro.Marshal(avroOf(schema), value))
	case sr.TypeProtobuf:
		descriptor := protobufOf(schema).Messages().ByName(protoreflect.FullName(one.Message).Name())
		message := dynamicpb.NewMessage(descriptor)
		check(protojson.Unmarshal(one.Value, message))
		index, body = []int{descriptor.Index()}, must(proto.Marshal(message))
	}
	value := append(must(header.AppendEncode(nil, created.ID, index)), body...)
	check(producer.ProduceSync(ctx, &kgo.Record{Topic: one.Topic, Value: value}).FirstErr())
	return "written"
}

// It knows only what the registry returns.
func decode(value []byte) any {
	id, body, err := header.DecodeID(value)
	check(err)
	schema := must(registry.SchemaByID(ctx, id))
	switch schema.Type {
	case sr.TypeAvro:
		var read map[string]any
		check(avro.Unmarshal(avroOf(schema), body, &read))
		return read
	case sr.TypeProtobuf:
		index, body, err := header.DecodeIndex(body, 1)
		check(err)
		message := dynamicpb.NewMessage(protobufOf(schema).Messages().Get(index[0]))
		check(proto.Unmarshal(body, message))
		return json.RawMessage(must(protojson.Marshal(message)))
	}
	return json.RawMessage(body)
}

func importsOf(schema sr.Schema) map[string]string {
	texts := map[string]string{}
	for _, one := range schema.References {
		texts[one.Name] = must(registry.SchemaByVersion(ctx, one.Subject, one.Version)).Schema.Schema
	}
	return texts
}

func avroOf(schema sr.Schema) avro.Schema {
	known := &avro.SchemaCache{}
	for _, text := range importsOf(schema) {
		must(avro.ParseWithCache(text, "", known))
	}
	return must(avro.ParseWithCache(schema.Schema, "", known))
}

func protobufOf(schema sr.Schema) protoreflect.FileDescriptor {
	texts := importsOf(schema)
	texts["main.proto"] = schema.Schema
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}
	return must(compiler.Compile(ctx, "main.proto"))[0]
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
