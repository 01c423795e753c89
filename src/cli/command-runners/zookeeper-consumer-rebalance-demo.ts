/**
 * `kontiki lab old-consumer`: rebalances a group through ZooKeeper and through a group coordinator, and prints the cost
 * of each membership change.
 */
import { exit, onStopSignal, uptimeMs } from "../../platform/host/process/args-env-stdio.js";
import { compareGroups, type GroupsOptions } from "../../testing/lab/old-consumer/zookeeper-vs-broker-groups.js";
import { summaryText } from "../../testing/lab/old-consumer/format-rebalance-costs.js";
import { UserError, UsageError } from "../../client/cluster/errors.js";
import { withProgress } from "../output/live-line.js";
import { show, withWorld } from "../run-cluster-command.js";

const SESSION_MIN_MS = 1_000;
const DUPLICATE_SIGNAL_MS = 1_000;

export async function oldConsumerLab({ json, ...options }: GroupsOptions & { readonly json: boolean }): Promise<void> {
  if (options.partitions <= options.members)
    throw new UsageError(
      "--partitions: must be more than --members, so that the member that joins later is assigned a partition",
    );
  if (options.sessionMs < SESSION_MIN_MS) throw new UsageError("--session: must be at least 1s");
  const stopped = new Promise<never>((_, reject) => {
    let stoppedMs = Infinity;
    onStopSignal(() => {
      if (uptimeMs() - stoppedMs >= DUPLICATE_SIGNAL_MS) exit(1); // the second signal does not wait for the cleanup
      stoppedMs = Math.min(stoppedMs, uptimeMs());
      reject(new UserError("stopped"));
    });
  });
  const costs = await withProgress(({ note }) =>
    withWorld((world) => withWorld((members) => compareGroups(options, { world, members, note, stopped }))),
  );
  if ("wrong" in costs) throw new UsageError(`--zookeeper: ${costs.wrong}`);
  await show({ json }, { text: summaryText(costs), data: { ...options, ...costs } });
}
