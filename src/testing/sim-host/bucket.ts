/**
 * The simulated bucket, which every machine opens whatever the URL. A request takes effect after half of its delay,
 * even if its sender has crashed meanwhile.
 *
 *     const heal = simulation.bucket.inject({ outage: "hang", machine: "n1" });
 */
import { type ObjectPage, type ObjectStore, ObjectStoreError } from "../../platform/world/object-store.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { Scheduler } from "./scheduler.js";
import type { SeededRandom } from "./seeded-random.js";

export interface BucketRequest {
  readonly machine: string;
  readonly op: "put" | "get" | "list" | "remove";
  /** For "list", the prefix. */
  readonly key: string;
  readonly range?: Parameters<ObjectStore["get"]>[1];
}

/** Rates are probabilities per request. If several faults set a field for one request, the latest fault applies. */
export interface BucketFault {
  /** Limits the fault to one machine. */
  readonly machine?: string;
  /** Limits the fault to some requests. */
  readonly when?: (request: BucketRequest) => boolean;
  /** A hanging request continues when the fault ends, or fails after `timeoutMs`. */
  readonly outage?: "fail" | "deny" | "hang";
  /** Added to each request's latency. */
  readonly delayMs?: number;
  /** The request fails without any effect. */
  readonly errorRate?: number;
  /** The request takes effect, and fails. */
  readonly lostResponseRate?: number;
  /** A write or removal fails, and takes effect `lateMs` later (1,000 by default). */
  readonly lateRate?: number;
  readonly lateMs?: number;
  /** A read returns one flipped bit. The stored object stays intact. */
  readonly corruptRate?: number;
  /** A write fails if the objects would exceed this size. Removals work. */
  readonly quotaBytes?: number;
  /** These objects are listed, but reading them is denied. */
  readonly archived?: ReadonlySet<string>;
}

export type BucketEffect = `bucket-${
  "failed" | "hung" | "delayed" | "response-lost" | "late-write" | "corrupt-read" | "full" | "archived"}`;

interface Caller<T> {
  readonly isClosed: () => boolean;
  readonly respond: (afterMs: number, outcome: T | ObjectStoreError) => void;
}

const HANG_POLL_MS = 100;

