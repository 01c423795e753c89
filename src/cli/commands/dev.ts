/** `kontiki dev`. */
import { suggestWithoutProfile } from "../connect/select-profile.js";
import { environment, printError } from "../../platform/host/process/args-env-stdio.js";
import { type Command, count, integerBetween, offering, Option, parsed, repeatable } from "../command.js";
import type { ControlledOptions } from "../dev/http-controlled-test-cluster.js";
import type { DevOptions } from "../dev/run-local-cluster.js";
import { UsageError } from "../../client/cluster/errors.js";
import { intendedCommand } from "../dev/npm-swallowed-options.js";
import { duration } from "../option-value-parsers.js";
import { oneOf } from "../../tools/common/parse-option-values.js";

export function devCommand(program: Command): void {
  const dev = program.command("dev");
  const advice = () => {
    const intended = intendedCommand(dev.options, dev.args, environment());
    return intended === null ? "" : `npm forwards only the options after "--": ${intended}\n`;
  };
  dev
    .configureOutput({ outputError: (text, write) => write(text + advice()) })
    .summary("Run a local cluster for development")
    .description(
      'Run a cluster on this machine for development and tests, until Ctrl-C. A node that is killed or crashes restarts after a delay, or immediately with "kontiki revive".\n\nWith --control, run a test cluster: all nodes run in this process and keep their data in memory, and tests inject faults and control the clock over HTTP. The exit code is 1 if an injected fault never triggered.',
    )
    .option("--nodes <count>", "Number of nodes: 1, 3 or 5; with --control from 1 to 9", count, 3)
    .option(
      "--port <number>",
      "Client port of the first node; other nodes use consecutive ports, and coordination ports are 1000 higher; with --control, 0 picks free ports",
      integerBetween(0, 65_535),
      9092,
    )
    .option(
      "-f, --file <path>",
      "Create the topics, quotas and settings declared in this file or directory, as kontiki apply does; repeatable",
      repeatable,
    )
    .option("--data <dir>", "Data directory", "./data")
    .option("--ephemeral", "Use a temporary data directory, and delete it on exit")
    .addOption(
      new Option(
        "--restart-after <time>",
        "Delay before a killed node restarts, or never; the delay doubles after each failed restart, for up to three attempts",
      )
        .argParser(offering(["never"], parsed(restartDelay)))
        .default(20_000, "20s"),
    )
    .option(
      "--coordination <kind>",
      "Where metadata is stored: raft (a quorum of the nodes) or zookeeper (a ZooKeeper server)",
      parsed(oneOf("raft", "zookeeper")),
      "raft",
    )
    .option(
      "--zookeeper <host:port>",
      "Use this ZooKeeper server instead of starting one; host:port/path sets a chroot",
    )
    .option(
      "--console <port>",
      "Loopback port of the web console; falls back to a free port if in use (default: 9089)",
      integerBetween(0, 65_535),
    )
    .option("--no-console", "Disable the web console")
    .option(
      "--schemas <port>",
      "Loopback port of the schema registry; falls back to a free port if in use (default: 8081)",
      integerBetween(0, 65_535),
    )
    .option("--no-schemas", "Disable the schema registry")
    .option(
      "--control <port>",
      "Run an in-memory test cluster, and serve its control API on this loopback port; 0 picks a free port",
      integerBetween(0, 65_535),
    )
    .option(
      "--clock <kind>",
      "With --control: real, or manual for a clock that advances only on POST /advance (default: real)",
      parsed(oneOf("real", "manual")),
    )
    .option(
      "--host <address>",
      "With --control: bind address of the brokers; use 0.0.0.0 in a container (default: 127.0.0.1)",
    )
    .option("--idle", "With --control: do not start a cluster until POST /start")
    .overrides("--control", "--restart-after")
    .examples(
      "kontiki dev",
      "kontiki dev -f cluster.yaml",
      "kontiki dev --nodes 1 --port 19092 --ephemeral",
      "kontiki dev --restart-after never",
      "kontiki dev --control 9080 --clock manual",
    )
    .hook("preAction", suggestWithoutProfile)
    .action(async (options: DevOptions | ControlledOptions) => {
      if (advice() !== "") printError(`note: ${advice()}`);
      if ("control" in options) {
        const hasData = dev.getOptionValueSource("data") === "cli";
        return (await import("../dev/http-controlled-test-cluster.js")).runControlled(options, { hasData });
      }
      for (const name of ["clock", "host", "idle"])
        if (name in options) throw new UsageError(`--${name}: applies only to a test cluster: add --control PORT`);
      await (await import("../dev/run-local-cluster.js")).runDev(options);
    });
}

/** @throws UsageError */
function restartDelay(text: string): number | "never" {
  if (/^\s*(never|off|no|false)\s*$/i.test(text)) return "never";
  try {
    return duration(text);
  } catch {
    throw new UsageError("must be a duration, such as 5s or 2m, or never");
  }
}
