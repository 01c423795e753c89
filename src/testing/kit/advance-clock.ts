/** Moves the brokers' clock in steps, from one timer to the next. */
import { isSettled } from "./wait-until-stable.js";
import type { SimulatedNodes } from "./simulated-nodes.js";

/**
 * The minimum step, as a fraction of the time advanced so far. Otherwise, advancing by a week would run a 10-second
 * periodic check 60,000 times.
 */
const STEP_SHARE = 0.1;
/** Simulated time after each step for work that a timer started, such as committing and replicating a marker. */
const STEP_WORK_MS = 20;
/** The checks run twice, because compaction only processes segments that the retention check has rolled. */
const LAST_CHECKS = { count: 2, workMs: 50 };
/** A tiered segment is rolled, uploaded and expired in turn, and the bucket cleaner then needs four rounds. */
const LAST_TIERED_CHECKS = { count: 8, workMs: 150 };
/**
 * While the cluster is partitioned or unsettled, the nodes' internal heartbeats and timeouts advance too. They run long
 * enough for an isolated follower to leave the ISR, up to a fixed maximum.
 */
const TROUBLE = { lagTimes: 1.6, maxMs: 120_000 };

export async function advance(nodes: SimulatedNodes, ms: number): Promise<void> {
  const { clock, wire } = nodes;
  const lagMs = nodes.all[0]?.config.settings.number("replica.lag.time.max.ms") ?? 0;
  const troubleMs = Math.min(TROUBLE.lagTimes * lagMs, TROUBLE.maxMs);
  const isAlive = (group: string, member: string, sessionMs: number) => wire.isAlive(group, member, sessionMs);
  for (let passedMs = 0; passedMs < ms;) {
    const byMs = Math.min(ms - passedMs, Math.ceil(Math.max(1, clock.waitMs(), passedMs * STEP_SHARE)));
    if (passedMs < troubleMs && (nodes.isCut || !isSettled(nodes)))
      await nodes.until(() => !nodes.isCut && isSettled(nodes), Math.min(byMs, troubleMs - passedMs));
    for (const { broker } of nodes.all) broker?.services.groups.postpone({ byMs, isAlive });
    clock.skip(byMs);
    await nodes.run(STEP_WORK_MS);
    passedMs += byMs;
  }
  const { topics, tombstones } = nodes.image.tiers;
  const { count, workMs } = topics.size + tombstones.size > 0 ? LAST_TIERED_CHECKS : LAST_CHECKS;
  for (let i = 0; i < count; i++) {
    clock.checkNow();
    await nodes.run(workMs);
  }
}
