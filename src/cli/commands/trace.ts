/** `kontiki trace`. */
import { type Command, timeOption } from "../command-line.js";
import { UsageError } from "../../client/cluster/errors.js";
import { duration, latency } from "../options.js";
import { withProgress } from "../output/live-line.js";

const FOR_MAX_MS = 600_000;

function traceTime(text: string): number {
  const ms = duration(text);
  if (ms < 1 || ms > FOR_MAX_MS) throw new UsageError("must be a duration of at most 10m, such as 30s");
  return ms;
}

export function traceCommands(program: Command): void {
  const trace = program
    .command("trace")
    .summary("Find out why requests are slow")
    .description("Find out where requests spend their time");

  trace
    .command("slow")
    .summary("Show where the slowest requests spent their time")
    .description(
      `Have every broker record for a while where produce requests and the fetches of consumers spend their time, and show the slowest, in ms:

  QUEUE     behind other requests of the same connection
  LOG       until the records were written, or read
  FSYNC     from the write until they were on this node's disk
  FOLLOWER  from the write until the last follower had them, and which one
  ANSWER    from the later of these two until the response was ready
  SEND      until the response was sent

GC and WORK show how long the node was busy meanwhile with garbage collection and with other requests. The time in which a consumer waits for new records does not count.`,
    )
    .addOption(timeOption("--over <time>", "Show requests that take as long or longer", "20ms", latency))
    .addOption(timeOption("--for <time>", "How long to watch", "30s", traceTime))
    .examples("kontiki trace slow", "kontiki trace slow --over 50ms --for 2m")
    .onCluster("nothing", async (client, { over: overMs, for: forMs }: { over: number; for: number }) => {
      const { traceSlow } = await import("../../tools/trace/slow.js");
      return traceSlow(client, { overMs, forMs }, (run) => withProgress(run));
    });
}
