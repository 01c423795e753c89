/**
 * `kontiki scale --before|--after`: the steps that make a change of cluster size or version invisible to clients.
 *
 * - Before: checks the cluster's health, drains departing brokers, and removes departing voters.
 * - After: adds new nodes as voters and replicas, and unregisters departed brokers.
 *
 * Each run starts from the cluster's current state, so an interrupted run can be repeated.
 */
import { counted } from "../../platform/base/plurals.js";
import { named } from "../../platform/format/lists.js";
import { NO_CLUSTER_YET } from "../../platform/base/stable-error-message-phrases.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, Retriable, UserError } from "../../client/cluster/errors.js";
import type { Address, KafkaClient, ConnectOptions } from "../../client/cluster/kafka-client.js";
import { listBrokers, type ListedBroker, unregisterBroker } from "../cluster/brokers.js";
import { status } from "../cluster/status.js";
import type { CommandResult } from "../common/command-result.js";
import { removeScaleCordon } from "../reassign/cordon.js";
import { drainBrokers } from "../reassign/drain.js";
import { askQuorum } from "../voters/await-quorum-leader.js";
import { setVoters } from "../voters/set-voters.js";
import { checkRemovedLogDirs, type WantedLogDirs } from "./log-dir-removal-check.js";
import { isQuorumDown, lastingPresence, type PodAddresses } from "./detect-cluster.js";
import { raiseInternalFactors } from "./raise-internal-topic-replication.js";
import { isUnfinishedRestore } from "../cluster/detect-unfinished-restore.js";
import { allowsRollingRestart, type Health, type TargetNodes } from "./rolling-restart-safety-check.js";

export interface ScaleOptions extends TargetNodes {
  /** The reassignment throttle in bytes per second, or null for no limit. */
  readonly throttle: number | null;
  /** How long to wait for nodes to start and for the cluster to become healthy. Reassignments have no timeout. */
  readonly waitMs: number;
  /** Continue even if the cluster does not tolerate the change. */
  readonly force: boolean;
  /** Whether the pod revision is unchanged, so that the caller expects no pod to be replaced. */
  readonly isSameRevision?: boolean;
  /** The health endpoints of the voters after the change, if known. */
  readonly votersAt?: readonly Address[];
  readonly pods?: PodAddresses | undefined;
  /** Each broker's log directories after the change, if known. */
  readonly folders?: WantedLogDirs;
  readonly note: (text: string) => void;
}

const POLL_MS = 1_000;
/** In these releases a StatefulSet does not replace a broken pod, unless it is the last one that is still old. */
const STUCK_POD =
  "If Kubernetes does not replace failing pods, as in releases 1.35.0 to 1.35.3, delete them one at a time, highest ordinal first: kubectl delete pod NAME";
/**
 * How long a node must report that there is no cluster yet. A node that lost its disk also does so, until it reaches
 * the others.
 */
const UNFOUNDED_MS = 10_000;
/** How long to wait for a cluster that the change does not touch. */
const SAME_REVISION_MS = 10_000;
/** The minimum timeout for each step, even if earlier steps used up the deadline. */
const STEP_MS = 20_000;

/** Thrown by `connect` while the files with its credentials do not exist. */
export class CredentialsMissing extends Retriable {}

/** @param at the brokers' addresses, or one DNS name for all of them */
export async function scale(
  connectOptions: ConnectOptions,
  connect: () => Promise<KafkaClient>,
  at: readonly Address[],
  when: "before" | "after",
  options: ScaleOptions,
): Promise<CommandResult> {
  const where = at.map(({ host }) => host).join(", ");
  const presence = when === "before" ? await lastingPresence(connectOptions, at, options.pods) : "there";
  if (presence === "absent") return { text: `${where} does not exist yet: nothing to do`, data: { presence } };
  if (presence === "down") {
    options.note(STUCK_POD);
    const text = `nothing is listening at ${where}: the cluster is down; continuing, because this change may repair it`;
    return { text, data: { presence } };
  }
  const run = async <T>(deadline: Deadline, work: (cluster: ClusterClient) => Promise<T>): Promise<T> => {
    const client = await deadline.until<KafkaClient>(async () => {
      try {
        return { done: await connect() };
      } catch (error) {
        if (!(error instanceof Retriable)) throw error;
        return { waits: error instanceof CredentialsMissing ? error.message : `no broker responds at ${where}` };
      }
    });
    return withClusterClient(client, work, { known: at }).finally(() => client.close());
  };
  if (when === "before" && options.isSameRevision === true) {
    // A plain `kubectl apply` runs this command concurrently with the change, so the revision already matches even
    // though nodes are being removed.
    const found = run(new Deadline(connectOptions, { ...options, waitMs: SAME_REVISION_MS }), async (cluster) => [
      ...leavingBrokers(await cluster.anyBroker(brokersNow), options),
      ...(await cluster.anyBroker(votersNow)).filter((id) => !options.voters.includes(id)),
    ]);
    const leaving = (await nullOnError(found)) ?? []; // without a response, assume that no node is leaving
    if (leaving.length === 0) return { text: "this change affects no node: nothing to do", data: { unchanged: true } };
  }
  const deadline = new Deadline(connectOptions, options);
  return run(deadline, (cluster) => (when === "before" ? before : after)(cluster, options, deadline));
}

