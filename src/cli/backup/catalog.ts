/** The backups in a store. One counts once its manifest is there. */
import { table } from "../../base/table.js";
import { CliError } from "../errors.js";
import { timeText } from "../options.js";
import type { CommandResult } from "../output/result.js";
import { sizeText, someNames } from "../output/sizes.js";
import { eachAtOnce } from "./at-once.js";
import {
  Damaged,
  DATA,
  decodeHeader,
  decodeManifest,
  type Header,
  idOf,
  type Manifest,
  manifestKey,
  MANIFESTS,
  NEWLINE,
} from "./manifest.js";
import type { Store } from "./store/store.js";

export interface Catalog {
  /** The oldest first. */
  readonly headers: readonly Header[];
  /** Ids of those whose header cannot be read. */
  readonly damaged: readonly string[];
}

export async function readCatalog(store: Store): Promise<Catalog> {
  const ids = (await store.list(MANIFESTS)).flatMap(({ key }) => idOf(key) ?? []);
  const found = new Map<string, Header>();
  await eachAtOnce(ids, async (id) => {
    const parts: Uint8Array[] = [];
    for await (const part of store.stream(manifestKey(id))) {
      parts.push(part);
      if (part.includes(NEWLINE)) break;
    }
    try {
      found.set(id, decodeHeader(id, Buffer.concat(parts)));
    } catch (error) {
      if (!(error instanceof Damaged)) throw error;
    }
  });
  return { headers: ids.flatMap((id) => found.get(id) ?? []), damaged: ids.filter((id) => !found.has(id)) };
}

/** The same where there has to be a backup. */
export async function requireCatalog(store: Store): Promise<Catalog> {
  const catalog = await readCatalog(store);
  if (catalog.headers.length + catalog.damaged.length === 0)
    throw new CliError(`${store.location} has no backup: name the place that was given to "kontiki backup --to"`);
  return catalog;
}

/** @throws Damaged */
export async function readManifest(store: Store, id: string): Promise<Manifest> {
  const bytes = idOf(manifestKey(id)) === null ? null : await store.get(manifestKey(id));
  if (bytes === null) throw new CliError(`${store.location} has no backup ${id}; "kontiki backup list" shows them`);
  return decodeManifest(id, bytes);
}

/** The size of each data file, by key. */
export async function storedFiles(store: Store): Promise<Map<string, number>> {
  return new Map((await store.list(DATA)).map(({ key, bytes }) => [key, bytes]));
}

/** Backups of other topics or parts are another series. */
export const scopeOf = ({ scope, without }: Header): string => JSON.stringify([scope, without]);

export async function listBackups(store: Store): Promise<CommandResult> {
  const { headers, damaged } = await readCatalog(store);
  const rows = headers.map(({ id, pointMs, topics, bytes, scope, without, warnings }) => [
    id,
    timeText(pointMs),
    topics.length,
    { figure: sizeText(bytes) },
    [
      ...(scope === null ? [] : [`only ${someNames(scope, 3)}`]),
      ...(without.length === 0 ? [] : [`without ${without.join(", ")}`]),
      ...warnings,
    ].join("; "),
  ]);
  const all = [...rows, ...damaged.map((id) => [id, "-", "-", "-", "its manifest is damaged"])];
  const text = table(["BACKUP", "CONSISTENT AT", "TOPICS", "SIZE", "NOTES"], all);
  return { text: all.length === 0 ? `${store.location} has no backup` : text, data: { backups: headers, damaged } };
}
