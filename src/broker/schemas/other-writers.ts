/** Signs that another program writes the registry's topic. Two writers would give one id to two schemas. */
import { Coalesced } from "../../platform/base/coalesced.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import { eachRecord } from "../../protocol/records/record.js";
import type { Clock } from "../../platform/world/clock.js";
import { SCHEMAS_TOPIC } from "./registry.js";

/** On each record that this registry writes. Confluent's ignores headers. */
export const OWN_HEADER = { key: "kontiki", value: null } as const;

/** How long nothing is written after a record of another writer. */
export const QUIET_MS = 10_000;
/** Less than `QUIET_MS`: Confluent's registry writes a record when it starts, which covers the time until its group is seen. */
const SURVEY_KEPT_MS = 5_000;

/** The groups of protocol type "sr" that have members: Confluent's registry and Karapace elect their writer in one. */
export interface RegistryGroups {
  readonly names: readonly string[];
  /** False if a coordinator has not answered. */
  readonly isComplete: boolean;
}

export class OtherWriters {
  #quietFromMs = -Infinity;
  #groups: readonly string[] = [];
  #surveyedMs = -Infinity;
  readonly #survey: Coalesced;

  constructor(
    readonly clock: Clock,
    registryGroups: () => Promise<RegistryGroups>,
  ) {
    this.#survey = new Coalesced(async () => {
      const beganMs = clock.nowMs();
      const { names, isComplete } = await registryGroups();
      if (isComplete || names.length > 0) this.#groups = names;
      this.#surveyedMs = beganMs;
    });
  }

  /** A batch that this leader has not written has come just now. */
  noteArrival(): void {
    this.#quietFromMs = this.clock.nowMs() + QUIET_MS;
  }

  /** A batch that was there before this leader began: only its timestamp says when it came. */
  noteStored(batch: Uint8Array, { maxTimestamp }: BatchHeader): void {
    const ageMs = this.clock.wallMs() - maxTimestamp;
    if (Math.abs(ageMs) >= QUIET_MS) return;
    const [first] = eachRecord(batch);
    if (first === undefined || first.headers.some(({ key }) => key === OWN_HEADER.key)) return;
    this.#quietFromMs = Math.max(this.#quietFromMs, this.clock.nowMs() + QUIET_MS - Math.max(0, ageMs));
  }

  /** Looks for other registries, unless that was done a moment ago. */
  async survey(): Promise<void> {
    if (this.clock.nowMs() - this.#surveyedMs >= SURVEY_KEPT_MS) await this.#survey.run();
  }

  /** Why nothing may be written now; null if there is no reason. */
  get obstacle(): string | null {
    const [group] = this.#groups;
    if (group !== undefined)
      return (
        `Another schema registry runs on this cluster: the group ${JSON.stringify(group)} has members. To prevent duplicate ` +
        `schema ids, this registry is read-only. Use the other registry, or stop all its instances and try again.`
      );
    const leftMs = this.#quietFromMs - this.clock.nowMs();
    if (leftMs <= 0) return null;
    return (
      `Another program (a registry, a copy or a restore) recently wrote to the topic ${SCHEMAS_TOPIC}. ` +
      `If that program has finished, try again in ${Math.ceil(leftMs / 1_000)} s. Otherwise wait for it to finish, or stop it.`
    );
  }
}
