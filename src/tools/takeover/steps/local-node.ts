/**
 * The steps in which a takeover writes to one node's disk. After a crash, they can be repeated from the start.
 *
 * - begin: creates and locks Kontiki's directories, writes takeover.json, fences out Kafka, stores the plan, and
 *   deletes any earlier build.
 * - build: writes the logs, and the quorum directory of a voter other than the coordinator.
 * - finish: records in takeover.json that the node may start.
 *
 * Nothing is written before `begin`, which runs only once there is a plan or a running cluster to join.
 */
import { listOf } from "../../../controller/metadata/parse-setting-value.js";
import { readIdentity } from "../../../controller/raft/store/meta-properties.js";
import { ourDirectoryIn, TAKEOVER_FILE, type TakenOver } from "../../../node/kafka-migration-marker-file.js";
import { assert } from "../../../platform/base/assert.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { makeDirectoryDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { DiskLock } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { buildDirectory } from "../logs/build-directory.js";
import { allDirectories, newRecord, writeRecord } from "../state-file.js";
import { filesStamp, stillRunning } from "../detect-running-kafka.js";
import { PLAN_FILE, readPlan, removePlan, writeEnds, writePlan, type StoredPlan } from "../plan-files.js";
import type { NodeBuilt, Rejection, TakeoverSetup } from "../types.js";
import { directoryIdOf, type Agreement } from "./agreed-plan.js";
import { joinQuorum } from "./bootstrap-quorum.js";
import type { TakeoverOptions } from "./options.js";
import { rejectTakeover, rejectIfAny } from "./shared-takeover-errors.js";
import { scanNode, type LocalScan, type Source } from "./scan-node.js";

/** Warns anyone who starts Kafka by mistake and sees its error about the unexpected `kontiki` directory. */
const WARNING_FILE = "DO-NOT-DELETE.txt";
const WARNING = `This directory contains the data of a Kontiki node, which has taken over from Apache Kafka. It may be the only copy.
This directory intentionally prevents Kafka from starting. To roll back to Kafka, run "kontiki takeover undo".
`;

export class LocalNode {
  stored: StoredPlan | null = null;
  readonly notes: string[] = [];
  readonly #locks = new Map<string, DiskLock>();
  #scan: Promise<LocalScan> | null = null;
  #waiting = "";

  /** @param record the record of an unfinished takeover, or null if none has started */
  constructor(
    readonly world: World,
    readonly setup: TakeoverSetup,
    readonly options: TakeoverOptions,
    readonly source: Source,
    private record: TakenOver | null,
  ) {}

  get quorumDirectory(): string {
    return `${this.setup.metadata.into}/quorum`;
  }

  /** The plan from which this node has built its directories, if any. */
  get builtBy(): Agreement | null {
    return this.stored?.built == null ? null : this.stored.agreement;
  }

  get isDone(): boolean {
    return this.record?.state === "done";
  }

