/**
 * Keeps backups and pruning apart; any number of backups may run at once. A store has no locks, so each writes a file of its own, and then looks for those of the others: of
 * two that begin at once, one at least sees the other.
 */
import { toHex } from "../../base/bytes.js";
import type { World } from "../../world/world.js";
import { CliError } from "../errors.js";
import type { Store } from "./store/store.js";

const RUNNING = "running/";
const REFRESH_MS = 30_000;
/** A file that was not refreshed for so long is of a process that has died. */
const STALE_MS = 5 * 60_000;

type Kind = "backup" | "prune";

export interface Running {
  /** Whether one of that kind runs elsewhere, by the store's clock. */
  sees(kind: Kind): Promise<boolean>;
  /** @throws CliError if the others may have taken this process for dead */
  check(): void;
}

export async function whileRunning<T>(
  store: Store,
  { clock, random }: Pick<World, "clock" | "random">,
  own: Kind,
  work: (running: Running) => Promise<T>,
): Promise<T> {
  const key = `${RUNNING}${own}-${toHex(random.bytes(8))}`;
  let [writtenMs, hasLapsed] = [clock.wallMs(), false];
  const isLapsed = () => (hasLapsed ||= clock.wallMs() - writtenMs > STALE_MS - REFRESH_MS);
  const write = async () => {
    const atMs = clock.wallMs();
    await store.put(key, Buffer.from(`${atMs}\n`));
    isLapsed();
    writtenMs = atMs;
  };
  await write();
  let writing = Promise.resolve();
  const refresh = () => {
    writing = writing.then(write).catch(() => undefined); // `check` tells if it lasts
    timer = clock.after(REFRESH_MS, refresh);
  };
  let timer = clock.after(REFRESH_MS, refresh);
  try {
    return await work({
      async sees(kind) {
        const all = await store.list(RUNNING);
        const nowMs = all.find((one) => one.key === key)?.modifiedMs ?? clock.wallMs();
        const stale = all.filter((one) => nowMs - one.modifiedMs > STALE_MS);
        if (own === "prune") for (const one of stale) await store.remove(one.key);
        return all.some((one) => one.key !== key && !stale.includes(one) && one.key.startsWith(RUNNING + kind));
      },
      check() {
        if (isLapsed()) throw new CliError(`could not write to ${store.location} for minutes: run this again`);
      },
    });
  } finally {
    timer.cancel();
    await writing;
    await store.remove(key).catch(() => undefined); // a writer may lack the right to delete: the file goes stale
  }
}
