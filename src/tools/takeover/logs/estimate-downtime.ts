/** Estimates how long a node serves no client, from the end of Kafka's shutdown to the end of its own first start. */
import { counted } from "../../../platform/base/plurals.js";
import { durationText } from "../../../platform/format/durations.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { DiskNeeds } from "./disk-space.js";
import type { FoundLog } from "./scan-log.js";

/** These are rounded up from test/harness/foreign/takeover/measure.mjs. */
const START_MS = 3_000;
const FILE_MS = 1;
/** The baseline of a common cloud volume. The dry run's own speed would mostly be that of the page cache. */
const BYTES_PER_SECOND = 125 * 1024 * 1024;

export function downtimeNote(logs: readonly FoundLog[], needs: readonly DiskNeeds[], isRunning: boolean): string {
  const files = needs.reduce((sum, one) => sum + one.files + one.links, 0);
  const copied = needs.reduce((sum, one) => sum + one.copiedBytes, 0);
  const read = logs.reduce((sum, { inventory }) => sum + inventory.bytes, 0);
  const seconds = Math.ceil((START_MS + files * FILE_MS) / 1000 + (read + 2 * copied) / BYTES_PER_SECOND);
  return `estimated downtime of this node after ${isRunning ? "a clean shutdown" : "the shutdown"}: ${durationText(seconds * 1000)}, to create ${counted(files, "file")}, read ${sizeText(read)} and copy ${sizeText(copied)} at ${sizeText(BYTES_PER_SECOND)}/s`;
}
