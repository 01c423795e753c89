/**
 * Takes over the folders of a stopped Kafka. It runs on every node at the same time; types.ts has the picture.
 *
 *     steps/survey-node.ts   what one node has          steps/gathering.ts   the founder's side
 *     steps/local-node.ts    what one node stores       steps/member.ts      each node's side
 *     steps/found-quorum.ts  the commit point           steps/late-node.ts   a node that finds the cluster running
 */
import { assert } from "../../platform/base/assert.js";
import { within } from "../../platform/world/within.js";
import type { World } from "../../platform/world/world.js";
import { decidePlan } from "./plan/decide-plan.js";
import { readRecord } from "./record.js";
import { founderOf } from "./steps/agreement.js";
import { Gathering } from "./steps/gathering.js";
import { joinRunning } from "./steps/late-node.js";
import { homeOf, LocalNode, occupiedFolders } from "./steps/local-node.js";
import { followFounder } from "./steps/member.js";
import type { TakeoverOptions, TakeoverOutcome } from "./steps/options.js";
import { noData, refuse } from "./steps/refusals.js";
import { Lookout } from "./steps/running-cluster.js";
import { lookAtSource, surveyNode } from "./steps/survey-node.js";
import { removePlan } from "./stored.js";
import type { TakeoverReport, TakeoverSetup } from "./types.js";

export type { TakeoverOutcome };

/** A voter that does not answer holds the survey up for no longer. The look goes on beside it. */
const FIRST_LOOK_MS = 1_000;

/**
 * Waits for the other nodes without a limit. When it returns, this node may start. After a crash or a fault of the
 * disk, the same call continues.
 *
 * @throws TakeoverRefused, DiskFault
 */
export async function takeOver(world: World, setup: TakeoverSetup, options: TakeoverOptions): Promise<TakeoverOutcome> {
  const { disk } = world;
  const record = await readRecord(disk, setup);
  if (record?.state === "undoing")
    refuse("undoing", 'a rollback to Kafka was started but has not completed: run "kontiki takeover undo" again first');
  if (record !== null && record.state !== "begun" && record.state !== "built") {
    await removePlan(disk, homeOf(setup));
    return { did: "already", report: null, notes: [] };
  }
  const source = await lookAtSource(disk, setup);
  const isOurs =
    source.kind === "empty" ? (await occupiedFolders(world, setup, record)).length > 0 : source.kind === "ours";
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
  const lookout = new Lookout(world, others);
  await within(world.clock, FIRST_LOOK_MS, lookout.look(), null);
  if (lookout.found === null) {
    const founder = founderOf(setup.voters, options.without);
    if (founder === null)
      refuse("no-quorum", "--without excludes every voter: a majority of the voters must participate");
    if (founder.id === setup.nodeId) await new Gathering(node, lookout).run();
    else await followFounder(node, founder, lookout);
  }
  if (node.isDone) return "taken-over";
  assert(lookout.found !== null, "a node that is not done has found the cluster running");
  return joinRunning(node, lookout.found, others);
}

/** What a takeover would do with this node's logs and its copy of the metadata. It writes nothing, and dials no node. */
export async function dryRun(world: World, setup: TakeoverSetup, options: TakeoverOptions): Promise<TakeoverReport> {
  const source = await lookAtSource(world.disk, setup);
  const record = await readRecord(world.disk, setup);
  if (record !== null && record.state !== "begun" && record.state !== "built") refuse("taken-over", TAKEN_OVER);
  // Reading may take hours, during which Kafka deletes segments that the survey has already seen.
  const nowMs = world.clock.wallMs();
  const { survey } = await surveyNode(world, setup, { ...options, source, isDryRun: true });
  const refusals = [
    ...(source.kind === "kafka" ? [] : [noData(setup)]),
    ...survey.refusals,
    ...(await occupiedFolders(world, setup, record)),
  ];
  const { without, acceptLoss } = options;
  return decidePlan([{ ...survey, refusals }], { without, acceptLoss, nowMs, isDryRun: true }).report;
}

const TAKEN_OVER =
  'these log directories have already been taken over: start the node, or roll back with "kontiki takeover undo"';
