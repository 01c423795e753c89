/** Runs `kontiki perf`, shows its progress, and handles Ctrl-C. */
import { exit, onOutputClosed, onStopSignal } from "../../platform/host/process/args-env-stdio.js";
import { type ClusterOptions, inWorld, show, withCluster } from "../run-cluster-command.js";
import { withProgress } from "../output/live-line.js";
import type { PerfOptions } from "../../tools/perf/options.js";
import { perf } from "../../tools/perf/perf.js";
import { STOPPED } from "../../tools/perf/format-benchmark-report.js";

/** Signals within this time count as one, because both the terminal and npm may deliver the same Ctrl-C. */
const DUPLICATE_SIGNAL_MS = 500;

export async function runPerf(cluster: ClusterOptions, options: PerfOptions): Promise<void> {
  onOutputClosed(() => exit(0)); // safe, because stdout is not written before the temporary topic is deleted
  const result = await inWorld((world) =>
    withCluster(
      cluster,
      options.topic === undefined ? "write" : "leaders",
      (client) =>
        withProgress((line) => {
          let stoppedMs: number | null = null;
          let temporary: string | null = null;
          onStopSignal(() => {
            stoppedMs ??= world.clock.nowMs();
            if (world.clock.nowMs() - stoppedMs < DUPLICATE_SIGNAL_MS) return;
            if (temporary !== null) line.warn(`"kontiki topics delete ${temporary}" removes the temporary topic`);
            exit(STOPPED);
          });
          const thread = world.watchThread?.(() => undefined);
          return perf(client, options, {
            line,
            isStopped: () => stoppedMs !== null,
            busyMs: () => thread?.busyMs() ?? 0,
            onTemporary: (topic) => (temporary = topic),
          });
        }),
      (run) => run(world),
    ),
  );
  await show(cluster, result);
}
