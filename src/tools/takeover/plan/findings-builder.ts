/** Collects the errors and notes of the planning steps. Each cause is reported once, with all affected names. */
import { someNames } from "../../../platform/format/lists.js";
import type { Loss } from "../data-loss-acceptance.js";
import type { Findings, Rejection } from "../types.js";

/** Makes a message from a list of names. */
type Sentence = (names: string) => string;

interface Cause {
  /** Null for a note. */
  readonly code: string | null;
  readonly sentence: Sentence;
  readonly names: Set<string>;
}

export class FindingsBuilder {
  readonly #causes = new Map<string, Cause>();
  /** The input of `decideLosses`. They are not part of what `build` returns. */
  readonly losses: Loss[] = [];
  /** Leftover logs that Kafka is known to have discarded. */
  readonly explained: Loss[] = [];

  lose(loss: Loss): void {
    this.losses.push(loss);
  }

  reject(code: string, message: string): void {
    this.#add(code, () => message, "");
  }

  /** Calls with the same sentence are merged into one rejection. */
  rejectFor(name: string, code: string, sentence: Sentence): void {
    this.#add(code, sentence, name);
  }

  note(message: string): void {
    this.#add(null, () => message, "");
  }

  noteFor(name: string, sentence: Sentence): void {
    this.#add(null, sentence, name);
  }

  include({ refusals: rejections, notes }: Findings): void {
    for (const { code, message } of rejections) this.reject(code, message);
    for (const note of notes) this.note(note);
  }

  build(): Findings {
    const rejections: Rejection[] = [];
    const notes: string[] = [];
    for (const { code, sentence, names } of this.#causes.values()) {
      const message = sentence(someNames([...names]));
      if (code === null) notes.push(message);
      else rejections.push({ code, message });
    }
    return { refusals: rejections, notes };
  }

  #add(code: string | null, sentence: Sentence, name: string): void {
    const key = `${code} ${sentence("")}`;
    const cause = this.#causes.get(key) ?? { code, sentence, names: new Set<string>() };
    this.#causes.set(key, cause);
    cause.names.add(name);
  }
}

/** The workaround for most problems in a stopped Kafka, which repairs them itself when it runs. */
export const RUN_KAFKA_AGAIN = "start Kafka again, wait until all replicas are in sync, and shut Kafka down cleanly";
