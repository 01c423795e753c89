/** Describes the memory shares that are full or nearly so, for the log, `kontiki status` and `kontiki explain`. */
import { sizeText } from "../../platform/format/sizes.js";
import type { MemoryClient, MemoryShare } from "../../platform/world/memory-budget.js";
import type { ShareName } from "../../platform/world/memory-budget-split.js";
import type { World } from "../../platform/world/world.js";

/** A share is reported as full for this long after a rejection, and logged at most this often. */
export const REJECTING_MS = 60_000;
const NEARLY_FULL = 0.8;

const MORE_MEMORY = "give every broker more memory";
const ADVICE: { readonly [Name in ShareName]?: string } = {
  producers:
    'reuse producers instead of creating one per request, and expire those idle for ten minutes with "kontiki brokers alter --config producer.id.expiration.ms=600000"',
  transactions:
    "reuse transactional ids, and restart the brokers with lower values of transactional.id.expiration.ms and transaction.remove.expired.transaction.cleanup.interval.ms",
  groups: "reuse group ids, and delete the groups that are no longer used",
  "share-state": "delete the share groups that are no longer used",
  "share-sessions": "stop the share consumers that are not needed, or subscribe them to fewer partitions",
  schemas: "permanently delete the subjects that are no longer used",
  requests: "send smaller requests",
  connections: "reuse connections",
  partitions: "delete topics, or move partitions to more brokers",
};

export function memoryPressure({ memoryBudget, clock }: Pick<World, "memoryBudget" | "clock">) {
  return Object.values(memoryBudget.shares).flatMap((share) => {
    const isRejecting = clock.nowMs() - (share.lastRejection?.atMs ?? -Infinity) < REJECTING_MS;
    // Caches and buffers are meant to be full.
    const isNearlyFull = (isLasting(share) || share.name === "connections") && share.fillRatio() > NEARLY_FULL;
    return isRejecting || isNearlyFull ? [describeShare(share, isRejecting)] : [];
  });
}

export function describeShare(share: MemoryShare, isRejecting: boolean) {
  const { name, usedBytes, limitBytes, lastRejection } = share;
  const top = share.clients.top(usedBytes);
  const culprit =
    top !== null
      ? `${clientText(top.client)} caused ${Math.floor(100 * top.fraction)} % of its recent growth`
      : isRejecting && lastRejection !== null
        ? `no single client was identified as the cause; the last rejected request came from ${clientText(lastRejection.client)}`
        : "";
  const state = isRejecting ? "is exhausted, and requests that require more memory are rejected" : levelText(share);
  const fixed = share.fixedLimit();
  const subject =
    fixed === null ? `memory for ${name} (${limitText(share)})` : `the fixed limit for the ${name} of ${fixed.name}`;
  const detail = `${subject} ${state}${culprit === "" ? "" : `: ${culprit}`}`;
  const advice = [ADVICE[name], fixed === null ? MORE_MEMORY : "spread them over more partitions"]
    .filter(Boolean)
    .join("; or ");
  return { share: name, usedBytes, limitBytes, isRejecting, detail, advice };
}

function limitText(share: MemoryShare): string {
  const { loweredBy } = share;
  const reserve = share.weight > 1 ? ", including a reserve for failovers" : "";
  return `${sizeText(share.limitBytes)}${loweredBy === null ? "" : `, lowered by ${loweredBy}`}${reserve}`;
}

const isLasting = (share: MemoryShare) => share.isState || share.name === "partitions";

function levelText(share: MemoryShare): string {
  if (isOverLimit(share)) return `is exceeded by stored state (${sizeText(share.usedBytes)}), so the heap may run out`;
  return share.isState || share.fillRatio() < 1 ? "is nearly exhausted" : "is exhausted";
}

/** Stored state is loaded regardless of the limit, for example after the broker's memory was lowered. */
export function isOverLimit(share: MemoryShare): boolean {
  return isLasting(share) && share.usedBytes > share.limitBytes;
}

function clientText({ principal, clientId, host }: MemoryClient): string {
  const from = host === "" ? "" : ` from ${host === "*" ? "several hosts" : host}`;
  return `client ${JSON.stringify(clientId.slice(0, 100))} (${principal.slice(0, 100)}${from})`;
}
