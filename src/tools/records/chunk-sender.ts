/** `kontiki produce` sends its input in rounds and awaits each, so that an error can list the lines it wrote. */
import { groupBy } from "../../platform/base/group-by.js";
import type { CodecName } from "../../protocol/records/batch.js";
import type { NewRecord } from "../../protocol/records/build-batch.js";
import type { ProducerId } from "../../client/admin/producers.js";
import { UserError } from "../../client/cluster/errors.js";
import { faultText } from "../../client/cluster/connection-error-messages.js";
import { type Outcome, Producer, type Route } from "../../client/producer/producer.js";
import { NO_SCHEMA_ID } from "../../platform/base/stable-error-message-phrases.js";
import { RetryNotes } from "../common/retry-notes.js";
import type { Fields } from "./parse-json-record.js";
import { spansOf, type WrittenLines } from "./written-lines.js";
import { StopSignal } from "./read-ahead.js";

const GIVE_UP_MS = 60_000;
const NOTE_MS = 2_500;
/** After Ctrl-C batches in flight have this long to be acknowledged. */
const STOP_MS = 1_000;

export interface Line {
  /** The 1-based line number. */
  readonly number: number;
  /** Null if the line has no record, such as a blank line between JSON objects. */
  readonly record: NewRecord | null;
  /** If omitted, the record is partitioned by key. */
  readonly partition?: number | undefined;
  /** Set for a record from JSON input. */
  readonly saved?: Saved | undefined;
}

/** Information from a JSON line about where its record was saved from. */
export interface Saved {
  readonly line: Uint8Array;
  readonly fields: Fields;
  readonly topic: string | undefined;
  readonly partition: number | undefined;
  readonly transaction: "aborted" | "pending" | undefined;
  /** The parts that the line also has in `decoded`. */
  readonly decodedParts: readonly ("key" | "value")[];
  /** Whether an option or a schema has replaced the key's bytes, and so its hash. */
  readonly isKeyChanged: boolean;
}

interface Context {
  readonly maxBytes: number;
  readonly codec?: CodecName;
  readonly stop: Promise<void> | undefined;
  readonly tally: WrittenLines;
  readonly note: (text: string) => void;
}

export class ChunkSender {
  readonly #producer: Producer;
  readonly #stopping: StopSignal;
  readonly #retryNotes = new RetryNotes();

  constructor(
    route: Route,
    id: ProducerId,
    private readonly context: Context,
  ) {
    const { maxBytes, codec, stop } = context;
    const onRetry = (error: UserError, lastedMs: number) => this.#noteFault(error, lastedMs);
    this.#producer = new Producer(route, id, { giveUpMs: GIVE_UP_MS, maxBytes, codec, onRetry });
    this.#stopping = new StopSignal(stop?.then(() => route.cluster.clock.sleep(STOP_MS)));
  }

  /** @throws UserError for rejected or failed lines, once all others are acknowledged, or if the command is stopped */
  async send(lines: readonly Line[]): Promise<void> {
    const { tally } = this.context;
    this.#retryNotes.reset();
    const outcomes = new Array<Outcome | undefined>(lines.length);
    const all = () =>
      new Promise<void>((resolve) => {
        let left = lines.length;
        for (const [i, { record, partition }] of lines.entries()) {
          const settle = (outcome?: Outcome) => {
            outcomes[i] = outcome;
            if (--left === 0) resolve();
          };
          if (record === null) settle();
          else this.#producer.send({ record, settle }, partition);
        }
        if (left === 0) resolve();
      });
    let failure: Error | null = await this.#stopping.during(all).then(
      () => null,
      (error: Error) => error,
    );
    if (failure !== null) this.#producer.close(failure);
    else if (outcomes.every((outcome) => outcome === undefined || outcome.kind === "written"))
      return tally.passed(lines.length);
    const rejected: { readonly number: number; readonly reason: string }[] = [];
    for (const [i, { number }] of lines.entries()) {
      const outcome = outcomes[i];
      if (outcome?.kind === "written") tally.acknowledged.add(number);
      else if (outcome?.kind === "refused") rejected.push({ number, reason: outcome.reason });
      else if (outcome?.kind === "failed") {
        failure ??= outcome.error;
        if (outcome.isInDoubt) tally.unknown.add(number);
      }
    }
    const reasons = [...groupBy(rejected, ({ reason }) => reason)].map(
      ([reason, ones]) => `${tally.names(spansOf(ones.map(({ number }) => number)))}: ${withAdvice(reason)}`,
    );
    throw failure ?? new UserError(reasons.join("\n  "));
  }

  /** Reports a persistent error while retrying, because the user may be waiting. */
  #noteFault({ message: whole, fault }: UserError, lastedMs: number): void {
    const lastAttempt = fault?.code === "no-broker" ? fault.attempts.at(-1) : undefined;
    const { connectOptions, aim } = this.#producer.route.cluster;
    const message = lastAttempt === undefined ? whole : (connectOptions.wording ?? faultText)(lastAttempt, aim);
    if (lastedMs < NOTE_MS || lastedMs >= GIVE_UP_MS || !this.#retryNotes.admit(message, connectOptions.clock.nowMs()))
      return;
    this.context.note(`${message}: trying again for ${Math.ceil((GIVE_UP_MS - lastedMs) / 1000)} s`);
  }
}

/** Appends the relevant command-line option, which the broker's generic error message does not mention. */
export function withAdvice(reason: string): string {
  const part = new RegExp(`\\bthe (key|value) ${NO_SCHEMA_ID}`).exec(reason)?.[1];
  if (part === undefined) return reason;
  return `${reason}; use ${part === "key" ? "--key-schema" : "--schema"} to encode JSON input with the topic's schema`;
}
