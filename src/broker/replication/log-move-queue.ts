/**
 * Moves replicas between this broker's log directories, one at a time and in request order (KIP-113). The copying is
 * implemented in log/move.
 */
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { lacksAwaitedDirectory } from "../../controller/metadata/replica-disk-condition.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { DiskFault } from "../../platform/world/disk.js";
import type { World } from "../../platform/world/world.js";
import { partitionDirName } from "../log/files/file-names.js";
import { finishMoves } from "../log/move/recover-interrupted-moves.js";
import { LogMove } from "../log/move/log-move.js";
import { MoveEnded, MoveDirectory } from "../log/move/offline-directory-guard.js";
import type { LogDirectory } from "../log/directory/log-directory.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { IoRate } from "./compaction/io-rate.js";
import type { LocalReplicas } from "./local-replicas.js";
import type { LogDirectories } from "./log-directories.js";
import { keyOf, type Replica } from "./replica.js";

const RATE = "replica.alter.log.dirs.io.max.bytes.per.second";
/** The limit on directory preferences stored for replicas that do not exist yet. The oldest is evicted first. */
const PREFERRED_MAX = 100_000;
/** The maximum length of a partition directory name: a topic name plus a partition number. */
const NAME_MAX = 260;
/** The maximum duration of one throttling sleep, because a cancelled move stops only after the current sleep. */
const SLEEP_MAX_MS = 100;

export interface LogMovesParts {
  readonly directories: LogDirectories;
  readonly replicas: Pick<LocalReplicas, "get" | "taskQueues" | "onLeftBehind">;
  readonly nodeId: NodeId;
  readonly settings: SettingsReader<"number">;
  readonly image: () => MetadataImage;
  /** Whether the replica's disk has failed. */
  readonly isOffline: (topicId: Uuid, partition: number) => boolean;
  /** Called when the replica has switched to its new directory. */
  readonly onMoved: (replica: Replica) => void;
}

export interface MoveRequest {
  readonly topic: string;
  readonly partition: number;
  /** The target, a path in `log.dirs`. Specifying the replica's current directory cancels its move. */
  readonly path: string;
  /** The rate limit in bytes per second. The broker's limit applies if it is lower. */
  readonly rate?: number;
}

export interface MoveOutcome {
  readonly error: ErrorName;
  readonly message: string | null;
}

/** The copy in the target directory that will replace a replica. */
export interface FutureReplica {
  readonly path: string;
  readonly topic: string;
  readonly partition: number;
  readonly bytes: number;
  /** The approximate number of offsets that remain to be copied. */
  readonly lag: number;
}

interface Move {
  readonly replica: Replica;
  readonly work: LogMove;
  rate: number;
  isCancelled: boolean;
  /** Resolves when the future replica's directory has been created, or its creation has failed. */
  begun: Promise<MoveOutcome>;
  /** Resolves when the move has ended. Null while the move is queued. */
  ended: Promise<void> | null;
}

const DONE: MoveOutcome = { error: "NONE", message: null };