/** The registered brokers that are not in the target list, including manually added ones. */
function leavingBrokers(known: readonly ListedBroker[], { brokers }: TargetNodes): readonly number[] {
  return known.filter((one) => !brokers.includes(one.id) && one.state !== "unregistered").map((one) => one.id);
}

async function before(cluster: ClusterClient, options: ScaleOptions, deadline: Deadline): Promise<CommandResult> {
  const { note, throttle } = options;
  if (!options.force && (await awaitHealth(cluster, options, deadline)) === "down") {
    const text =
      "the cluster is not bootstrapped yet, or too few voters are running for a quorum; continuing, because this change may repair it";
    return { text, data: { presence: "down" } };
  }
  const brokers = await cluster.anyBroker(brokersNow);
  const leaving = leavingBrokers(brokers, options);
  await uncordonListed(cluster, brokers, options);
  if (leaving.length > 0)
    note((await cluster.anyBroker((client) => drainBrokers(client, leaving, { throttle, note, isScale: true }))).text);
  // This follows the drain, which may move a replica into a log directory that is being removed.
  if (!options.force && options.folders !== undefined) await checkRemovedLogDirs(cluster, options.folders);
  const voters = await cluster.anyBroker(votersNow);
  const left = voters.filter((id) => options.voters.includes(id));
  const removed = voters.filter((id) => !left.includes(id));
  if (left.length === 0)
    throw new UserError(
      `none of the voters ${voters.join(", ")} would remain: keep at least one, and replace the others first`,
    );
  if (removed.length > 0)
    await cluster.anyBroker((client) =>
      setVoters(client, left, { waitMs: leaving.length === 0 ? deadline.leftMs : options.waitMs, note }),
    );
  const gone = [
    ...(leaving.length === 0 ? [] : [`${counted(leaving.length, "broker")} (${leaving.join(", ")}) drained`]),
    ...(removed.length === 0 ? [] : [`${named("voter", removed)} removed`]),
  ];
  const text = `ready for the change: ${gone.join("; ") || "no node leaves"}`;
  return { text, data: { drained: leaving, votersRemoved: removed } };
}

async function after(cluster: ClusterClient, options: ScaleOptions, deadline: Deadline): Promise<CommandResult> {
  const { note, throttle, voters } = options;
  const brokers = await deadline.until(async () => {
    const found = await cluster.anyBroker(brokersNow);
    const missing = options.brokers.filter((id) => !found.some((one) => one.id === id && isMember(one)));
    return missing.length === 0
      ? { done: found }
      : { waits: `waiting for ${counted(missing.length, "broker")}: ${missing.join(", ")}` };
  });
  await cluster.anyBroker((client) => setVoters(client, voters, { waitMs: deadline.leftMs, note }));
  await uncordonListed(cluster, brokers, options);
  const unregistered: number[] = [];
  for (const id of leavingBrokers(brokers, options)) if (await unregister(cluster, id, deadline)) unregistered.push(id);
  const { widened, thin, notes } = await raiseInternalFactors(cluster, { throttle, note });
  const text = `${counted(voters.length, "voter")}, ${counted(options.brokers.length, "broker")}${unregistered.length === 0 ? "" : `; unregistered: ${unregistered.join(", ")}`}`;
  return {
    text: [text, ...notes.map((one) => `note: ${one}`)].join("\n"),
    data: { voters, brokers: options.brokers, forgotten: unregistered, widened, thin },
  };
}

/** Whether the broker is up or only temporarily down. A drained broker that is down has not rejoined yet. */
function isMember({ state, cordoned }: ListedBroker): boolean {
  return state === "up" || (state === "down" && !cordoned);
}

/** Uncordons the brokers in the target list that an earlier scale-down has drained. An operator's cordon stays. */
async function uncordonListed(
  cluster: ClusterClient,
  brokers: readonly ListedBroker[],
  { brokers: wanted, note }: ScaleOptions,
): Promise<void> {
  const cordoned = brokers.filter((one) => one.cordoned && wanted.includes(one.id)).map((one) => one.id);
  if (cordoned.length === 0) return;
  const own = await removeScaleCordon(cluster, cordoned);
  if (own.length > 0) note(`removed the cordon that an earlier scale-down set on ${named("broker", own)}`);
  const kept = cordoned.filter((id) => !own.includes(id));
  if (kept.length > 0)
    note(
      `kept the cordon of ${named("broker", kept)}: to uncordon, run "kontiki brokers drain ${kept.join(",")} --cancel"`,
    );
}

