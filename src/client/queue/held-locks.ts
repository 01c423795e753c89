/**
 * Tracks the acquisition locks that this member holds on one broker: applies the broker's responses, and expires locks.
 */
import { remedyFor } from "../connection/retriable.js";
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";
import type { ShareAcknowledgeResponse } from "../../protocol/wire/messages/79-share-acknowledge.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Acknowledgements } from "./acknowledgements.js";
import { type Rejection, rejectionText } from "./error-messages.js";
import type { Context } from "./outage-tracker.js";
import type { Delivery } from "./extract-acquired-records.js";
import { LockedJob } from "./job.js";
import { keyOf, AcquisitionLock, type LockOwner, type PartitionRef } from "./acquisition-lock.js";
import { QueueError } from "./queue-error.js";
import type { Job } from "./types.js";

/** The renewal time and the interval between expiry checks, as fractions of the lock duration. */
const RENEW_AFTER = 1 / 3;
const CHECK_INTERVAL_FRACTION = 1 / 10;

/**
 * With share.renew.acknowledge.enable=false, a renewal fails with the same code as a lost lock. Only the message
 * differs.
 */
const NO_RENEWALS = /renew.*(not enabled|disabled)|renew\.acknowledge\.enable/i;

/**
 * Errors for a lost lock. INVALID_REQUEST is for offsets beyond the in-flight range, as after a leader reloads its
 * state.
 */
const NOT_HELD: readonly ErrorName[] = ["INVALID_RECORD_STATE", "INVALID_REQUEST"];

export interface Fetched {
  readonly job: Job;
  readonly lock: AcquisitionLock;
}

/** The timing of an acquisition or renewal. The lock started between the request and the response. */
export interface Grant {
  readonly askedMs: number;
  readonly respondedMs: number;
  readonly lockMs: number;
}

export class HeldLocks implements LockOwner {
  readonly locks = new Set<AcquisitionLock>();
  /** Whether the broker supports delayed releases. If not, the client keeps the lock until the delay has passed. */
  hasDelays = false;
  #lockMs = 0;
  #timer: Timer | null = null;

  /** @param wake called when an acknowledgement is ready to send, or a renewal may be due */
  constructor(
    private readonly context: Context,
    private readonly wake: () => void,
  ) {}

  onAcknowledged(lock: AcquisitionLock): void {
    const delayMs = lock.acknowledgement?.delayMs ?? 0;
    if (delayMs > 0 && !this.hasDelays) {
      lock.isWithheld = true;
      this.context.world.clock.after(delayMs, () => {
        lock.isWithheld = false;
        this.wake();
      });
    }
    this.wake();
  }

  /** Makes delayed releases due immediately, before the session and its locks end. */
  withholdNothing(): void {
    for (const lock of this.locks) lock.isWithheld = false;
  }

  onEnd(lock: AcquisitionLock): void {
    this.locks.delete(lock);
  }

