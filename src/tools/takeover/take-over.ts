/**
 * Migrates the directories of a stopped Kafka in place. It runs on all nodes concurrently. See types.ts for an
 * overview.
 *
 * - steps/scan-node.ts reads one node's data.
 * - steps/local-node.ts writes one node's files.
 * - steps/coordinator.ts is the coordinator's side of the protocol, and steps/participant.ts is each node's side.
 * - steps/bootstrap-quorum.ts is the commit point.
 * - steps/join-running-cluster.ts handles a node that finds the cluster already running.
 */
import { assert } from "../../platform/base/assert.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import { decidePlan } from "./plan/decide-plan.js";
import { readRecord } from "./state-file.js";
import { founderOf } from "./steps/agreed-plan.js";
import { TakeoverCoordinator } from "./steps/coordinator.js";
import { joinRunning } from "./steps/join-running-cluster.js";
import { homeOf, LocalNode, occupiedDirectories } from "./steps/local-node.js";
import { followFounder } from "./steps/participant.js";
import type { TakeoverOptions, TakeoverOutcome } from "./steps/options.js";
import { noData, rejectTakeover } from "./steps/shared-takeover-errors.js";
import { RunningNodeDetector } from "./steps/running-node-detector.js";
import { inspectSource, scanNode } from "./steps/scan-node.js";
import { removePlan } from "./plan-files.js";
import type { TakeoverReport, TakeoverSetup } from "./types.js";

export type { TakeoverOutcome };

/** Limits how long an unresponsive voter delays the scan. The probe continues in the background. */
const FIRST_CHECK_MS = 1_000;

/**
 * Waits indefinitely for the other nodes. On return, this node may start. After a crash or disk error, the same call
 * resumes the takeover.
 *
 * @throws TakeoverRejected, DiskFault
 */
export async function takeOver(world: World, setup: TakeoverSetup, options: TakeoverOptions): Promise<TakeoverOutcome> {
  const { disk } = world;
  const record = await readRecord(disk, setup);
  if (record?.state === "undoing")
    rejectTakeover(
      "undoing",
      'a rollback to Kafka was started but has not completed: run "kontiki takeover undo" again first',
    );
  if (record !== null && record.state !== "begun" && record.state !== "built") {
    await removePlan(disk, homeOf(setup));
    return { did: "already", report: null, notes: [] };
  }
  const source = await inspectSource(disk, setup);
  const isOurs =
    source.kind === "empty" ? (await occupiedDirectories(world, setup, record)).length > 0 : source.kind === "ours";
  if (record === null && isOurs) return { did: "nothing", report: null, notes: [] };

  const node = new LocalNode(world, setup, options, source, record);
  try {
    await node.resume();
    const did = await takePart(node);
    const plan = node.stored?.agreement.plan;
    return { did, report: plan?.report ?? null, notes: node.notes };
  } finally {
    await node.release();
  }
}

async function takePart(node: LocalNode): Promise<"taken-over" | "joined"> {
  const { world, setup, options } = node;
  const others = setup.voters.filter(({ id }) => id !== setup.nodeId);
  const lookout = new RunningNodeDetector(world, others);
  await within(world.clock, FIRST_CHECK_MS, lookout.check(), null);
  if (lookout.found === null) {
    const founder = founderOf(setup.voters, options.without);
    if (founder === null)
      rejectTakeover("no-quorum", "--without excludes every voter: a majority of the voters must participate");
    if (founder.id === setup.nodeId) await new TakeoverCoordinator(node, lookout).run();
    else await followFounder(node, founder, lookout);
  }
  if (node.isDone) return "taken-over";
  assert(lookout.found !== null, "a node that is not done has found the cluster running");
  return joinRunning(node, lookout.found, others);
}

/** Reports what a takeover would do with this node's logs and metadata, without writing or contacting other nodes. */
export async function dryRun(world: World, setup: TakeoverSetup, options: TakeoverOptions): Promise<TakeoverReport> {
  const source = await inspectSource(world.disk, setup);
  const record = await readRecord(world.disk, setup);
  if (record !== null && record.state !== "begun" && record.state !== "built") rejectTakeover("taken-over", TAKEN_OVER);
  // Read the time first: the scan may take hours, during which Kafka deletes segments that were already scanned.
  const nowMs = world.clock.wallMs();
  const { inventory } = await scanNode(world, setup, { ...options, source, isDryRun: true });
  const rejections = [
    ...(source.kind === "kafka" ? [] : [noData(setup)]),
    ...inventory.refusals,
    ...(await occupiedDirectories(world, setup, record)),
  ];
  const { without, acceptLoss } = options;
  return decidePlan([{ ...inventory, refusals: rejections }], { without, acceptLoss, nowMs, isDryRun: true }).report;
}

const TAKEN_OVER =
  'these log directories have already been taken over: start the node, or roll back with "kontiki takeover undo"';