  /** Loads the state of an interrupted run. */
  async resume(): Promise<void> {
    if (this.record === null) return;
    await this.#lock();
    // A file that was renamed just before a crash is visible now, but may not be durable.
    for (const directory of this.#locks.keys()) await this.world.disk.syncDirectory(directory);
    this.stored = await readPlan(this.world.disk, homeOf(this.setup));
  }

  /** Scans the node on first use, and caches the result. @throws TakeoverRejected for problems on this node */
  async scan(): Promise<LocalScan> {
    const { world, setup, options, source } = this;
    const local = await (this.#scan ??= scanNode(world, setup, { ...options, source }));
    rejectIfAny([...local.inventory.refusals, ...(await occupiedDirectories(world, setup, this.record))]);
    return local;
  }

  async store(agreement: Agreement): Promise<void> {
    if (this.builtBy?.id === agreement.id) return;
    const { stamp } = await this.scan();
    await this.checkUnchanged(stamp);
    await this.begin(agreement.plan.clusterId, { kind: "stored-plan", agreement, stamp, built: null });
  }

  async build(): Promise<NodeBuilt> {
    const { world, setup, stored } = this;
    assert(stored !== null && this.record !== null, "a plan is stored before anything is built by it");
    if (stored.built !== null) return stored.built;
    const { nodeId, roles } = setup;
    const { agreement } = stored;
    const directories = await this.#buildLogs(agreement);
    if (roles.controller && nodeId !== agreement.founder)
      await joinQuorum(world, this.quorumDirectory, agreement, nodeId);
    const quorumDirectory = roles.controller ? directoryIdOf(agreement.id, nodeId, "quorum") : null;
    const built = { nodeId, directories, quorumDirectory };
    await writeRecord(world.disk, { ...this.record, state: "built" });
    await this.#keep({ ...stored, built });
    return built;
  }

  /** The final check, before the cluster is bootstrapped, that Kafka is stopped and its files are unchanged. */
  async confirm(): Promise<void> {
    const { world, setup, source } = this;
    if (source.kind === "kafka") rejectIfAny((await stillRunning(world, withoutControllerListeners(setup))).refusals);
    await this.checkUnchanged((await this.scan()).stamp);
  }

  async checkUnchanged(stamp: string): Promise<void> {
    if ((await filesStamp(this.world.disk, this.setup)) === stamp) return;
    const message =
      "Kafka's files have changed since they were read: prevent Kafka from restarting, and run the takeover again on every node";
    rejectTakeover("kafka-ran", message);
  }

  /** Call once the cluster has been bootstrapped with the plan that this node built from. */
  async complete(): Promise<void> {
    await this.checkFoundedFiles();
    await this.finish("done");
  }

  async checkFoundedFiles(): Promise<void> {
    assert(this.stored?.built != null, "the cluster is founded only when this node has built");
    if ((await filesStamp(this.world.disk, this.setup)) === this.stored.stamp) return;
    const message =
      'Kafka\'s files have changed since the new cluster was bootstrapped from them, so the new cluster may lack records: stop all nodes, run "kontiki takeover undo" on each, and repeat the takeover';
    rejectTakeover("kafka-ran", message);
  }

  /**
   * Locks and empties Kontiki's directories, and blocks Kafka from starting.
   * @param stored null if the node joins without a plan
   */
  async begin(clusterId: string, stored: StoredPlan | null): Promise<void> {
    const { world, setup } = this;
    const { disk } = world;
    rejectIfAny(await occupiedDirectories(world, setup, this.record));
    await this.#lock();
    const isAlone = stored?.agreement.nodes.length === 1;
    const settledLosses = stored?.agreement.plan.settledLosses;
    this.record = {
      ...(await newRecord(world, setup, clusterId)),
      ...(settledLosses && { settledLosses }),
      ...(isAlone && { isAlone }),
    };
    await writeRecord(disk, this.record);
    for (const { from } of this.source.kind === "kafka" ? allDirectories(setup) : [])
      await makeDirectoryDurably(disk, ourDirectoryIn(from));
    await this.#keep(stored); // before emptying the directories, so that no earlier plan counts as built

    this.notes.length = 0;
    for (const { into } of allDirectories(setup)) {
      for (const { name, kind } of await disk.list(into, (name) => !isOwnFile(name)))
        await (kind === "directory" ? disk.removeTree(`${into}/${name}`) : disk.unlink(`${into}/${name}`));
      await disk.syncDirectory(into);
    }
  }

  /** @returns the ids of the new log directories */
  async #buildLogs({ id, plan }: Agreement): Promise<readonly Uuid[]> {
    const { world, setup, options } = this;
    const { nodeId } = setup;
    const { onProgress = () => undefined } = options;
    const { folders: scannedDirectories } = await this.scan();
    const directories = [];
    for (const [index, { found, into }] of scannedDirectories.entries()) {
      const directoryId = directoryIdOf(id, nodeId, index);
      const { notes } = await buildDirectory(world, found, { into, nodeId, directoryId, plan, onProgress });
      directories.push(directoryId);
      this.notes.push(...notes);
    }
    const topics = new Map(plan.topics.map((topic) => [topic.name, topic]));
    const logs = scannedDirectories.flatMap(({ found }) => found.inventory.logs);
    const ends = logs.flatMap(({ topic, topicId, partition, start, end, bytes }) => {
      const planned = topics.get(topic);
      const isTaken = planned?.partitions[partition]?.replicas.includes(nodeId) === true;
      if (!isTaken || (topicId !== null && topicId !== planned.id)) return [];
      const isInSync = planned.partitions[partition]?.isr.includes(nodeId) === true;
      const markers = planned.partitions[partition]?.markers?.length ?? 0;
      return [{ topic, topicId: planned.id, partition, start, end, bytes, isInSync, markers }];
    });
    await writeEnds(world.disk, homeOf(setup), ends);
    return directories;
  }

  async finish(state: "done" | "finished"): Promise<void> {
    assert(this.record !== null, "a takeover has begun");
    for (const { into } of allDirectories(this.setup))
      await writeFileAtomically(this.world.disk, `${into}/${WARNING_FILE}`, Buffer.from(WARNING));
    this.record = { ...this.record, state };
    await writeRecord(this.world.disk, this.record);
    await removePlan(this.world.disk, homeOf(this.setup));
  }

  sayWaiting(text: string): void {
    if (text !== this.#waiting) this.options.onWaiting?.((this.#waiting = text));
  }

  async release(): Promise<void> {
    for (const lock of this.#locks.values()) await lock.release();
    this.#locks.clear();
  }

  async #keep(stored: StoredPlan | null): Promise<void> {
    const { disk } = this.world;
    await (stored === null ? removePlan(disk, homeOf(this.setup)) : writePlan(disk, homeOf(this.setup), stored));
    this.stored = stored;
  }

  /** Acquires the same locks as a running broker. */
  async #lock(): Promise<void> {
    const { disk } = this.world;
    for (const { into } of allDirectories(this.setup).filter(({ into }) => !this.#locks.has(into))) {
      await makeDirectoryDurably(disk, into);
      const lock = await disk.lock(`${into}/.lock`);
      if (lock === null)
        rejectTakeover(
          "in-use",
          `${into} is in use by another takeover, or by a node: wait for that process to exit, or stop it`,
        );
      this.#locks.set(into, lock);
    }
  }
}

/** The directory in which the plan is stored. */
export function homeOf(setup: TakeoverSetup): string {
  return (setup.folders[0] ?? setup.metadata).into;
}

function isOwnFile(name: string): boolean {
  return [".lock", TAKEOVER_FILE, PLAN_FILE, "lost+found"].some((own) => name === own || name.startsWith(`${own}.`));
}

/** The build empties Kontiki's directories, so they must contain only files that a takeover wrote. */
export async function occupiedDirectories(
  world: World,
  setup: TakeoverSetup,
  record: TakenOver | null,
): Promise<readonly Rejection[]> {
  const rejections = [];
  for (const { into } of allDirectories(setup)) {
    const names = (await world.disk.list(into, (name) => !isOwnFile(name))).map(({ name }) => name);
    const isBegun = record !== null && (await world.disk.exists(`${into}/${TAKEOVER_FILE}`));
    const hasRun = names.includes("boot-id") || ((await readIdentity(world, `${into}/quorum`))?.starts ?? 0) > 0;
    if (names.length === 0 || (isBegun && !hasRun)) continue;
    const message = `${into} is not empty, and may contain the data of a node that ran there: move the directory elsewhere if it is not needed`;
    rejections.push({ code: "folder-not-empty", message });
  }
  return rejections;
}

/** Excludes controller listeners and any listener on the voter's port, where the takeover may now be listening. */
export function withoutControllerListeners(setup: TakeoverSetup): TakeoverSetup {
  const { listeners, "controller.listener.names": names = "" } = setup.kafkaSettings;
  if (listeners === undefined) return setup;
  const controllers = listOf(names.toUpperCase());
  const port = setup.voters.find(({ id }) => id === setup.nodeId)?.port;
  const others = listOf(listeners).filter(
    (entry) => !controllers.includes(entry.toUpperCase().split(":")[0] ?? "") && !entry.endsWith(`:${port}`),
  );
  return { ...setup, kafkaSettings: { ...setup.kafkaSettings, listeners: others.join(",") } };
}
