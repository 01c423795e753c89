/**
 * The files that a takeover stores next to `takeover.json` in the node's first directory:
 *
 * - takeover-plan: kept until the takeover is complete. Like the metadata log, it contains user credentials.
 * - takeover-ends.json: the end offsets of Kafka's logs, from which a rollback reports what was written since.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { unlinkDurably, writeFileAtomically } from "../../platform/world/atomic-file.js";
import type { Disk } from "../../platform/world/disk.js";
import { readText } from "./state-file.js";
import type { Agreement } from "./steps/agreed-plan.js";
import { pack, unpack } from "./steps/takeover-connection.js";
import { rejectTakeover } from "./steps/shared-takeover-errors.js";
import type { NodeBuilt } from "./types.js";

export const PLAN_FILE = "takeover-plan";
const ENDS_FILE = "takeover-ends.json";

export interface StoredPlan {
  readonly kind: "stored-plan";
  readonly agreement: Agreement;
  /** The `filesStamp` of Kafka's files when this node was scanned. */
  readonly stamp: string;
  /** Null until all files that this node builds from the plan are durable. */
  readonly built: NodeBuilt | null;
}

export interface LogEnd {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly start: number;
  readonly end: number;
  readonly bytes: number;
  /**
   * Whether the replica was in the initial ISR, so its records above the high watermark count too. Older versions omit
   * this field.
   */
  readonly isInSync?: boolean;
  /** The number of transaction markers that the takeover appended at `end`. */
  readonly markers?: number;
}

/** @throws TakeoverRejected if the file is corrupt */
export async function readPlan(disk: Disk, directory: string): Promise<StoredPlan | null> {
  const path = `${directory}/${PLAN_FILE}`;
  const bytes = await disk.readFile(path);
  if (bytes === null) return null;
  const advice = 'run "kontiki takeover undo" on every node, and repeat the takeover';
  return unpack<StoredPlan>(bytes) ?? rejectTakeover("plan-damaged", `${path} is corrupt: ${advice}`);
}

export function writePlan(disk: Disk, directory: string, stored: StoredPlan): Promise<void> {
  return writeFileAtomically(disk, `${directory}/${PLAN_FILE}`, pack(stored));
}

export async function removePlan(disk: Disk, directory: string): Promise<void> {
  if (await disk.exists(`${directory}/${PLAN_FILE}`)) await unlinkDurably(disk, `${directory}/${PLAN_FILE}`);
}

/** Reads the offsets of the migrated logs. @returns null if the build has not run, or the file is corrupt */
export async function readEnds(disk: Disk, directory: string): Promise<readonly LogEnd[] | null> {
  const text = await readText(disk, `${directory}/${ENDS_FILE}`);
  try {
    const ends: unknown = JSON.parse(text ?? "");
    return Array.isArray(ends) ? (ends as LogEnd[]) : null;
  } catch {
    return null;
  }
}

export function writeEnds(disk: Disk, directory: string, ends: readonly LogEnd[]): Promise<void> {
  return writeFileAtomically(disk, `${directory}/${ENDS_FILE}`, Buffer.from(`${JSON.stringify(ends)}\n`));
}
