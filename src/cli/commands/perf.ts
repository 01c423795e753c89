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
} from "../command-line.js";
import type { ClusterOptions } from "../run-command.js";
import { positiveDuration } from "../options.js";
import { byteCount, oneOf } from "../../tools/common/input-values.js";
import { acks, type PerfOptions, rate, recordCount, size, testName, TESTS } from "../../tools/perf/options.js";
import { settings } from "./topics.js";

const sizeOption = (flags: string, description: string, usual: string) =>
  new Option(flags, description).argParser(parsed(size)).default(size(usual), usual);

export function perfCommand(program: Command): void {
  program
    .command("perf")
    .summary("Measure throughput and latency of any Kafka cluster")
    .description(
      `Measure a cluster from this machine, Kontiki or any other Kafka, on a temporary topic that is removed afterwards, also after Ctrl-C.

  produce     how fast records are written, and how soon acknowledged
  consume     how fast they are read
  end-to-end  how soon a consumer has a record, at a fixed rate

At a fixed rate, latency counts from when a record was due, so that a pause of the cluster shows in full. The load is real: it slows other clients.`,
    )
    .argument("[tests...]", "Tests to run (default: all three)", offering(TESTS, repeated(parsed(testName))))
    .addOption(sizeOption("--size <size>", "Of a record, such as 100 or 10KiB", "1KiB"))
    .option(
      "--rate <rate>",
      "Records a second, such as 20k, or bytes, such as 50MiB (default: produce at full speed, end-to-end at 1000)",
      parsed(rate),
    )
    .option("--duration <time>", "Of each test (default: 10s)", parsed(positiveDuration))
    .option("--records <count>", "Of each test, such as 500k, instead of a duration", parsed(recordCount))
    .addOption(timeOption("--warm-up <time>", "Before each test, and not counted", "1s"))
    .option(
      "--max-bytes <size>",
      "Most to write to a replica (default: a tenth of the free disk space; at most 1GiB without --rate, --duration and --records)",
      parsed(byteCount),
    )
    .addOption(new Option("--acks <acks>", "all, 1 or 0").argParser(parsed(acks)).default("all", "all"))
    .addOption(sizeOption("--batch-size <size>", "Largest batch, before compression", "256KiB"))
    .addOption(
      new Option("--compression <codec>", "none, gzip, snappy, lz4 or zstd")
        .argParser(parsed(oneOf("none", "gzip", "snappy", "lz4", "zstd")))
        .default("none", "none"),
    )
    .option("--connections <count>", "To each broker", integerBetween(1, 256), 1)
    .option("--in-flight <count>", "Produce requests on each connection", integerBetween(1, 100), 5)
    .option("--partitions <count>", "Of the temporary topic (default: 2 for each broker, at most 24)", count)
    .option("--replicas <count>", "Of the temporary topic (default: 3, or one on each broker)", replicaCount)
    .option("--config <name=value>", "Setting of the temporary topic; repeatable", settings)
    .option("--topic <name>", "A topic to consume from, or a name for the temporary one")
    .option("--write-to-existing", "Write test records to --topic though it exists; they stay there")
    .option("--keep", "Do not remove the temporary topic")
    .examples(
      "kontiki perf",
      "kontiki perf produce --size 100 --acks 1 --compression lz4",
      "kontiki perf end-to-end --rate 20k --duration 1m",
      "kontiki perf consume --topic orders --bootstrap kafka-1:9092 --json",
    )
    .clusterOptions()
    .action(async (named: readonly string[], given: ClusterOptions & Omit<PerfOptions, "tests">) => {
      const tests = TESTS.filter((one) => named.length === 0 || named.includes("all") || named.includes(one));
      await (await import("../runs/perf.js")).runPerf(given, { ...given, tests });
    });
}
