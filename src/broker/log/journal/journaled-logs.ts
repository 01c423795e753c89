/**
 * Lists the logs that the journal may contain. A damaged frame does not show whose records it held, so without this
 * list, one torn frame would put every log of the directory in doubt. A log syncs its segment directly until its name
 * is durable here, so no write waits for the list.
 *
 * The first line is the journal id, which every generation id repeats. Version 0.6.0 ignores this file, so a list that
 * a rollback has left behind must not be applied to a journal that it wrote.
 */
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { JOURNAL_LOGS } from "../files/file-names.js";
import { decodeNames, encodeNames } from "../files/name-list.js";
import { readAroundErrors } from "../files/unreadable-sectors.js";
import type { JournalServices } from "./journal-file.js";
import { JOURNAL_ID_BYTES } from "./journal-format.js";

/** A log stays listed for this many calls of `prune` after its last use, so that a slow writer is listed only once. */
const UNUSED_PERIODS_MAX = 6;
/** The file is rewritten as a whole, so the pause between two writes grows with it. */
const PAUSE_PER_NAME_MS = 0.1;

export class JournaledLogs {
  readonly journalId: string;
  /** The period of each log's last use. Invariant: the file on disk has all of these names. */
  readonly #listed = new Map<string, number>();
  readonly #wanted = new Set<string>();
  #period = 0;
  #state: "created" | "open" | "removed" = "created";
  #writing: Promise<unknown> | null = null;
  #nextWriteMs = 0;

  constructor(readonly services: JournalServices) {
    this.journalId = Buffer.from(services.world.random.bytes(JOURNAL_ID_BYTES)).toString("hex");
  }

  has(key: string): boolean {
    return this.#listed.has(key);
  }

  /** @returns whether the log is listed. If not, it will be soon. */
  use(key: string): boolean {
    if (this.#listed.has(key)) {
      this.#listed.set(key, this.#period);
      return true;
    }
    this.#wanted.add(key);
    this.#write();
    return false;
  }

  /** Allows writes. The first one also makes the directory entries of the journal's other files durable. */
  open(): void {
    this.#state = "open";
    this.#write();
  }

  /** Called periodically. @param members the logs that are in a frame that recovery would replay, or wait for one */
  prune(members: Iterable<{ readonly key: string }>): void {
    for (const { key } of members) this.#listed.set(key, this.#period);
    const { size } = this.#listed;
    for (const [key, period] of this.#listed) if (this.#period - period >= UNUSED_PERIODS_MAX) this.#listed.delete(key);
    this.#period++;
    if (this.#listed.size < size) this.#write();
  }

  async remove(): Promise<void> {
    this.#state = "removed";
    await this.#writing;
    await removeJournaledLogs(this.services.disk, this.services.diskSpace.path);
  }

  /** A skipped or failed write is repeated when an unlisted log next asks. */
  #write(): void {
    const { world, disk, diskSpace } = this.services;
    if (this.#state !== "open" || this.#writing !== null || world.clock.nowMs() < this.#nextWriteMs) return;
    const added = [...this.#wanted];
    const names = [this.journalId, ...this.#listed.keys(), ...added];
    this.#writing = unlessExhausted(async () => {
      await writeFileAtomically(disk, `${diskSpace.path}/${JOURNAL_LOGS}`, encodeNames(names));
      for (const key of added) {
        this.#listed.set(key, this.#period);
        this.#wanted.delete(key);
      }
    }).then(() => {
      this.#writing = null;
      this.#nextWriteMs = world.clock.nowMs() + Math.floor(names.length * PAUSE_PER_NAME_MS);
    });
    world.own(this.#writing, "listing the journal's logs");
  }
}

/** @returns the names of the partition directories, or null unless the file is intact and belongs to this journal */
export async function readJournaledLogs(
  disk: Disk,
  directory: string,
  journalIds: readonly string[],
): Promise<ReadonlySet<string> | null> {
  const [id, ...keys] = decodeNames(await readAroundErrors(disk, `${directory}/${JOURNAL_LOGS}`)) ?? [];
  return journalIds.length > 0 && journalIds.every((one) => one === id) ? new Set(keys) : null;
}

/** The caller must sync the directory. */
export async function removeJournaledLogs(disk: Disk, directory: string): Promise<void> {
  for (const name of [JOURNAL_LOGS, `${JOURNAL_LOGS}.tmp`]) await disk.unlink(`${directory}/${name}`);
}