export class SimBucket {
  /** Tests may read and change the objects. */
  readonly objects = new Map<string, Uint8Array>();
  /** The median round-trip time. */
  latencyMs = 10;
  timeoutMs = 30_000;
  /** The maximum number of objects in one response to "list". */
  pageSize = 1000;
  /** Called when a request is sent. A fault that it injects applies to that request. */
  onRequest: (request: BucketRequest) => void = () => undefined;
  /** Called after an object was written or removed, with the key's previous content. */
  onChange: (request: BucketRequest, previous: Uint8Array | undefined) => void = () => undefined;
  /** When a fault last affected a request of each machine. */
  readonly disturbedMs = new Map<string, number>();
  readonly #faults = new Set<BucketFault>();
  /** The original content of damaged objects. */
  readonly #originals = new Map<string, Uint8Array>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly draws: SeededRandom,
    private readonly onEffect: (effect: BucketEffect, machine: string) => void = () => undefined,
  ) {}

  /** @returns a function that ends the fault */
  inject(fault: BucketFault): () => void {
    const own = { ...fault };
    this.#faults.add(own);
    return () => void this.#faults.delete(own);
  }

  heal(): void {
    this.#faults.clear();
  }

  get usedBytes(): number {
    return [...this.objects.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Removes an object, or its end, without a request. @param keptBytes null to remove it */
  damage(key: string, keptBytes: number | null): void {
    const original = this.asWritten(key);
    if (original === undefined) return;
    this.#originals.set(key, original);
    if (keptBytes === null) this.objects.delete(key);
    else this.objects.set(key, original.subarray(0, keptBytes));
  }

  /** Writing or removing an object ends its damage. */
  isDamaged(key: string): boolean {
    return this.#originals.has(key);
  }

  /** Undoes `damage`. */
  putBack(key: string): void {
    const original = this.#originals.get(key);
    if (original !== undefined) this.objects.set(key, original);
    this.#originals.delete(key);
  }

  /** The object's content without any damage. */
  asWritten(key: string): Uint8Array | undefined {
    return this.#originals.get(key) ?? this.objects.get(key);
  }

  /** The sorted keys that start with `prefix`. */
  keys(prefix = ""): string[] {
    return [...this.objects.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  open(life: SimLifetime, machine: string): ObjectStore {
    const pending = new Set<() => void>();
    let isClosed = false;
    const call = <T>(request: BucketRequest, execute: (fault: BucketFault) => T | ObjectStoreError) =>
      life.awaited<T>((resolve, reject) => {
        const respond: Caller<T>["respond"] = (afterMs, outcome) =>
          life.after(afterMs, () => {
            if (!pending.delete(cancel)) return;
            if (outcome instanceof ObjectStoreError) reject(outcome);
            else resolve(outcome);
          });
        const cancel = () => respond(0, new ObjectStoreError("unavailable", "the object store is closed"));
        pending.add(cancel);
        if (isClosed) return cancel();
        this.onRequest(request);
        this.#send(request, execute, { respond, isClosed: () => isClosed }, life.thread.nowMs);
      });
    const change = (request: BucketRequest, bytes?: Uint8Array) =>
      call(request, (fault) => this.#change(request, bytes, fault));
    return {
      put: (key, bytes) => {
        const stored = new Uint8Array(bytes);
        bytes.fill(0); // the real store transfers the buffer, so the caller must not read it again
        return change({ machine, op: "put", key }, stored);
      },
      remove: (key) => change({ machine, op: "remove", key }),
      get: (key, range) => {
        const request = { machine, op: "get", key, range } as const;
        return call(request, (fault) => this.#read(request, fault));
      },
      list: (key, after = "") => call({ machine, op: "list", key }, () => this.#page(key, after)),
      close: () => {
        isClosed = true;
        for (const cancel of pending) cancel();
      },
    };
  }

  #send<T>(
    request: BucketRequest,
    execute: (fault: BucketFault) => T | ObjectStoreError,
    caller: Caller<T>,
    sentMs: number,
  ): void {
    const { scheduler, draws } = this;
    const { machine, op, key } = request;
    const fault = this.#faultOf(request);
    const nowMs = Math.max(sentMs, scheduler.nowMs);
    const halfMs = (draws.around(this.latencyMs) + (fault.delayMs ?? 0)) / 2;
    const fail = (effect: BucketEffect) => {
      this.#tookEffect(effect, machine);
      const code = fault.outage === "deny" ? "denied" : "unavailable";
      caller.respond(2 * halfMs, new ObjectStoreError(code, `cannot ${op} ${key}: simulated fault ${effect}`));
    };
    if (fault.outage === "hang" && nowMs < sentMs + this.timeoutMs && !caller.isClosed()) {
      if (nowMs === sentMs) this.onEffect("bucket-hung", machine);
      this.disturbedMs.set(machine, nowMs);
      scheduler.at(nowMs + HANG_POLL_MS, null, () => this.#send(request, execute, caller, sentMs));
    } else if (fault.outage !== undefined || draws.chance(fault.errorRate ?? 0)) {
      fail("bucket-failed");
    } else if ((op === "put" || op === "remove") && draws.chance(fault.lateRate ?? 0)) {
      scheduler.at(nowMs + 2 * halfMs + (fault.lateMs ?? 1000), null, () => execute(fault));
      fail("bucket-late-write");
    } else if (draws.chance(fault.lostResponseRate ?? 0)) {
      scheduler.at(nowMs + halfMs, null, () => execute(fault));
      fail("bucket-response-lost");
    } else {
      if (fault.delayMs !== undefined) this.#tookEffect("bucket-delayed", machine);
      scheduler.at(nowMs + halfMs, null, () => caller.respond(halfMs, execute(fault)));
    }
  }

  #faultOf(request: BucketRequest): BucketFault {
    return [...this.#faults]
      .filter(({ machine = request.machine, when }) => machine === request.machine && when?.(request) !== false)
      .reduce((merged, fault) => ({ ...merged, ...fault }), {});
  }

  #tookEffect(effect: BucketEffect, machine: string): void {
    this.disturbedMs.set(machine, this.scheduler.nowMs);
    this.onEffect(effect, machine);
  }

  #change(request: BucketRequest, bytes: Uint8Array | undefined, { quotaBytes }: BucketFault): void | ObjectStoreError {
    const { machine, key } = request;
    if (bytes !== undefined && quotaBytes !== undefined && this.usedBytes + bytes.length > quotaBytes) {
      this.onEffect("bucket-full", machine);
      return new ObjectStoreError("denied", `cannot put ${key}: the bucket is full`);
    }
    const previous = this.objects.get(key);
    this.#originals.delete(key);
    if (bytes !== undefined) this.objects.set(key, bytes);
    else if (!this.objects.delete(key)) return;
    this.onChange(request, previous);
  }

  #read({ machine, key, range }: BucketRequest, fault: BucketFault): Uint8Array | ObjectStoreError {
    const stored = this.objects.get(key);
    if (stored === undefined) return new ObjectStoreError("missing", `the bucket has no object ${key}`);
    if (fault.archived?.has(key) === true) {
      this.#tookEffect("bucket-archived", machine);
      return new ObjectStoreError("denied", `cannot get ${key}: the object is archived`);
    }
    const bytes = new Uint8Array(stored.subarray(range?.start, range?.end));
    if (bytes.length > 0 && this.draws.chance(fault.corruptRate ?? 0)) {
      const position = this.draws.below(bytes.length);
      bytes[position] = (bytes[position] ?? 0) ^ (1 << this.draws.below(8));
      this.#tookEffect("bucket-corrupt-read", machine);
    }
    return bytes;
  }

  #page(prefix: string, after: string): ObjectPage {
    const keys = this.keys(prefix).filter((key) => key > after);
    return {
      objects: keys.slice(0, this.pageSize).map((key) => ({ key, bytes: this.objects.get(key)?.length ?? 0 })),
      isTruncated: keys.length >= this.pageSize,
    };
  }
}
