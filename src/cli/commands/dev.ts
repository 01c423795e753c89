/** `kontiki dev`. */
import { environment, printError } from "../../platform/host/process/process.js";
import { type Command, count, integerBetween, offering, Option, parsed, repeatable } from "../command-line.js";
import type { ControlledOptions } from "../dev/controlled.js";
import type { DevOptions } from "../dev/dev.js";
import { UsageError } from "../../client/cluster/errors.js";
import { intendedCommand } from "../dev/npm-start.js";
import { duration } from "../options.js";
import { oneOf } from "../../tools/common/input-values.js";

export function devCommand(program: Command): void {
  const dev = program.command("dev");
  const advice = () => {
    const intended = intendedCommand(dev.options, dev.args, environment());
    return intended === null ? "" : `npm passes on only the options after "--": ${intended}\n`;
  };
  dev
    .configureOutput({ outputError: (text, write) => write(text + advice()) })
    .summary("Run a local cluster for development")
    .description(
      'Run a cluster on this machine, for development and tests. Ctrl-C stops it. A node that is killed or crashes starts again after a while, or at once with "kontiki revive".\n\nWith --control it is a test cluster: all nodes run in this process and keep their data in memory, and tests steer its faults and its clock over HTTP. The exit code is 1 if a fault never struck.',
    )
    .option("--nodes <count>", "Number of nodes: 1, 3 or 5; with --control from 1 to 9", count, 3)
    .option(
      "--port <number>",
      "Client port of the first node; the others use the next ports, and coordination the same ones 1000 higher; with --control, 0 picks free ports",
      integerBetween(0, 65_535),
      9092,
    )
    .option(
      "-f, --file <path>",
      "Create the topics, quotas and settings of this file or folder, as kontiki apply does; repeatable",
      repeatable,
    )
    .option("--data <folder>", "Data directory", "./data")
    .option("--ephemeral", "Use a temporary data directory, and delete it at the end")
    .addOption(
      new Option(
        "--restart-after <time>",
        "Time until a killed node starts again, or never; it doubles with each restart that fails, and three are tried",
      )
        .argParser(offering(["never"], parsed(restartDelay)))
        .default(20_000, "20s"),
    )
    .option(
      "--coordination <kind>",
      "raft: the nodes coordinate themselves; zookeeper: a ZooKeeper server does it",
      parsed(oneOf("raft", "zookeeper")),
      "raft",
    )
    .option("--zookeeper <host:port>", "Use this ZooKeeper instead of starting one; host:port/path keeps to that path")
    .option(
      "--console <port>",
      "Port of the console, on loopback; if it is in use, a free one is taken (default: 9089)",
      integerBetween(0, 65_535),
    )
    .option("--no-console", "Serve no console")
    .option(
      "--schemas <port>",
      "Port of the schema registry, on loopback; if it is in use, a free one is taken (default: 8081)",
      integerBetween(0, 65_535),
    )
    .option("--no-schemas", "Serve no schema registry")
    .option(
      "--control <port>",
      "Run a test cluster in memory, and serve its control API on this port of loopback; 0 picks a free one",
      integerBetween(0, 65_535),
    )
    .option(
      "--clock <kind>",
      "With --control: real, or manual, which stands still between calls of /advance (default: real)",
      parsed(oneOf("real", "manual")),
    )
    .option("--host <address>", "With --control: where the brokers listen, 0.0.0.0 in a container (default: 127.0.0.1)")
    .option("--idle", "With --control: start no cluster before POST /start")
    .overrides("--control", "--restart-after")
    .examples(
      "kontiki dev",
      "kontiki dev -f cluster.yaml",
      "kontiki dev --nodes 1 --port 19092 --ephemeral",
      "kontiki dev --restart-after never",
      "kontiki dev --control 9080 --clock manual",
    )
    .action(async (options: DevOptions | ControlledOptions) => {
      if (advice() !== "") printError(`note: ${advice()}`);
      if ("control" in options) {
        const hasData = dev.getOptionValueSource("data") === "cli";
        return (await import("../dev/controlled.js")).runControlled(options, { hasData });
      }
      for (const name of ["clock", "host", "idle"])
        if (name in options) throw new UsageError(`--${name}: only a test cluster has it: add --control PORT`);
      await (await import("../dev/dev.js")).runDev(options);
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
