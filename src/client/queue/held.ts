/** The locks that one broker has given this member: what its responses mean for them, and their expiry. */
import { remedyFor } from "../connection/retriable.js";
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";
import type { ShareAcknowledgeResponse } from "../../protocol/wire/messages/79-share-acknowledge.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Acknowledgements } from "./acknowledgements.js";
import { type Refusal, refusalText } from "./advice.js";
import type { Context } from "./context.js";
import type { Delivery } from "./deliveries.js";
import { LockedJob } from "./job.js";
import { keyOf, Lock, type LockOwner, type Place } from "./lock.js";
import { QueueError } from "./queue-error.js";
import type { Job } from "./types.js";

/** Parts of a lock's duration: after which it is renewed, and between two looks at all locks. */
const RENEW_AFTER = 1 / 3;
const LOOK_EVERY = 1 / 10;

/** With share.renew.acknowledge.enable=false a renewal gets the error of a lost lock. Only the message tells them apart. */
const NO_RENEWALS = /renew.*(not enabled|disabled)|renew\.acknowledge\.enable/i;

/** The second is for offsets beyond those in flight, as after a leader has loaded its state again. */
const NOT_HELD: readonly ErrorName[] = ["INVALID_RECORD_STATE", "INVALID_REQUEST"];

export interface Fetched {
  readonly job: Job;
  readonly lock: Lock;
}

/** A lock began between the two times. */
export interface Grant {
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly lockMs: number;
}

export class HeldLocks implements LockOwner {
  readonly locks = new Set<Lock>();
  /** The broker delays releases itself. With any other, the job waits here under its lock. */
  hasDelays = false;
  #lockMs = 0;
  #timer: Timer | null = null;

  /** @param wake called for an answer, and when a renewal may be due */
  constructor(
    private readonly context: Context,
    private readonly wake: () => void,
  ) {}

  onAnswer(lock: Lock): void {
    const delayMs = lock.answer?.delayMs ?? 0;
    if (delayMs > 0 && !this.hasDelays) {
      lock.isWithheld = true;
      this.context.world.clock.after(delayMs, () => {
        lock.isWithheld = false;
        this.wake();
      });
    }
    this.wake();
  }

  /** Before the session ends, and all its locks with it. */
  withholdNothing(): void {
    for (const lock of this.locks) lock.isWithheld = false;
  }

  onEnd(lock: Lock): void {
    this.locks.delete(lock);
  }

  /** Offsets that are no job are answered here. */
  acquire(place: Place, deliveries: readonly Delivery[], grant: Grant): readonly Fetched[] {
    const [from, to] = [deliveries[0]?.first ?? 0, deliveries.at(-1)?.last ?? -1];
    // Brokers know members and not deliveries: a late answer to the old one would count for the new one.
    for (const old of this.#in(place))
      if (
        old.last >= from &&
        old.first <= to &&
        deliveries.some((one) => one.first <= old.last && one.last >= old.first)
      )
        old.lose("the job was delivered again");
    return deliveries.flatMap((delivery) => {
      const lock = new Lock(this, place, delivery.first, delivery.last);
      this.locks.add(lock);
      this.#extend(lock, grant);
      if (delivery.kind === "record")
        return { lock, job: new LockedJob(lock, delivery.record, delivery.deliveryCount, this.context.settings) };
      void lock.give({ type: delivery.kind === "gap" ? "gap" : "release" });
      if (delivery.kind === "unreadable") {
        const what = `offsets ${lock.first} to ${lock.last} of ${place.topic}-${place.partition}`;
        this.context.warn(new QueueError("corrupt", `${what} cannot be read, and are released: ${delivery.why}`));
      }
      return [];
    });
  }

  /** @returns errors that are about a whole partition */
  acknowledged(sent: Acknowledgements, { responses }: ShareAcknowledgeResponse, grant: Grant) {
    const results = new Map<string, Refusal>(
      responses.flatMap(({ topicId, partitions }) =>
        partitions.map((one) => [keyOf({ topicId, partition: one.partitionIndex }), one] as const),
      ),
    );
    const troubles: { readonly place: Place; readonly refusal: Refusal }[] = [];
    for (const [key, locks] of sent.locks) {
      const refusal = results.get(key) ?? { errorCode: -1 };
      const error = errorName(refusal.errorCode);
      const isNotHeld = NOT_HELD.includes(error);
      for (const lock of locks) {
        const isRenewal = sent.renewed.has(lock);
        lock.goesAlone = isNotHeld;
        if (error === "NONE" && isRenewal) this.#extend(lock, grant);
        else if (error === "NONE") confirm(lock, grant);
        else if (!isNotHeld) {
          lock.mayBeStored ||= !isRenewal;
          if (lock.expiresAtMs <= grant.answeredMs) lock.lose(refusalText(refusal)); // until then it is sent again
        } else if (NO_RENEWALS.test(refusal.errorMessage ?? "")) {
          if (isRenewal) lock.renewAtMs = Infinity;
          lock.goesAlone = false;
        } else if (locks.length === 1) lock.lose("the job is no longer acquired by this worker");
      }
      const place = locks[0]?.place;
      if (place !== undefined && error !== "NONE" && !isNotHeld) troubles.push({ place, refusal });
    }
    return troubles;
  }

  /** Locks are in the memory of a partition's leader. @returns whether the error says that it is another one now */
  loseIfMoved(place: Place, refusal: Refusal): boolean {
    if (remedyFor(errorName(refusal.errorCode)) !== "find-leader") return false;
    for (const lock of this.#in(place))
      lock.lose(`the partition's leader has changed (${errorName(refusal.errorCode)})`);
    return true;
  }

  loseAll(why: string): void {
    for (const lock of [...this.locks]) lock.lose(why);
  }

  #in({ topicId, partition }: Place): readonly Lock[] {
    return [...this.locks].filter(({ place }) => place.partition === partition && place.topicId === topicId);
  }

  #extend(lock: Lock, { askedMs, answeredMs, lockMs }: Grant): void {
    if (lockMs > 0 && lockMs !== this.#lockMs) {
      this.#lockMs = lockMs;
      this.#timer?.cancel();
      this.#timer = null;
    }
    lock.renewAtMs = askedMs + this.#lockMs * RENEW_AFTER;
    lock.expiresAtMs = answeredMs + this.#lockMs;
    this.#timer ??= this.context.world.clock.after(this.#lockMs * LOOK_EVERY, () => this.#look());
  }

  #look(): void {
    const { clock } = this.context.world;
    const nowMs = clock.nowMs();
    this.#timer = this.locks.size === 0 ? null : clock.after(this.#lockMs * LOOK_EVERY, () => this.#look());
    for (const lock of [...this.locks]) expireIfDue(lock, nowMs);
    this.wake();
  }
}

/** Brokers accept any answer to a record that is finished. So after the end of a lock, the one that counts may be another worker's. */
function confirm(lock: Lock, { askedMs }: Grant): void {
  if (askedMs < lock.expiresAtMs) return lock.stored();
  lock.mayBeStored = true;
  lock.lose("the acknowledgement was sent after the lock had expired");
}

/** A lock whose record is acknowledged does not expire locally: the broker decides. */
export function expireIfDue(lock: Lock, nowMs: number): void {
  if (lock.dueAnswer === null && lock.expiresAtMs <= nowMs)
    lock.lose(
      "the lock was not renewed in time; if jobs block the event loop or renewals are disabled, raise the group's share.record.lock.duration.ms",
    );
}
