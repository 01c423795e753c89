/**
 * An acquisition lock on a range of offsets, from their delivery until the acknowledgement is stored or the lock is
 * lost.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { QueueError, type QueueErrorCode } from "./queue-error.js";

export interface PartitionRef {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

export const keyOf = ({ topicId, partition }: Omit<PartitionRef, "topic">): string => `${topicId} ${partition}`;

/** The protocol codes of the acknowledgement types. `gap` means that the offsets have no record. */
export const ACKNOWLEDGE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export interface Acknowledgement {
  readonly type: Exclude<keyof typeof ACKNOWLEDGE, "renew">;
  readonly reason?: string;
  /** For a release, the delay before the job is redelivered to any worker. */
  readonly delayMs?: number;
}

export interface LockOwner {
  /** Called when the lock has an acknowledgement to send. */
  onAcknowledged(lock: AcquisitionLock): void;
  onEnd(lock: AcquisitionLock): void;
}

export class AcquisitionLock {
  acknowledgement: Acknowledgement | null = null;
  /** Whether the client is delaying the release and renewing the lock, because the broker does not support delays. */
  isWithheld = false;
  /** The time by which the lock has certainly expired on the broker. */
  expiresAtMs = Infinity;
  renewAtMs = Infinity;
  /** Whether an acknowledgement was sent whose outcome is unknown. */
  mayBeStored = false;
  /**
   * Whether to acknowledge this lock separately. One invalid offset makes the broker reject a partition's whole
   * request.
   */
  goesAlone = false;
  /** Called once, when the job is acknowledged or the lock is lost before that. */
  onSettled: (() => void) | null = null;
  #end: "stored" | QueueError | null = null;
  #outcome: { readonly promise: Promise<boolean>; readonly resolve: (isStored: boolean) => void } | null = null;
  #reason: QueueError | null = null;
  /** Created lazily, because an AbortController costs more than the rest of a job. */
  #controller: AbortController | null = null;

  /** @param last inclusive */
  constructor(
    private readonly owner: LockOwner,
    readonly partitionRef: PartitionRef,
    readonly first: number,
    readonly last: number,
  ) {}

  get isOpen(): boolean {
    return this.acknowledgement === null && this.#end === null;
  }

  /** The acknowledgement to send now, or null if there is none and the lock can only be renewed. */
  get dueAcknowledgement(): Acknowledgement | null {
    return this.isWithheld ? null : this.acknowledgement;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== null) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  /** Acknowledges the offsets. Only the first call has an effect. @returns whether this acknowledgement was stored */
  give(acknowledgement: Acknowledgement): Promise<boolean> {
    if (this.isOpen) this.#acknowledge(acknowledgement);
    if (this.#reason !== null || this.acknowledgement?.type !== acknowledgement.type) return Promise.resolve(false);
    if (this.#end !== null) return Promise.resolve(this.#end === "stored");
    if (this.#outcome === null) {
      let resolve: (isStored: boolean) => void = () => undefined;
      const promise = new Promise<boolean>((settle) => (resolve = settle));
      this.#outcome = { promise, resolve };
    }
    return this.#outcome.promise;
  }

  /** Aborts the job's signal, and releases the job for redelivery. */
  revoke(code: QueueErrorCode, why: string, delayMs = 0): void {
    if (!this.isOpen) return;
    this.#reason = new QueueError(code, `${this.#name()} was released: ${why}`);
    this.#acknowledge({ type: "release", delayMs });
    this.#controller?.abort(this.#reason);
  }

  stored(): void {
    this.#finish("stored");
  }

  lose(why: string): void {
    if (this.#end !== null) return;
    const error = this.mayBeStored
      ? new QueueError("unconfirmed", `the acknowledgement of ${this.#name()} may or may not be stored: ${why}`)
      : new QueueError("lock-lost", `the lock of ${this.#name()} is lost, and the job may be redelivered: ${why}`);
    this.#reason ??= error;
    this.#finish(error);
    this.#controller?.abort(this.#reason);
  }

  #acknowledge(acknowledgement: Acknowledgement): void {
    this.acknowledgement = acknowledgement;
    this.owner.onAcknowledged(this);
    this.onSettled?.();
  }

  #finish(end: "stored" | QueueError): void {
    if (this.#end !== null) return;
    this.#end = end;
    this.owner.onEnd(this);
    this.#outcome?.resolve(end === "stored");
    if (this.acknowledgement === null) this.onSettled?.();
  }

  #name(): string {
    return `offset ${this.first} of ${this.partitionRef.topic}-${this.partitionRef.partition}`;
  }
}
