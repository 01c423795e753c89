/** Moves the brokers' clock in steps, from one timer to the next. */
import { isSettled } from "./health.js";
import type { Nodes } from "./nodes.js";

/** A step is at least this share of the time that has passed, so that a check every ten seconds is not run 60,000 times a week. */
const STEP_SHARE = 0.1;
/** Of the machines' time, for what a timer has begun: a marker to be committed, a follower to learn of it. */
const STEP_WORK_MS = 20;
const LAST_WORK_MS = 50;
/** While nodes are in trouble their own heartbeats and deadlines run, too: until a follower that is cut off has left the ISR, and for so long at most. */
const TROUBLE = { lagTimes: 1.6, mostMs: 120_000 };

export async function advance(nodes: Nodes, ms: number): Promise<void> {
  const { clock, wire } = nodes;
  const lagMs = nodes.all[0]?.config.settings.number("replica.lag.time.max.ms") ?? 0;
  const troubleMs = Math.min(TROUBLE.lagTimes * lagMs, TROUBLE.mostMs);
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
  // Twice, since compaction takes only the segments that retention's check has closed.
  for (let i = 0; i < 2; i++) {
    clock.checkNow();
    await nodes.run(LAST_WORK_MS);
  }
}
