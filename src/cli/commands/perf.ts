/** `kontiki perf`. */
import {
  type Command,
  count,
  integerBetween,
  offering,
  Option,
  parsed,
  repeated,
  replicaCount,
  timeOption,
} from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { positiveDuration } from "../option-value-parsers.js";
import { byteCount, oneOf } from "../../tools/common/parse-option-values.js";
import { acks, type PerfOptions, rate, recordCount, size, testName, TESTS } from "../../tools/perf/options.js";
import { settings } from "./topics.js";

const sizeOption = (flags: string, description: string, usual: string) =>
  new Option(flags, description).argParser(parsed(size)).default(size(usual), usual);

export function perfCommand(program: Command): void {
  program
    .command("perf")
    .summary("Measure throughput and latency of any Kafka cluster")
    .description(
      `Benchmark Kontiki or any Kafka cluster from this machine. The tests use a temporary topic that is deleted afterwards, even after Ctrl-C.

  produce     write throughput and acknowledgement latency
  consume     read throughput
  end-to-end  producer-to-consumer latency at a fixed rate

At a fixed rate, latency is measured from each record's scheduled send time, so that cluster stalls are counted in full. The benchmark generates real load, which slows other clients.`,
    )
    .argument("[tests...]", "Tests to run (default: all three)", offering(TESTS, repeated(parsed(testName))))
    .addOption(sizeOption("--size <size>", "Record size, such as 100 or 10KiB", "1KiB"))
    .option(
      "--rate <rate>",
      "Records per second, such as 20k, or bytes per second, such as 50MiB (default: unlimited for produce, 1000 for end-to-end)",
      parsed(rate),
    )
    .option("--duration <time>", "Duration of each test (default: 10s)", parsed(positiveDuration))
    .option("--records <count>", "Number of records per test, such as 500k, instead of a duration", parsed(recordCount))
    .addOption(timeOption("--warm-up <time>", "Warm-up time before each test, excluded from the results", "1s"))
    .option(
      "--max-bytes <size>",
      "Maximum bytes to write per replica (default: a tenth of the free disk space; at most 1GiB without --rate, --duration and --records)",
      parsed(byteCount),
    )
    .addOption(new Option("--acks <acks>", "all, 1 or 0").argParser(parsed(acks)).default("all", "all"))
    .addOption(sizeOption("--batch-size <size>", "Maximum batch size before compression", "256KiB"))
    .addOption(
      new Option("--compression <codec>", "none, gzip, snappy, lz4 or zstd")
        .argParser(parsed(oneOf("none", "gzip", "snappy", "lz4", "zstd")))
        .default("none", "none"),
    )
    .option("--connections <count>", "Connections per broker", integerBetween(1, 256), 1)
    .option("--in-flight <count>", "In-flight produce requests per connection", integerBetween(1, 100), 5)
    .option("--partitions <count>", "Partitions of the temporary topic (default: 2 per broker, at most 24)", count)
    .option(
      "--replicas <count>",
      "Replication factor of the temporary topic (default: 3, or the broker count if lower)",
      replicaCount,
    )
    .option("--config <name=value>", "Setting of the temporary topic; repeatable", settings)
    .option("--topic <name>", "A topic to consume from, or a name for the temporary topic")
    .option("--write-to-existing", "Write to --topic even if it already exists; the test records are not deleted")
    .option("--keep", "Do not remove the temporary topic")
    .takesOne("--topic")
    .examples(
      "kontiki perf",
      "kontiki perf produce --size 100 --acks 1 --compression lz4",
      "kontiki perf end-to-end --rate 20k --duration 1m",
      "kontiki perf consume --topic orders --bootstrap kafka-1:9092 --json",
    )
    .clusterOptions()
    .action(async (named: readonly string[], given: ClusterOptions & Omit<PerfOptions, "tests">) => {
      const tests = TESTS.filter((one) => named.length === 0 || named.includes("all") || named.includes(one));
      await (await import("../command-runners/perf.js")).runPerf(given, { ...given, tests });
    });
}
