/**
 * Keeps backups and pruning apart; any number of backups may run at once. A store has no locks, so each writes a file of its own, and then looks for those of the others: of
 * two that begin at once, one at least sees the other.
 *
 *   running/KIND-ID         written again and again while it runs
 *   running/KIND-ID.N       in its place, in a bucket that lets nothing be replaced
 *   running/ended-KIND-ID   where its files cannot be removed
 */
import { toHex } from "../../platform/base/bytes.js";
import { errorMessage } from "../../platform/base/realm.js";
import type { World } from "../../platform/world/world.js";
import { answered } from "../../client/cluster/errors.js";
import { UserError } from "../../client/cluster/errors.js";
import { isRefused, type Store } from "./store/store.js";

const RUNNING = "running/";
const ENDED = `${RUNNING}ended-`;
/** Whatever else is in the folder is not ours. The groups: whether it has ended, and the name of the process. */
const FILE = /^running\/(ended-)?((?:backup|prune)-[\da-f]{16})(?:\.\d+)?$/;
const REFRESH_MS = 30_000;
/** A file that was not refreshed for so long is of a process that has died. */
const STALE_MS = 5 * 60_000;

type Kind = "backup" | "prune";

export interface Running {
  /** Whether one of that kind runs elsewhere, by the store's clock. */
  sees(kind: Kind): Promise<boolean>;
  /** @throws UserError if the others may have taken this process for dead */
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
      if (!isRefused(error)) throw error;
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
        // The oldest first: after one that is locked, the others are too.
        for (const { key } of own === "prune" ? all.filter(isStale).sort((a, b) => a.modifiedMs - b.modifiedMs) : [])
          if ((await answered(store.remove(key))) === null) break;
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
      // If this fails too, its files go stale.
      if (isRefused(error)) await answered(store.put(ENDED + name, Buffer.from(`${clock.wallMs()}\n`)));
    }
  }
}
