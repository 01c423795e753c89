/**
 * Admits the appends of a copy or restore only while every replica's disk has enough space
 * (disks/copy-restore-space-check.ts), so that they neither reach the disk reserve nor cause records to be deleted.
 * Between two polls of the disks, the gate counts the admitted bytes. Writes by other producers are noticed only at the
 * next poll.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { Clock } from "../../platform/world/clock.js";
import { nullOnError, UserError, Retriable } from "../../client/cluster/errors.js";
import { usableBytesOf, shortText, type TargetDisk } from "../disks/copy-restore-space-check.js";
import { durationText } from "../../platform/format/durations.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { readDiskUsage } from "./disk-usage.js";
import { NoDiskSpace } from "./fetch-and-append-requests.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";

const CHECK_INTERVAL_MS = 5_000;
/** The poll interval while disk space is insufficient. */
const RECHECK_MS = 500;
/** Exceeds the total size of all in-flight appends. */
const TIGHT_BYTES = 256 * 1024 * 1024;
/** The same timeout as for other retriable errors. */
const TIMEOUT_MS = 120_000;

/** The command was asked to stop. */
export class Stopped extends UserError {}

interface Watched {
  readonly disk: TargetDisk;
  /** The usable space at the last poll, minus the appends that were in flight then or admitted since. */
  availableBytes: number;
}

export class DiskSpaceGate {
  readonly #clock: Clock;
  #byPartition: ReadonlyMap<string, readonly Watched[]> = new Map();
  #checkedMs = -Infinity;
  #checking: Promise<void> | null = null;
  /** Admitted appends that the last poll may not reflect. */
  readonly #passed = new Set<{ readonly key: string; readonly bytes: number; isDone: boolean }>();
  readonly #announced = new Set<string>();

  constructor(
    readonly side: ClusterClient,
    readonly user: { readonly warn: (text: string) => void; readonly isStopped: () => boolean },
    readonly aim = side.aim,
  ) {
    this.#clock = side.clock;
  }

  /**
   * Waits for disk space, with a warning, and then runs `append`.
   * @throws Stopped, UserError after two minutes without space, or the error from `append`
   */
  async pass<T>(where: TopicPartition, bytes: number, append: () => Promise<T>): Promise<T> {
    const untilMs = this.#clock.nowMs() + TIMEOUT_MS;
    for (;;) {
      this.throwIfStopped();
      const admitted = await this.admit(where, bytes);
      if (!(admitted instanceof NoDiskSpace)) return append().finally(admitted);
      if (this.#clock.nowMs() >= untilMs)
        throw new UserError(`no progress for ${durationText(TIMEOUT_MS)}: ${admitted.message}`);
      this.announce(admitted);
      await this.#clock.sleep(RECHECK_MS);
    }
  }

  /** Reserves disk space without waiting. @returns a callback to run when the append finishes, or an error */
  async admit(where: TopicPartition, bytes: number): Promise<(() => void) | NoDiskSpace> {
    const key = partitionKey(where);
    await this.#refresh(key, bytes);
    const rejection = this.#rejection(key, bytes);
    if (rejection !== null) return rejection;
    for (const one of this.#byPartition.get(key) ?? []) one.availableBytes -= bytes;
    const passed = { key, bytes, isDone: false };
    this.#passed.add(passed);
    return () => void (passed.isDone = true);
  }

  /** Checks without reserving. @returns null if there is enough disk space */
  async check(where: TopicPartition, bytes: number): Promise<NoDiskSpace | null> {
    await this.#refresh(partitionKey(where), bytes);
    return this.#rejection(partitionKey(where), bytes);
  }

  /** Warns once per disk that the command is waiting for space. */
  announce({ disk, message }: NoDiskSpace): void {
    if (!this.#announced.has(disk)) this.user.warn(`waiting for disk space: ${message}`);
    this.#announced.add(disk);
  }

  throwIfStopped(): void {
    if (this.user.isStopped()) throw new Stopped("stopped by a signal");
  }

  #shortOf(key: string, bytes: number): Watched | undefined {
    return this.#byPartition.get(key)?.find(({ availableBytes }) => availableBytes < bytes);
  }

  #rejection(key: string, bytes: number): NoDiskSpace | null {
    const short = this.#shortOf(key, bytes);
    if (short === undefined) return null;
    const { disk, availableBytes } = short;
    const now = { ...disk, freeBytes: disk.freeBytes - (usableBytesOf(disk) - availableBytes) };
    return new NoDiskSpace(`${disk.broker} ${disk.folder}`, shortText(now, bytes, this.aim));
  }

  async #refresh(key: string, bytes: number): Promise<void> {
    const short = this.#shortOf(key, bytes);
    const everyMs = this.#byPartition.has(key) && short === undefined ? CHECK_INTERVAL_MS : RECHECK_MS;
    if (this.#clock.nowMs() - this.#checkedMs >= everyMs || short?.disk.atRisk === null)
      await (this.#checking ??= this.#check().finally(() => (this.#checking = null)));
  }

  async #check(): Promise<void> {
    for (const one of this.#passed) if (one.isDone) this.#passed.delete(one);
    await nullOnError(this.side.lookUp([], 0), Retriable); // refresh, to stop polling a hung broker once it is fenced
    const { inventory, silent } = await readDiskUsage(this.side, TIGHT_BYTES);
    const known = new Set([...this.#byPartition.values()].flat().filter(({ disk }) => silent.includes(disk.broker)));
    const seen = ("disks" in inventory ? inventory.disks : []).map((disk): Watched => {
      const unseen = [...this.#passed].reduce((sum, { key, bytes }) => sum + (disk.replicas.has(key) ? bytes : 0), 0);
      return { disk, availableBytes: usableBytesOf(disk) - unseen };
    });
    const replicas = [...known, ...seen].flatMap((one) =>
      Array.from(one.disk.replicas.keys(), (key) => ({ key, one })),
    );
    const byKey = groupBy(replicas, ({ key }) => key);
    this.#byPartition = new Map(Array.from(byKey, ([key, some]) => [key, some.map(({ one }) => one)]));
    this.#checkedMs = this.#clock.nowMs();
  }
}
