/**
 * Validates a plan against the cluster and executes it. Kafka has no metadata transactions, so every foreseeable error
 * is detected before the first change.
 */
import { counted } from "../../platform/base/plurals.js";
import { hasFailed, type Result, resultOf } from "../../client/admin/results.js";
import { describeTopics } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import {
  type API_PERMISSIONS,
  grantAdvice,
  rejectionOf,
  permissionOn,
  permissionFor,
} from "../../client/cluster/error-responses.js";
import type { ClusterFile, ClusterState, Problem } from "../cluster-file/cluster-file.js";
import { type Change, sameButForCase } from "../cluster-file/plan-cluster-changes.js";
import { clusterState, possibleMoves } from "../reassign/cluster-state.js";
import { MAX_DISK_USAGE, planMoreReplicas } from "../reassign/placement.js";
import { reassign, type ReassignOptions } from "../reassign/reassign.js";
import { batchesOf } from "./order-and-batch-changes.js";
import { deletionProblems, throttleProblems, withNewDefaults } from "./preflight-checks.js";
import { rejectedSettings } from "./rejected-settings.js";
import { send, type SendOptions, VALIDATED } from "./send-admin-requests.js";
import { subjectOf } from "./format-planned-changes.js";

const RETRY_TIMEOUT_MS = 60_000;
const RETRY_MS = 500;
const METADATA_MS = 10_000;

/** "unknown": the request was sent, but no response arrived. */
export type Status = "planned" | "done" | "moving" | "failed" | "unknown" | "skipped";

const APIS: { readonly [kind in Change["kind"]]?: keyof typeof API_PERMISSIONS } = {
  "create-topic": "CreateTopics",
  "configure-topic": "IncrementalAlterConfigs",
  "add-partitions": "CreatePartitions",
  "delete-topic": "DeleteTopics",
  "set-quota": "AlterClientQuotas",
  "remove-quota": "AlterClientQuotas",
};
const NEED_ALTER: readonly Change["kind"][] = [
  "add-acl",
  "remove-acl",
  "create-user",
  "set-password",
  "delete-user",
  "add-replicas",
];

interface Circumstances {
  /** `up` is the number of live brokers. `planned` is the broker count after a pending upgrade, if any. */
  readonly up: number;
  readonly planned: number | null;
  /** Required if the plan changes cluster-wide defaults. */
  readonly topics?: ClusterState["topics"];
  readonly isThrottled?: boolean;
  /** If given, each setting that the cluster does not recognize is reported with its own line number. */
  readonly file?: ClusterFile;
}

/** @returns the reasons why the cluster would reject the changes */
export async function validate(
  cluster: ClusterClient,
  changes: readonly Change[],
  { up, planned, topics, isThrottled = false, file }: Circumstances,
): Promise<readonly Problem[]> {
  const problems: Problem[] = [];
  const reject = (change: Change, why: string) =>
    problems.push({ line: change.line, message: `${subjectOf(change)}: ${why}` });
  const fitting = changes.flatMap((change) => {
    const replicas =
      change.kind === "add-replicas" ? change.to : change.kind === "create-topic" ? change.replicas : null;
    if (replicas === null || (replicas <= up && planned === null)) return [change];
    if (planned !== null && replicas <= planned)
      return change.kind === "create-topic" ? [{ ...change, replicas: Math.min(replicas, up) }] : [];
    const there =
      planned === null ? `only ${up} ${up === 1 ? "is" : "are"} up` : `the cluster will have only ${planned}`;
    reject(change, `a replication factor of ${replicas} requires ${counted(replicas, "broker")}, but ${there}`);
    return [];
  });
  const hasOwn = (topic: string, setting: string) => topics?.get(topic)?.config.get(setting)?.isOwn === true;
  const check = (batch: readonly Change[]) =>
    sendWithRetries(cluster, batch, { validateOnly: true, passwords: new Map() });
  const all = withNewDefaults(fitting, hasOwn).filter(({ kind }) => VALIDATED.includes(kind));
  const { unknown, rest: validated } = file ? await rejectedSettings(file, all, check) : { unknown: [], rest: all };
  const rejected = new Map<string, Problem>();
  for (const batch of [...sameButForCase(validated), ...batchesOf(validated, null)]) {
    for (const [change, result] of await check(batch))
      if (hasFailed(result)) rejected.set(`${change.kind} ${change.name}`, problemOf(cluster, change, result));
  }
  for (const problem of rejected.values()) problems.push(problem);
  const altering = fitting.find(({ kind }) => NEED_ALTER.includes(kind));
  if (altering !== undefined && !(await cluster.first.may("alter")))
    reject(
      altering,
      `this user is not authorized to change users, ACLs or replica assignments${grantAdvice(permissionOn(cluster, "cluster", "alter"))}`,
    );
  else for (const [change, why] of (await movesFor(cluster, fitting)).stuck) reject(change, why);
  const ofThrottle = isThrottled ? await throttleProblems(cluster.first, fitting) : [];
  return [...unknown, ...problems, ...ofThrottle, ...(await deletionProblems(cluster.first, fitting))];
}