  /**
   * Creates locks for the deliveries and returns the jobs. Gaps are acknowledged and unreadable offsets are released.
   */
  acquire(partitionRef: PartitionRef, deliveries: readonly Delivery[], grant: Grant): readonly Fetched[] {
    const [from, to] = [deliveries[0]?.first ?? 0, deliveries.at(-1)?.last ?? -1];
    // Brokers track locks per member, so a late acknowledgement of the old delivery would apply to the new one.
    for (const old of this.#in(partitionRef))
      if (
        old.last >= from &&
        old.first <= to &&
        deliveries.some((one) => one.first <= old.last && one.last >= old.first)
      )
        old.lose("the job was delivered again");
    return deliveries.flatMap((delivery) => {
      const lock = new AcquisitionLock(this, partitionRef, delivery.first, delivery.last);
      this.locks.add(lock);
      this.#extend(lock, grant);
      if (delivery.kind === "record")
        return { lock, job: new LockedJob(lock, delivery.record, delivery.deliveryCount, this.context.settings) };
      void lock.give({ type: delivery.kind === "gap" ? "gap" : "release" });
      if (delivery.kind === "unreadable") {
        const what = `offsets ${lock.first} to ${lock.last} of ${partitionRef.topic}-${partitionRef.partition}`;
        this.context.warn(new QueueError("corrupt", `${what} cannot be read, and are released: ${delivery.why}`));
      }
      return [];
    });
  }

  /** Applies a ShareAcknowledge response. @returns the partition-level errors */
  acknowledged(sent: Acknowledgements, { responses }: ShareAcknowledgeResponse, grant: Grant) {
    const results = new Map<string, Rejection>(
      responses.flatMap(({ topicId, partitions }) =>
        partitions.map((one) => [keyOf({ topicId, partition: one.partitionIndex }), one] as const),
      ),
    );
    const troubles: { readonly partitionRef: PartitionRef; readonly rejection: Rejection }[] = [];
    for (const [key, locks] of sent.locks) {
      const rejection = results.get(key) ?? { errorCode: -1 };
      const error = errorName(rejection.errorCode);
      const isNotHeld = NOT_HELD.includes(error);
      for (const lock of locks) {
        const isRenewal = sent.renewed.has(lock);
        lock.goesAlone = isNotHeld;
        if (error === "NONE" && isRenewal) this.#extend(lock, grant);
        else if (error === "NONE") confirm(lock, grant);
        else if (!isNotHeld) {
          lock.mayBeStored ||= !isRenewal;
          // Retried until the lock expires.
          if (lock.expiresAtMs <= grant.respondedMs) lock.lose(rejectionText(rejection));
        } else if (NO_RENEWALS.test(rejection.errorMessage ?? "")) {
          if (isRenewal) lock.renewAtMs = Infinity;
          lock.goesAlone = false;
        } else if (locks.length === 1) lock.lose("the job is no longer acquired by this worker");
      }
      const partitionRef = locks[0]?.partitionRef;
      if (partitionRef !== undefined && error !== "NONE" && !isNotHeld) troubles.push({ partitionRef, rejection });
    }
    return troubles;
  }

  /**
   * Drops a partition's locks if its leader changed, because they exist only in the leader's memory.
   * @returns whether the error indicates a leader change
   */
  loseIfMoved(partitionRef: PartitionRef, rejection: Rejection): boolean {
    if (remedyFor(errorName(rejection.errorCode)) !== "find-leader") return false;
    for (const lock of this.#in(partitionRef))
      lock.lose(`the partition's leader has changed (${errorName(rejection.errorCode)})`);
    return true;
  }

  loseAll(why: string): void {
    for (const lock of [...this.locks]) lock.lose(why);
  }

  #in({ topicId, partition }: PartitionRef): readonly AcquisitionLock[] {
    return [...this.locks].filter(
      ({ partitionRef }) => partitionRef.partition === partition && partitionRef.topicId === topicId,
    );
  }

  #extend(lock: AcquisitionLock, { askedMs, respondedMs, lockMs }: Grant): void {
    if (lockMs > 0 && lockMs !== this.#lockMs) {
      this.#lockMs = lockMs;
      this.#timer?.cancel();
      this.#timer = null;
    }
    lock.renewAtMs = askedMs + this.#lockMs * RENEW_AFTER;
    lock.expiresAtMs = respondedMs + this.#lockMs;
    this.#timer ??= this.context.world.clock.after(this.#lockMs * CHECK_INTERVAL_FRACTION, () => this.#check());
  }

  #check(): void {
    const { clock } = this.context.world;
    const nowMs = clock.nowMs();
    this.#timer =
      this.locks.size === 0 ? null : clock.after(this.#lockMs * CHECK_INTERVAL_FRACTION, () => this.#check());
    for (const lock of [...this.locks]) expireIfDue(lock, nowMs);
    this.wake();
  }
}

/**
 * Brokers accept any acknowledgement for a completed record. After the lock has expired, a success may therefore mean
 * that another worker completed the record.
 */
function confirm(lock: AcquisitionLock, { askedMs }: Grant): void {
  if (askedMs < lock.expiresAtMs) return lock.stored();
  lock.mayBeStored = true;
  lock.lose("the acknowledgement was sent after the lock had expired");
}

/** A lock whose record is acknowledged does not expire locally: the broker decides. */
export function expireIfDue(lock: AcquisitionLock, nowMs: number): void {
  if (lock.dueAcknowledgement === null && lock.expiresAtMs <= nowMs)
    lock.lose(
      "the lock was not renewed in time; if jobs block the event loop or renewals are disabled, raise the group's share.record.lock.duration.ms",
    );
}
