/**
 * Records the offsets that a log directory deleted early because of disk pressure. Entries are kept for a day, across
 * restarts, so that the CLI and the console can report them.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Clock } from "../../../platform/world/clock.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { readSmallFile } from "../../log/files/small-files.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";

const FILE = "deleted-early.json";
const KEPT_MS = 86_400_000;

/** The combined early deletions of one partition that were less than a day apart. Times are wall-clock times. */
export interface EarlyDeletion {
  readonly topicId: Uuid;
  readonly partition: number;
  /** The deleted offset range; `to` is exclusive. Normal retention may have deleted part of the range. */
  readonly from: number;
  readonly to: number;
  readonly records: number;
  readonly bytes: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

export class EarlyDeletions {
  readonly #byPartition = new Map<string, EarlyDeletion>();

  constructor(
    readonly clock: Clock,
    readonly directory: Pick<LogDirectory, "disk" | "path">,
  ) {}

  /** @throws DiskFault */
  load(): void {
    const bytes = readSmallFile(this.directory.disk, `${this.directory.path}/${FILE}`);
    for (const one of decode(bytes)) this.#byPartition.set(keyOf(one), one);
  }

  get recent(): readonly EarlyDeletion[] {
    const sinceMs = this.clock.wallMs() - KEPT_MS;
    return [...this.#byPartition.values()].filter(({ lastMs }) => lastMs > sinceMs);
  }

  add(deleted: Pick<EarlyDeletion, "topicId" | "partition" | "from" | "to" | "bytes">): void {
    const lastMs = this.clock.wallMs();
    const known = this.#byPartition.get(keyOf(deleted));
    const before = known !== undefined && known.lastMs > lastMs - KEPT_MS ? known : null;
    this.#byPartition.set(keyOf(deleted), {
      ...deleted,
      from: before?.from ?? deleted.from,
      records: (before?.records ?? 0) + deleted.to - deleted.from,
      bytes: (before?.bytes ?? 0) + deleted.bytes,
      firstMs: before?.firstMs ?? lastMs,
      lastMs,
    });
  }

  /** Writes the file. If the disk is full, the write is retried after the next deletion. */
  async save(): Promise<void> {
    const { recent } = this;
    this.#byPartition.clear();
    for (const one of recent) this.#byPartition.set(keyOf(one), one);
    const { disk, path } = this.directory;
    await unlessExhausted(() => writeFileAtomically(disk, `${path}/${FILE}`, Buffer.from(JSON.stringify(recent))));
  }
}

const keyOf = ({ topicId, partition }: Pick<EarlyDeletion, "topicId" | "partition">) => `${topicId}/${partition}`;

const NUMBERS = ["partition", "from", "to", "records", "bytes", "firstMs", "lastMs"] as const;

/** Skips corrupt entries, because the file is only informational. */
function decode(bytes: Uint8Array | null): readonly EarlyDeletion[] {
  const isWhole = (one: Partial<EarlyDeletion> | null): one is EarlyDeletion =>
    typeof one?.topicId === "string" && NUMBERS.every((name) => Number.isFinite(one[name]));
  try {
    const parsed: unknown = bytes === null ? [] : JSON.parse(Buffer.from(bytes).toString("utf8"));
    return Array.isArray(parsed) ? parsed.filter(isWhole) : [];
  } catch {
    return [];
  }
}
