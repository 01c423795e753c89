/** The Job implementation, which combines a record with its acquisition lock. */
import { errorMessage, isError } from "../../platform/base/cross-realm-type-checks.js";
import { asBuffer } from "../../protocol/records/batch.js";
import type { RecordView } from "../../protocol/records/record-reader.js";
import type { AcquisitionLock } from "./acquisition-lock.js";
import { checkedDelay, type LoopSettings, retryDelayMs } from "./options.js";
import { QueueError } from "./queue-error.js";
import type { Job } from "./types.js";

const REASON_MAX_CHARACTERS = 1_000;

const bufferOf = (bytes: Uint8Array | null) => bytes && asBuffer(bytes);

export class LockedJob implements Job {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: Job["headers"];
  readonly #lock: AcquisitionLock;
  readonly #settings: LoopSettings;

  constructor(
    lock: AcquisitionLock,
    record: RecordView,
    readonly deliveryCount: number,
    settings: LoopSettings,
  ) {
    this.#settings = settings;
    this.#lock = lock;
    this.topic = lock.partitionRef.topic;
    this.partition = lock.partitionRef.partition;
    this.offset = record.offset;
    this.timestamp = record.timestamp;
    this.key = bufferOf(record.key);
    this.value = bufferOf(record.value);
    this.headers = record.headers;
  }

  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  text(): string {
    return this.value?.toString() ?? "";
  }

  header(name: string): string | null {
    return bufferOf(this.headers.findLast(({ key }) => key === name)?.value ?? null)?.toString() ?? null;
  }

  json<Value = unknown>(): Value {
    return JSON.parse(this.text()) as Value;
  }

  done(): Promise<boolean> {
    return this.#lock.give({ type: "accept" });
  }

  /** @param given detects JavaScript callers that mistakenly pass a delay */
  retry(given?: unknown): Promise<boolean> {
    if (given !== undefined && !isError(given))
      throw new QueueError("misuse", "job.retry() takes no options: to delay the job, call job.retryLater(ms)");
    return this.#lock.give({ type: "release" });
  }

  retryLater(given?: number): void {
    const delayMs =
      given === undefined
        ? retryDelayMs(this.#settings, this.deliveryCount)
        : checkedDelay("the delay of job.retryLater()", given);
    void this.#lock.give({ type: "release", delayMs });
  }

  reject(reason?: string | Error): Promise<boolean> {
    const text = reason === undefined ? "" : errorMessage(reason).slice(0, REASON_MAX_CHARACTERS);
    return this.#lock.give({ type: "reject", ...(text !== "" && { reason: text }) });
  }
}