/** Stops after the first request with an error. */
export async function executePlan(
  cluster: ClusterClient,
  changes: readonly Change[],
  how: ReassignOptions & Pick<SendOptions, "passwords" | "hashes" | "topicIds">,
): Promise<{ readonly statuses: ReadonlyMap<Change, Status>; readonly problems: readonly Problem[] }> {
  const statuses = new Map<Change, Status>(changes.map((change) => [change, "skipped"]));
  const problems: Problem[] = [];
  const { login } = cluster.first.broker.options;
  for (const batch of batchesOf(changes, login !== undefined && "user" in login ? login.user : null)) {
    for (const change of batch) statuses.set(change, "unknown");
    try {
      if (batch[0]?.kind === "add-replicas") {
        await waitForPartitions(cluster, changes);
        const { moves, stuck } = await movesFor(cluster, batch);
        await reassign(cluster, moves, how);
        for (const change of batch)
          statuses.set(change, stuck.has(change) ? "failed" : how.wait === false ? "moving" : "done");
        for (const [change, why] of stuck)
          problems.push({ line: change.line, message: `${subjectOf(change)}: ${why}` });
      } else
        for (const [change, result] of await sendWithRetries(cluster, batch, { ...how, validateOnly: false })) {
          const { error } = result;
          if (error !== "REQUEST_TIMED_OUT") statuses.set(change, error === "NONE" ? "done" : "failed");
          if (error !== "NONE") problems.push(problemOf(cluster, change, result));
        }
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      problems.push({ line: batch[0]?.line ?? null, message: error.message });
    }
    if (problems.length > 0) break;
  }
  return { statuses, problems };
}

/**
 * Sends a batch, and retries the changes that were definitely not applied. In ZooKeeper mode, Apache Kafka accepts
 * topic changes only on the controller.
 */
async function sendWithRetries(cluster: ClusterClient, batch: readonly Change[], how: SendOptions) {
  const { clock } = cluster;
  const latest = new Map<Change, Result>();
  const passing = ["NOT_CONTROLLER", "THROTTLING_QUOTA_EXCEEDED", ...(how.validateOnly ? ["REQUEST_TIMED_OUT"] : [])];
  let atController = false;
  for (let left = batch, untilMs = clock.nowMs() + RETRY_TIMEOUT_MS; ; await clock.sleep(RETRY_MS)) {
    const results = await send(
      atController || cluster.first.ended ? await cluster.controller() : cluster.first,
      left,
      how,
    );
    for (const [i, change] of left.entries()) latest.set(change, results[i] ?? resultOf(undefined));
    const errors = results.map(({ error }) => error);
    atController ||= errors.includes("NOT_CONTROLLER");
    left = left.filter((_, i) => passing.includes(errors[i] ?? ""));
    if (left.length === 0 || clock.nowMs() >= untilMs) return latest;
  }
}

function problemOf(cluster: ClusterClient, change: Change, result: Result): Problem {
  const api = APIS[change.kind];
  const right = NEED_ALTER.includes(change.kind)
    ? permissionOn(cluster, "cluster", "alter")
    : api === undefined
      ? permissionOn(cluster, { group: change.name }, "alter-configs")
      : permissionFor(cluster, api, change.name);
  return { line: change.line, message: rejectionOf(subjectOf(change), result, right).message };
}

/**
 * Waits until newly added partitions appear in a broker's metadata. They start with the old replication factor, so the
 * reassignment must include them.
 */
async function waitForPartitions(cluster: ClusterClient, changes: readonly Change[]): Promise<void> {
  const counts = new Map(
    changes.flatMap((change) => (change.kind === "add-partitions" ? [[change.name, change.to] as const] : [])),
  );
  if (counts.size === 0) return;
  await cluster.anyBroker(async (client) => {
    for (const { name, partitions } of await describeTopics(client, [...counts.keys()]))
      if (partitions.length < (counts.get(name) ?? 0))
        throw new Retriable(`the new partitions of ${name} are not in the metadata yet`);
  }, METADATA_MS);
}

/**
 * Plans the reassignments that increase replication factors. `stuck` maps each change that cannot be completed to the
 * reason.
 */
async function movesFor(cluster: ClusterClient, changes: readonly Change[]) {
  const wanted = changes.filter((change) => change.kind === "add-replicas");
  const stuck = new Map<Change, string>();
  if (wanted.length === 0) return { moves: [], stuck };
  const seen = await clusterState(cluster);
  const factors = new Map(wanted.map(({ name, to }) => [name, to]));
  const candidates = seen.brokers.filter(({ isUp, isCordoned }) => isUp && !isCordoned);
  const planned = planMoreReplicas(seen.partitions, candidates, ({ topic }) => factors.get(topic) ?? 0, seen.brokers);
  const moves = possibleMoves(planned, seen);
  for (const change of wanted) {
    const short = seen.partitions.filter(
      ({ topic, replicas }) => topic === change.name && replicas.length < change.to,
    ).length;
    const isComplete = (some: typeof moves) =>
      some.filter(({ topic, replicas }) => topic === change.name && replicas.length === change.to).length === short;
    if (!isComplete(planned))
      stuck.set(
        change,
        `too few brokers can host another replica: the others are cordoned, or their disks are more than ${MAX_DISK_USAGE * 100} % full`,
      );
    else if (!isComplete(moves)) stuck.set(change, "a partition has no leader or is being reassigned: try again later");
  }
  return { moves, stuck };
}
