/** Offsets that a broker has locked for this member, from their delivery until their answer is stored or they are lost. */
import type { Uuid } from "../../platform/base/ids.js";
import { QueueError, type QueueErrorCode } from "./queue-error.js";

export interface Place {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

export const keyOf = ({ topicId, partition }: Omit<Place, "topic">): string => `${topicId} ${partition}`;

/** By their numbers in the protocol. gap: the offsets have no record. */
export const ACKNOWLEDGE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export interface Answer {
  readonly type: Exclude<keyof typeof ACKNOWLEDGE, "renew">;
  readonly reason?: string;
  /** Of a release: for so long no worker gets the job. */
  readonly delayMs?: number;
}

export interface LockOwner {
  /** It has an answer to send. */
  onAnswer(lock: Lock): void;
  onEnd(lock: Lock): void;
}

export class Lock {
  answer: Answer | null = null;
  /** The answer is held back, and the lock renewed meanwhile: its broker cannot delay a release. */
  isWithheld = false;
  /** By then the broker has given it up. */
  expiresAtMs = Infinity;
  renewAtMs = Infinity;
  /** Its answer has reached a broker that did not refuse it. */
  mayBeStored = false;
  /** A broker refuses all offsets of a partition if one is wrong. After that each is sent by itself. */
  goesAlone = false;
  /** Called once: when it is answered, or lost without an answer. */
  onSettled: (() => void) | null = null;
  #end: "stored" | QueueError | null = null;
  #outcome: { readonly promise: Promise<boolean>; readonly resolve: (isStored: boolean) => void } | null = null;
  #reason: QueueError | null = null;
  /** Made on demand, since it costs more than all else of a job. */
  #controller: AbortController | null = null;

  /** @param last inclusive */
  constructor(
    private readonly owner: LockOwner,
    readonly place: Place,
    readonly first: number,
    readonly last: number,
  ) {}

  get isOpen(): boolean {
    return this.answer === null && this.#end === null;
  }

  /** Null: at most a renewal is to be sent. */
  get dueAnswer(): Answer | null {
    return this.isWithheld ? null : this.answer;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== null) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  /** Only the first answer counts. @returns whether this one was stored */
  give(answer: Answer): Promise<boolean> {
    if (this.isOpen) this.#answer(answer);
    if (this.#reason !== null || this.answer?.type !== answer.type) return Promise.resolve(false);
    if (this.#end !== null) return Promise.resolve(this.#end === "stored");
    if (this.#outcome === null) {
      let resolve: (isStored: boolean) => void = () => undefined;
      const promise = new Promise<boolean>((settle) => (resolve = settle));
      this.#outcome = { promise, resolve };
    }
    return this.#outcome.promise;
  }

  /** Takes it from its worker, and gives it back to the group. */
  revoke(code: QueueErrorCode, why: string, delayMs = 0): void {
    if (!this.isOpen) return;
    this.#reason = new QueueError(code, `${this.#name()} was released: ${why}`);
    this.#answer({ type: "release", delayMs });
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

  #answer(answer: Answer): void {
    this.answer = answer;
    this.owner.onAnswer(this);
    this.onSettled?.();
  }

  #finish(end: "stored" | QueueError): void {
    if (this.#end !== null) return;
    this.#end = end;
    this.owner.onEnd(this);
    this.#outcome?.resolve(end === "stored");
    if (this.answer === null) this.onSettled?.();
  }

  #name(): string {
    return `offset ${this.first} of ${this.place.topic}-${this.place.partition}`;
  }
}