/** @returns false if the broker stays registered, because it is running or has replicas */
async function unregister(cluster: ClusterClient, id: number, deadline: Deadline): Promise<boolean> {
  const { note } = deadline.options;
  const now = async () => (await cluster.anyBroker(brokersNow)).find((one) => one.id === id);
  const replicas = (await now())?.replicas ?? 0;
  if (replicas > 0) {
    note(
      `broker ${id} is not listed but still has ${counted(replicas, "replica")}: start it again, or move them with "kontiki brokers drain ${id}"`,
    );
    return false;
  }
  const stopped = deadline.until(async () =>
    (await now())?.state === "down" ? { done: true } : { waits: `waiting for broker ${id} to stop` },
  );
  if ((await nullOnError(stopped, DeadlineExceeded)) === null) {
    note(`broker ${id} is not listed and has no replicas, but is still running`);
    return false;
  }
  await cluster.anyBroker((client) => unregisterBroker(client, id));
  return true;
}

async function brokersNow(client: KafkaClient): Promise<readonly ListedBroker[]> {
  return (await listBrokers(client)).data as readonly ListedBroker[];
}

async function votersNow(client: KafkaClient): Promise<readonly number[]> {
  const response = await askQuorum(client);
  if (response.kind === "undescribed") throw new UserError(response.why);
  if (response.kind === "leaderless") throw new Retriable(response.why);
  return response.quorum.voters.map(({ id }) => id);
}

/** Waits for a healthy cluster, because a node is briefly down whenever a pod is replaced. */
async function awaitHealth(cluster: ClusterClient, options: ScaleOptions, deadline: Deadline): Promise<"up" | "down"> {
  let problems: readonly string[] = [];
  let unfoundedMs: number | null = null;
  const found = deadline.until<"up" | "down">(async () => {
    const health = (await cluster.anyBroker(status)).data as Health;
    // A restore may be waiting for the added capacity.
    problems = health.problems.filter((one) => !isUnfinishedRestore(one));
    if (allowsRollingRestart({ ...health, problems }, options)) {
      if (problems.length > 0)
        options.note(
          `${problems.join("; ")}: this change may repair it, and no other node is restarted until the unhealthy node is ready\n${STUCK_POD}`,
        );
      return { done: "up" };
    }
    const nowMs = deadline.connectOptions.clock.nowMs();
    unfoundedMs = problems.some((one) => one.includes(NO_CLUSTER_YET)) ? (unfoundedMs ?? nowMs) : null;
    const isUnfounded = unfoundedMs !== null && nowMs - unfoundedMs >= UNFOUNDED_MS;
    if (
      isUnfounded ||
      (health.quorum === null && (await isQuorumDown(deadline.connectOptions, options.votersAt ?? [], options.pods)))
    ) {
      options.note(STUCK_POD);
      return { done: "down" };
    }
    return { waits: `waiting for the cluster to be healthy: ${problems.join("; ")}` };
  });
  const state = await nullOnError(found, DeadlineExceeded);
  if (state !== null) return state;
  throw new UserError(
    `the cluster is not healthy enough for this change: ${problems.join("; ")}\n  nothing was changed; repair it first ("kontiki status" shows more), or continue anyway with --force (with Helm --no-hooks, but never when nodes are removed)`,
  );
}

class DeadlineExceeded extends UserError {}

type Attempt<T> = { readonly done: T } | { readonly waits: string };

/** One deadline for all steps of a command. */
class Deadline {
  readonly #untilMs: number;

  constructor(
    readonly connectOptions: ConnectOptions,
    readonly options: Pick<ScaleOptions, "waitMs" | "note">,
  ) {
    this.#untilMs = connectOptions.clock.nowMs() + options.waitMs;
  }

  get leftMs(): number {
    return Math.max(Math.min(STEP_MS, this.options.waitMs), this.#untilMs - this.connectOptions.clock.nowMs());
  }

  /** Polls until `find` succeeds, and prints the reason for waiting whenever it changes. */
  async until<T>(find: () => Promise<Attempt<T>>): Promise<T> {
    const { clock } = this.connectOptions;
    const startedMs = clock.nowMs();
    const untilMs = startedMs + this.leftMs;
    for (let shown = ""; ;) {
      const found = await find();
      if ("done" in found) return found.done;
      const what = found.waits.replace(/\d+ seconds?/g, ""); // ignore changes in the duration
      if (what !== shown) this.options.note(found.waits);
      shown = what;
      if (clock.nowMs() >= untilMs)
        throw new DeadlineExceeded(
          `${found.waits} for ${Math.round((clock.nowMs() - startedMs) / 1_000)} s now; run the command again to continue`,
        );
      await clock.sleep(POLL_MS);
    }
  }
}