export class LogMoveQueue {
  /** The moves by replica key, in execution order. */
  readonly #moves = new Map<string, Move>();
  readonly #failures = new WeakMap<Replica, string>();
  readonly #sides = new WeakMap<LogDirectory, MoveDirectory>();
  #running: Move | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: LogMovesParts,
  ) {
    parts.directories.onFailure(({ directory }) => directory !== null && this.#side(directory).onOffline());
  }

  /** Recovers interrupted moves, which restart once their replicas are open. Call before any log is opened. */
  async start(): Promise<void> {
    const { directories } = this.parts;
    const sides = directories.online.map((directory) => this.#side(directory));
    const isComplete = directories.isComplete && directories.removed.length === 0;
    try {
      for (const { topic, partition, target } of await finishMoves(sides, isComplete, directories.undecided))
        directories.preferred.set(partitionDirName(topic, partition), target.path);
    } catch (error) {
      if (sides.every(({ isOnline }) => isOnline)) throw error;
      await this.start();
    }
  }

  /** Starts a move if a directory was requested after the log had been placed. */
  onOpened(replica: Replica): void {
    const { topic, partition, log } = replica;
    const path = this.parts.directories.preferred.get(log.key);
    if (path !== undefined) this.world.own(this.move({ topic, partition, path }), "moving a replica between disks");
  }

  /** Resolves once the move is queued. The move survives a restart. The error codes match Kafka's. */
  async move(request: MoveRequest): Promise<MoveOutcome> {
    const { topic, partition, rate = Infinity } = request;
    const { directories, replicas, image, isOffline } = this.parts;
    const path = directories.pathOf(request.path);
    if (path === null)
      return errorOutcome(
        "LOG_DIR_NOT_FOUND",
        `${request.path} is not in log.dirs: ${directories.options.paths.join(", ")}`,
      );
    const target = directories.byPath(path);
    if (target === null || this.#closed) return errorOutcome("KAFKA_STORAGE_ERROR", `${path} is offline`);

    const known = image().topic(topic);
    const exists = known !== null && partition >= 0 && known.partition(partition) !== null;
    if (exists && isOffline(known.id, partition))
      return errorOutcome("KAFKA_STORAGE_ERROR", "the replica's disk has failed");
    const replica = exists ? replicas.get(keyOf(known.id, partition)) : undefined;
    const source = replica === undefined ? null : directories.of(replica.log);
    const p = source === null || source === target ? null : (known?.partition(partition) ?? null);
    // Moved into a directory that the controller is waiting for, an outdated log would count as the last complete
    // replica.
    if (p !== null && lacksAwaitedDirectory(image(), p, this.parts.nodeId, source?.directoryId))
      return errorOutcome("KAFKA_STORAGE_ERROR", 'the log may be outdated: see "kontiki explain partition"');
    if (source !== target && directories.isCordoned(path))
      return errorOutcome("INVALID_REPLICA_ASSIGNMENT", `${path} is in cordoned.log.dirs`);
    directories.preferred.delete(partitionDirName(topic, partition));
    if (replica === undefined || source === null) {
      this.#prefer(partitionDirName(topic, partition), path);
      const error = exists ? "REPLICA_NOT_AVAILABLE" : "UNKNOWN_TOPIC_OR_PARTITION";
      return errorOutcome(
        error,
        `this broker does not host the replica: if it is assigned later, it will be created in ${path}`,
      );
    }

    const before = this.#moves.get(replica.key);
    if (before === undefined) return source === target ? DONE : this.#add(replica, source, target, rate);
    if (before.replica === replica && before.work.target.directory === target && !before.isCancelled) {
      before.rate = rate;
      return before.begun;
    }
    before.isCancelled = true;
    before.work.interrupt();
    await this.#run(before);
    return this.move(request); // the previous move may have completed despite the cancellation
  }

  *futures(): Iterable<FutureReplica> {
    for (const { replica, work, isCancelled } of this.#moves.values()) {
      if (isCancelled || work.isSwitched || !this.#isHeld(replica)) continue;
      yield { path: work.target.directory.path, topic: replica.topic, partition: replica.partition, ...work.progress };
    }
  }

  /** The reason that the replica's last move failed, or null. */
  failureOf(replica: Replica): string | null {
    return this.#failures.get(replica) ?? null;
  }

  /** Stops all moves. Incomplete moves keep their directories and restart at the next startup. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const { work } of this.#moves.values()) work.interrupt();
    await Promise.all([...this.#moves.values()].map(({ ended, begun }) => ended ?? begun.then(() => undefined)));
  }

  #prefer(name: string, path: string): void {
    const { preferred } = this.parts.directories;
    const [oldest] = preferred.size < PREFERRED_MAX ? [] : preferred.keys();
    if (oldest !== undefined) preferred.delete(oldest);
    if (name.length <= NAME_MAX) preferred.set(name, path);
  }

  #add(replica: Replica, source: LogDirectory, target: LogDirectory, rate: number): Promise<MoveOutcome> {
    const work = new LogMove(replica.log, this.#side(source), this.#side(target));
    const begun = work.begin().then(
      () => DONE,
      (error: unknown) => errorOutcome("KAFKA_STORAGE_ERROR", reasonOf(error)),
    );
    const move: Move = { replica, work, rate, begun, isCancelled: false, ended: null };
    this.#failures.delete(replica);
    this.#moves.set(replica.key, move);
    this.#next();
    return begun.then(async (outcome) => {
      if (outcome !== DONE) await this.#run(move);
      return outcome;
    });
  }

  #next(): void {
    if (this.#running !== null || this.#closed) return;
    for (const move of this.#moves.values()) if (move.ended === null) return void this.#run((this.#running = move));
  }

  /** Runs a move once. A cancelled or failed move bypasses the queue, because it only has to clean up. */
  #run(move: Move): Promise<void> {
    if (move.ended === null) this.world.own((move.ended = this.#carryOut(move)), "moving a replica between disks");
    return move.ended;
  }

  async #carryOut(move: Move): Promise<void> {
    const { replica, work } = move;
    const { topic, partition } = replica;
    const fields = { topic, partition, from: work.source.directory.path, to: work.target.directory.path };
    const sinceMs = this.world.clock.nowMs();
    const failure = (await move.begun).message ?? (await attempt(() => this.#copyAndSwitch(move)));
    if (work.isSwitched) {
      const tookMs = Math.round(this.world.clock.nowMs() - sinceMs);
      this.world.logger.info({ ...fields, bytes: replica.log.bytes, tookMs }, "replica moved to another disk");
    } else if (move.isCancelled || !this.#closed) {
      const isFailure = !move.isCancelled && failure !== null;
      if (isFailure) this.#failures.set(replica, failure);
      if (isFailure) this.world.logger.warn({ ...fields, detail: failure }, "failed to move replica to another disk");
      move.isCancelled = true;
      await this.world.clock.yield(); // lets a disk that has just failed go offline
      await attempt(() => work.discard());
    }
    this.#moves.delete(replica.key);
    if (this.#running === move) this.#running = null;
    this.#next();
  }

  async #copyAndSwitch(move: Move): Promise<void> {
    const { replica, work } = move;
    const pace = this.#paceOf(move);
    await pace(0);
    await work.checkSpace();
    await work.catchUp(pace);
    let remove = (): Promise<void> => Promise.resolve();
    let failure: string | null = null;
    await this.parts.replicas.taskQueues.run(replica.key, async () => {
      failure = await attempt(() => pace(0).then(() => work.switchOver()));
      if (work.isSwitched) this.parts.onMoved(replica);
      await attempt(async () => void (remove = await work.vacate()));
    });
    await attempt(remove);
    if (failure !== null) await this.world.clock.yield(); // lets a disk that has just failed go offline
    const left = work.isSwitched ? work.source : work.target;
    if (this.parts.directories.byPath(left.directory.path) === null) this.parts.replicas.onLeftBehind();
    if (failure !== null) throw new MoveEnded(failure);
  }

  #paceOf(move: Move): (bytes: number) => Promise<void> {
    const { clock } = this.world;
    const rateNow = () => Math.min(move.rate, this.parts.settings.number(RATE));
    let [rate, io] = [rateNow(), new IoRate()];
    return async (bytes) => {
      if (rate !== rateNow()) [rate, io] = [rateNow(), new IoRate()];
      for (let leftMs = io.waitMs(bytes, rate, clock.nowMs()); ; leftMs -= SLEEP_MAX_MS) {
        move.work.check();
        if (!this.#isHeld(move.replica)) move.isCancelled = true;
        if (move.isCancelled || this.#closed) throw new MoveEnded("cancelled");
        if (leftMs <= 0 || rate !== rateNow()) return;
        await clock.sleep(Math.min(leftMs, SLEEP_MAX_MS));
      }
    };
  }

  #isHeld(replica: Replica): boolean {
    return this.parts.replicas.get(replica.key) === replica;
  }

  #side(directory: LogDirectory): MoveDirectory {
    let side = this.#sides.get(directory);
    if (side === undefined) this.#sides.set(directory, (side = new MoveDirectory(directory)));
    return side;
  }
}

function errorOutcome(error: ErrorName, message: string): MoveOutcome {
  return { error, message };
}

/** @returns the failure message, or null on success */
function attempt(work: () => Promise<void>): Promise<string | null> {
  return work().then(() => null, reasonOf);
}

/** Returns the message of an error that only fails the move. @throws any other error */
function reasonOf(error: unknown): string {
  if (error instanceof MoveEnded || error instanceof DiskFault) return error.message;
  throw error;
}
