/** Connects `kontiki restore` to the store, the cluster and the terminal. */
import type { ClusterOptions } from "../../command-line.js";
import { type Moment, timeText } from "../../options.js";
import { type From, online } from "../run.js";
import type { RestoreOptions } from "./plan.js";
import { restore } from "./restore.js";

export function runRestore(given: From & ClusterOptions & RestoreOptions & { until?: Moment }) {
  return online(given.from, given, (client, store, line) => {
    const { until } = given;
    const untilMs = until && ("agoMs" in until ? Math.floor(client.reach.clock.wallMs() - until.agoMs) : until.sinceMs);
    if (until !== undefined && "isLocal" in until && until.isLocal)
      line.warn(`--until has no zone, so it is this machine's time: ${timeText(until.sinceMs)}`);
    return restore(client, store, { ...given, untilMs }, line);
  });
}
