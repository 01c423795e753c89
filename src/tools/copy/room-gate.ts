/**
 * Lets the appends of a copy or a restore pass while every disk with a replica has room for them (disks/room.ts), so that they neither reach a reserve nor push out records.
 * Between two looks at the disks it counts the bytes that it let pass. What other producers write meanwhile is only seen at the next look.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { Clock } from "../../platform/world/clock.js";
import { answered, UserError, Retriable } from "../../client/cluster/errors.js";
import { roomOf, shortText, type TargetDisk } from "../disks/room.js";
import { durationText } from "../../platform/format/durations.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { surveyDisks } from "./disk-survey.js";
import { NoRoom } from "./requests.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";

const LOOK_EVERY_MS = 5_000;
/** While room is short. */
const LOOK_AGAIN_MS = 500;
/** More than all appends that are under way at one time. */
const TIGHT_BYTES = 256 * 1024 * 1024;
/** As long as for any other error that may pass. */
const PATIENCE_MS = 120_000;

/** The command was asked to stop. */
export class Stopped extends UserError {}

interface Watched {
  readonly disk: TargetDisk;
  /** Less what has passed since the look, or was under way then. */
  roomBytes: number;
}

export class RoomGate {
  readonly #clock: Clock;
  #byPartition: ReadonlyMap<string, readonly Watched[]> = new Map();
  #lookedMs = -Infinity;
  #looking: Promise<void> | null = null;
  /** Appends that the last look may not have seen. */
  readonly #passed = new Set<{ readonly key: string; readonly bytes: number; isDone: boolean }>();
  readonly #announced = new Set<string>();

  constructor(
    readonly side: ClusterClient,
    readonly user: { readonly warn: (text: string) => void; readonly isStopped: () => boolean },
    readonly aim = side.aim,
  ) {
    this.#clock = side.clock;
  }

  /** Waits for room, and says so. @throws Stopped, UserError after two minutes without room, and what `append` throws */
  async pass<T>(where: TopicPartition, bytes: number, append: () => Promise<T>): Promise<T> {
    const untilMs = this.#clock.nowMs() + PATIENCE_MS;
    for (;;) {
      this.throwIfStopped();
      const admitted = await this.admit(where, bytes);
      if (!(admitted instanceof NoRoom)) return append().finally(admitted);
      if (this.#clock.nowMs() >= untilMs)
        throw new UserError(`no progress for ${durationText(PATIENCE_MS)}: ${admitted.message}`);
      this.announce(admitted);
      await this.#clock.sleep(LOOK_AGAIN_MS);
    }
  }

  /** Does not wait for room. @returns what has to be called once the append has ended, or why it must not begin */
  async admit(where: TopicPartition, bytes: number): Promise<(() => void) | NoRoom> {
    const key = partitionKey(where);
    await this.#refresh(key, bytes);
    const refusal = this.#refusal(key, bytes);
    if (refusal !== null) return refusal;
    for (const one of this.#byPartition.get(key) ?? []) one.roomBytes -= bytes;
    const passed = { key, bytes, isDone: false };
    this.#passed.add(passed);
    return () => void (passed.isDone = true);
  }

  /** Only asks. @returns null if there is room */
  async check(where: TopicPartition, bytes: number): Promise<NoRoom | null> {
    await this.#refresh(partitionKey(where), bytes);
    return this.#refusal(partitionKey(where), bytes);
  }

  /** Says that the command waits, once for each disk. */
  announce({ disk, message }: NoRoom): void {
    if (!this.#announced.has(disk)) this.user.warn(`waiting for disk space: ${message}`);
    this.#announced.add(disk);
  }

  throwIfStopped(): void {
    if (this.user.isStopped()) throw new Stopped("stopped by a signal");
  }

  #shortOf(key: string, bytes: number): Watched | undefined {
    return this.#byPartition.get(key)?.find(({ roomBytes }) => roomBytes < bytes);
  }

  #refusal(key: string, bytes: number): NoRoom | null {
    const short = this.#shortOf(key, bytes);
    if (short === undefined) return null;
    const { disk, roomBytes } = short;
    const now = { ...disk, freeBytes: disk.freeBytes - (roomOf(disk) - roomBytes) };
    return new NoRoom(`${disk.broker} ${disk.folder}`, shortText(now, bytes, this.aim));
  }

  async #refresh(key: string, bytes: number): Promise<void> {
    const short = this.#shortOf(key, bytes);
    const everyMs = this.#byPartition.has(key) && short === undefined ? LOOK_EVERY_MS : LOOK_AGAIN_MS;
    if (this.#clock.nowMs() - this.#lookedMs >= everyMs || short?.disk.atRisk === null)
      await (this.#looking ??= this.#look().finally(() => (this.#looking = null)));
  }

  async #look(): Promise<void> {
    for (const one of this.#passed) if (one.isDone) this.#passed.delete(one);
    await answered(this.side.lookUp([], 0), Retriable); // a broker that hangs is no longer asked once it is fenced
    const { survey, silent } = await surveyDisks(this.side, TIGHT_BYTES);
    const known = new Set([...this.#byPartition.values()].flat().filter(({ disk }) => silent.includes(disk.broker)));
    const seen = ("disks" in survey ? survey.disks : []).map((disk): Watched => {
      const unseen = [...this.#passed].reduce((sum, { key, bytes }) => sum + (disk.replicas.has(key) ? bytes : 0), 0);
      return { disk, roomBytes: roomOf(disk) - unseen };
    });
    const replicas = [...known, ...seen].flatMap((one) =>
      Array.from(one.disk.replicas.keys(), (key) => ({ key, one })),
    );
    const byKey = groupBy(replicas, ({ key }) => key);
    this.#byPartition = new Map(Array.from(byKey, ([key, some]) => [key, some.map(({ one }) => one)]));
    this.#lookedMs = this.#clock.nowMs();
  }
}
