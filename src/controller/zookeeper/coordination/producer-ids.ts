/** Blocks of producer ids: each broker takes its own from ZooKeeper by compare-and-set, without the controller. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Rejection } from "../../coordination/admin-command-types.js";
import type { ZooKeeper } from "../client/client.js";
import { PRODUCER_IDS } from "./paths.js";
import { fromJson, toJson } from "./znode-json-formats.js";

const BLOCK_IDS = 1000n;
const TRIES = 100;

export async function takeProducerIds(
  client: ZooKeeper | null,
  broker: NodeId,
): Promise<{ readonly ok: true; readonly first: bigint; readonly count: number } | Rejection> {
  for (let i = 0; client !== null && i < TRIES; i++) {
    const known = await client.get(PRODUCER_IDS);
    if (!known.ok && known.error !== "no-node") break;
    const first = known.ok
      ? BigInt(fromJson<{ readonly block_end: string }>(PRODUCER_IDS, known.value.data).block_end) + 1n
      : 0n;
    const data = toJson({
      version: 1,
      broker,
      block_start: String(first),
      block_end: String(first + BLOCK_IDS - 1n),
    });
    const taken = known.ok
      ? await client.set(PRODUCER_IDS, data, known.value.stat.version)
      : await client.create(PRODUCER_IDS, data);
    if (taken.ok) return { ok: true, first, count: Number(BLOCK_IDS) };
    // Retry only after losing a race with another broker.
    if (taken.error !== "bad-version" && taken.error !== "node-exists") break;
  }
  return { ok: false, error: "COORDINATOR_NOT_AVAILABLE", message: "could not allocate producer ids in ZooKeeper" };
}
