/** `kontiki trace`. */
import { type Command, timeOption } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { duration, latency } from "../option-value-parsers.js";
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
      `Trace produce and consumer fetch requests on every broker for a limited time, and show a latency breakdown of the slowest requests, in ms:

  QUEUE     waiting behind other requests on the same connection
  LOG       writing or reading the records
  FSYNC     from the write until this node had fsynced the records
  FOLLOWER  from the write until the slowest follower (shown) had the records
  ANSWER    from the end of FSYNC and FOLLOWER until the response was ready
  SEND      sending the response

GC and WORK show the time that the node spent on garbage collection and on other requests during the request. Time that a consumer spends waiting for new records is excluded.`,
    )
    .addOption(timeOption("--over <time>", "Show requests that take at least this long", "20ms", latency))
    .addOption(timeOption("--for <time>", "Duration of the trace", "30s", traceTime))
    .examples("kontiki trace slow", "kontiki trace slow --over 50ms --for 2m")
    .onCluster("nothing", async (client, { over: overMs, for: forMs }: { over: number; for: number }) => {
      const { traceSlow } = await import("../../tools/trace/slow-requests.js");
      return traceSlow(client, { overMs, forMs }, (run) => withProgress(run));
    });
}
