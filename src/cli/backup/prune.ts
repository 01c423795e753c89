/** `kontiki backup prune`: removes old manifests, and then the data files that no manifest names. */
import { counted } from "../../base/counted.js";
import { groupBy } from "../../base/group-by.js";
import type { World } from "../../world/world.js";
import { answered } from "../client/faults.js";
import { CliError } from "../errors.js";
import { sizeText } from "../output/sizes.js";
import { eachAtOnce } from "./at-once.js";
import { readManifest, requireCatalog, scopeOf, storedFiles } from "./catalog.js";
import { chunkKey, Damaged, type Header, manifestKey, sum } from "./manifest.js";
import { whileRunning } from "./running.js";
import type { Store } from "./store/store.js";

const UNFINISHED_MS = 86_400_000;
/** Whatever else is in the folder is not ours. */
const DATA_FILE = /^data\/[^/]+\/\d+\/\d{20}\.[\da-f]{32}\.log$/;

/** A backup stays if either says so. */
export interface Keep {
  readonly keep?: number | undefined;
  readonly keepWithin?: number | undefined;
}

/** Of each series the newest always stays, and so does the newest without warnings. @param headers the oldest first */
export function expired(headers: readonly Header[], { keep = 1, keepWithin = 0 }: Keep, nowMs: number) {
  return [...groupBy(headers, scopeOf).values()]
    .flatMap((series) => {
      const sound = series.findLast(({ warnings }) => warnings.length === 0);
      return series.slice(0, -Math.max(1, keep)).filter((one) => one !== sound);
    })
    .filter(({ pointMs }) => keepWithin === 0 || nowMs - pointMs > keepWithin);
}

/** @param options.spare the id of a backup that stays in any case */
export async function prune(
  store: Store,
  world: Pick<World, "clock" | "random">,
  options: Keep & { readonly dryRun?: boolean | undefined; readonly spare?: string },
) {
  const { dryRun = false } = options;
  return whileRunning(store, world, "prune", async (running) => {
    const isBusy = (await running.sees("backup")) || (await running.sees("prune"));
    if (isBusy) {
      const text = "nothing was removed: a backup or another prune is running, or was killed within 5 minutes";
      return { text, data: { skipped: true, backups: [], files: 0, bytes: 0 } };
    }
    const { headers, damaged } = await requireCatalog(store);
    const old = expired(headers, options, world.clock.wallMs()).filter(({ id }) => id !== options.spare);
    const unused = await storedFiles(store);
    for (const id of [...damaged, ...headers.filter((one) => !old.includes(one)).map((one) => one.id)]) {
      const { logs } = await readManifest(store, id).catch((error: unknown) => {
        if (!(error instanceof Damaged)) throw error;
        throw new CliError(`nothing was removed: ${error.message}, so the files that it needs are unknown; delete it`);
      });
      for (const log of logs) for (const chunk of log.chunks) unused.delete(chunkKey(log, chunk));
    }
    const files = [...unused].filter(([key]) => DATA_FILE.test(key));
    const remove = async (key: string) => {
      running.check();
      if (!dryRun) await store.remove(key);
    };
    await eachAtOnce(old, ({ id }) => remove(manifestKey(id)));
    await eachAtOnce(files, ([key]) => remove(key));
    const clearing = dryRun ? Promise.resolve(0) : store.removeUnfinished(world.clock.wallMs() - UNFINISHED_MS);
    const hint = (await answered(clearing)) === null ? "; unfinished uploads could not be cleared" : ""; // many policies forbid it
    const bytes = sum(files, ([, size]) => size);
    const what = `${counted(old.length, "backup")} and ${counted(files.length, "data file")} (${sizeText(bytes)})`;
    return {
      text: `${dryRun ? "would remove" : "removed"} ${what}; ${counted(headers.length - old.length, "backup")} left${hint}`,
      data: { skipped: false, backups: old.map(({ id }) => id), files: files.length, bytes },
    };
  });
}
