/** Detects other programs that write to the registry's topic. Two writers could assign the same id to two schemas. */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import { eachRecord } from "../../protocol/records/record-reader.js";
import type { Clock } from "../../platform/world/clock.js";
import { SCHEMAS_TOPIC } from "./registry-interfaces.js";

/** Marks each record that this registry writes. Confluent's registry ignores headers. */
export const OWN_HEADER = { key: "kontiki", value: null } as const;

/** How long writes are blocked after a record from another writer. */
const QUIET_MS = 10_000;
/**
 * How long the group list is cached. Confluent's registry writes a record at startup, so the longer `QUIET_MS` blocks
 * writes until its group is detected.
 */
const SCAN_CACHE_MS = 5_000;

/** The non-empty groups of protocol type "sr", which Confluent's registry and Karapace use to elect their writer. */
export interface RegistryGroups {
  readonly names: readonly string[];
  /** False if a coordinator did not respond. */
  readonly isComplete: boolean;
}

export class ExternalWriterDetector {
  #quietFromMs = -Infinity;
  #groups: readonly string[] = [];
  #scannedMs = -Infinity;
  readonly #scan: CoalescedTask;

  constructor(
    readonly clock: Clock,
    registryGroups: () => Promise<RegistryGroups>,
  ) {
    this.#scan = new CoalescedTask(async () => {
      const beganMs = clock.nowMs();
      const { names, isComplete } = await registryGroups();
      if (isComplete || names.length > 0) this.#groups = names;
      this.#scannedMs = beganMs;
    });
  }

  /** Records that another writer has just appended a batch. */
  noteArrival(): void {
    this.#quietFromMs = this.clock.nowMs() + QUIET_MS;
  }

  /** Checks a batch that predates this leader. Its age is known only from its timestamp. */
  noteStored(batch: Uint8Array, { maxTimestamp }: BatchHeader): void {
    const ageMs = this.clock.wallMs() - maxTimestamp;
    if (Math.abs(ageMs) >= QUIET_MS) return;
    const [first] = eachRecord(batch);
    if (first === undefined || first.headers.some(({ key }) => key === OWN_HEADER.key)) return;
    this.#quietFromMs = Math.max(this.#quietFromMs, this.clock.nowMs() + QUIET_MS - Math.max(0, ageMs));
  }

  /** Checks for other registries, unless the last result is still fresh. */
  async scan(): Promise<void> {
    if (this.clock.nowMs() - this.#scannedMs >= SCAN_CACHE_MS) await this.#scan.run();
  }

  /** The reason why writes are blocked, or null if they are allowed. */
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
