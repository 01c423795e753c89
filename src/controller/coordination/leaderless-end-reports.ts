/**
 * Sends the controller the log end offsets that it may need to elect an unchecked replica (decide/compare-logs.ts). A
 * log does not change while its partition has no leader, so each report is sent once per session. Reports have their
 * own requests, because an election must not wait for a heartbeat, and heartbeats must stay small.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { World } from "../../platform/world/world.js";
import type { ImageChanges, MetadataImage } from "../metadata/image-interfaces.js";
import { hasNoIntactReplica } from "../metadata/replica-standing.js";
import type { LeaderlessEnd } from "./broker-facing-interface.js";

const REPORTS_MAX = 1_000;
const RETRY_MS = 200;

export class LeaderlessEndReports {
  /** The current reports, by topic and partition. */
  readonly #ends = new Map<Uuid, Map<number, LeaderlessEnd>>();
  /** Invariant: a subset of `#ends`. */
  readonly #unsent = new Set<LeaderlessEnd>();
  #isRunning = false;
  #isClosed = false;
  #needsHeartbeats = false;

  /** @param send resolves with whether the controller has received the reports */
  constructor(
    readonly world: World,
    readonly send: (ends: readonly LeaderlessEnd[]) => Promise<boolean>,
  ) {}

  add(end: LeaderlessEnd): void {
    this.#remove(end.topicId, end.partition);
    const ofTopic = this.#ends.get(end.topicId) ?? new Map<number, LeaderlessEnd>();
    this.#ends.set(end.topicId, ofTopic.set(end.partition, end));
    this.#unsent.add(end);
    this.#start();
  }

  /** Drops the reports of changed partitions. The replica adds a new one if its partition still has no leader. */
  onMetadata({ partitions, topicsDeleted }: ImageChanges): void {
    if (this.#ends.size === 0) return;
    for (const [topicId, indexes] of partitions) for (const index of indexes) this.#remove(topicId, index);
    for (const topicId of topicsDeleted.keys())
      for (const index of this.#ends.get(topicId)?.keys() ?? []) this.#remove(topicId, index);
  }

  /** The controller may be a new one, and reports from an earlier broker epoch no longer count. */
  onRegistered({ comparesAll }: { readonly comparesAll?: true }): void {
    this.#needsHeartbeats = comparesAll !== true;
    for (const ofTopic of this.#ends.values()) for (const end of ofTopic.values()) this.#unsent.add(end);
    this.#start();
  }

  /** The reports that a controller on 0.6.0 takes only from heartbeats. */
  forHeartbeat(image: MetadataImage): readonly LeaderlessEnd[] {
    if (!this.#needsHeartbeats) return [];
    return [...this.#ends.values().flatMap((ofTopic) => ofTopic.values())].filter(({ topicId, partition }) => {
      const p = image.topicById(topicId)?.partition(partition);
      return p != null && hasNoIntactReplica(p);
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  #remove(topicId: Uuid, partition: number): void {
    const ofTopic = this.#ends.get(topicId);
    const end = ofTopic?.get(partition);
    if (ofTopic === undefined || end === undefined) return;
    this.#unsent.delete(end);
    ofTopic.delete(partition);
    if (ofTopic.size === 0) this.#ends.delete(topicId);
  }

  #start(): void {
    if (this.#isRunning || this.#unsent.size === 0) return;
    this.#isRunning = true;
    this.world.own(this.#run(), "reporting the log end offsets of leaderless partitions");
  }

  async #run(): Promise<void> {
    await this.world.clock.yield(); // batches the partitions of one metadata change
    while (this.#unsent.size > 0 && !this.#isClosed) {
      const ends: LeaderlessEnd[] = [];
      for (const end of this.#unsent) if (ends.push(end) === REPORTS_MAX) break;
      for (const end of ends) this.#unsent.delete(end);
      if ((await this.send(ends)) || this.#isClosed) continue;
      for (const end of ends) if (this.#ends.get(end.topicId)?.get(end.partition) === end) this.#unsent.add(end);
      await this.world.clock.sleep(RETRY_MS);
    }
    this.#isRunning = false;
  }
}
