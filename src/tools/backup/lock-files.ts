/**
 * Mutual exclusion between backups and pruning. Any number of backups may run concurrently. A store has no locks, so
 * each process writes its own file and then lists the files of the others. If two processes start at the same time, at
 * least one sees the other.
 *
 *   running/KIND-ID         rewritten periodically while the process runs
 *   running/KIND-ID.N       written instead if the bucket forbids overwriting
 *   running/ended-KIND-ID   marks the process as finished if its files cannot be deleted
 */
import { toHex } from "../../platform/base/bytes.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { World } from "../../platform/world/world.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { UserError } from "../../client/cluster/errors.js";
import { isRejected, type Store } from "./store/store.js";

const RUNNING = "running/";
const ENDED = `${RUNNING}ended-`;
/** Matches Kontiki's own files in the directory. Captures the "ended-" prefix and the process name. */
const FILE = /^running\/(ended-)?((?:backup|prune)-[\da-f]{16})(?:\.\d+)?$/;
const REFRESH_MS = 30_000;
/** A file that has not been refreshed for this long belongs to a dead process. */
const STALE_MS = 5 * 60_000;

type Kind = "backup" | "prune";

export interface Running {
  /** Whether another process of this kind is running, according to the store's clock. */
  sees(kind: Kind): Promise<boolean>;
  /** @throws UserError if other processes may have considered this process dead */
  check(): void;
}

export async function whileRunning<T>(
  store: Store,
  { clock, random }: Pick<World, "clock" | "random">,
  own: Kind,
  work: (running: Running) => Promise<T>,
): Promise<T> {
  const name = `${own}-${toHex(random.bytes(8))}`;
  const first = RUNNING + name;
  const written = new Set<string>();
  let [writtenMs, hasLapsed, failure] = [clock.wallMs(), false, ""];
  const isLapsed = () => (hasLapsed ||= clock.wallMs() - writtenMs > STALE_MS - REFRESH_MS);
  const write = async (key: string) => {
    const atMs = clock.wallMs();
    await store.put(key, Buffer.from(`${atMs}\n`));
    written.add(key);
    isLapsed();
    writtenMs = atMs;
  };
  let added = 0;
  const writeAgain = async () => {
    try {
      if (added === 0) return await write(first);
    } catch (error) {
      if (!isRejected(error)) throw error;
    }
    await write(`${first}.${++added}`);
  };
  await write(first);
  let writing = Promise.resolve();
  const refresh = () => {
    writing = writing.then(writeAgain).catch((error: unknown) => void (failure = ` (${errorMessage(error)})`));
    timer = clock.after(REFRESH_MS, refresh);
  };
  let timer = clock.after(REFRESH_MS, refresh);
  try {
    return await work({
      async sees(kind) {
        const all = (await store.list(RUNNING)).flatMap((file) => {
          const [, ended, process] = FILE.exec(file.key) ?? [];
          return process === undefined ? [] : [{ ...file, process, isEnd: ended !== undefined }];
        });
        const ownTimes = all.filter(({ process }) => process === name).map(({ modifiedMs }) => modifiedMs);
        const nowMs = ownTimes.length === 0 ? clock.wallMs() : Math.max(...ownTimes);
        const isStale = ({ modifiedMs }: { readonly modifiedMs: number }) => nowMs - modifiedMs > STALE_MS;
        // Delete the oldest file first: if one is still locked, all newer files are too.
        for (const { key } of own === "prune" ? all.filter(isStale).sort((a, b) => a.modifiedMs - b.modifiedMs) : [])
          if ((await nullOnError(store.remove(key))) === null) break;
        const over = new Set([name, ...all.filter(({ isEnd }) => isEnd).map(({ process }) => process)]);
        return all.some((one) => one.process.startsWith(kind) && !over.has(one.process) && !isStale(one));
      },
      check() {
        if (isLapsed())
          throw new UserError(
            `could not write to ${store.location} for several minutes${failure}: run this command again`,
          );
      },
    });
  } finally {
    timer.cancel();
    await writing;
    try {
      for (const key of written) await store.remove(key);
    } catch (error) {
      // If this fails too, the process's files expire after `STALE_MS`.
      if (isRejected(error)) await nullOnError(store.put(ENDED + name, Buffer.from(`${clock.wallMs()}\n`)));
    }
  }
}
