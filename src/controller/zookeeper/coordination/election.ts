/**
 * The broker that creates the ephemeral znode `/controller` is elected, and increments the epoch in that transaction.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ZooKeeper } from "../client/client.js";
import { CONTROLLER, CONTROLLER_EPOCH } from "./paths.js";
import { fromJson, toJson, ZnodeError } from "./znode-json-formats.js";
import type { Fence } from "./znode-log.js";

/** `taken` means that another broker is the controller. After `unknown`, the attempt should be retried. */
export type Claim = { readonly kind: "won"; readonly fence: Fence } | { readonly kind: "taken" | "unknown" };

/** @throws ZnodeError */
export async function claimControl(client: ZooKeeper, id: NodeId, wallMs: number): Promise<Claim> {
  const known = await client.get(CONTROLLER_EPOCH);
  if (!known.ok && known.error !== "no-node") return { kind: "unknown" };
  const epoch = known.ok ? epochIn(known.value.data) + 1 : 1;
  const version = known.ok ? known.value.stat.version : -1;
  const data = Buffer.from(String(epoch));
  const claim = await client.multi([
    {
      kind: "create",
      path: CONTROLLER,
      data: toJson({ version: 1, brokerid: id, timestamp: String(wallMs) }),
      ephemeral: true,
    },
    known.ok
      ? { kind: "setData", path: CONTROLLER_EPOCH, data, version }
      : { kind: "create", path: CONTROLLER_EPOCH, data },
  ]);
  if (claim.ok) return { kind: "won", fence: { epoch, version: version + 1 } };
  if (claim.error === "node-exists" && claim.at === 0) return { kind: "taken" };
  return { kind: "unknown" };
}

/**
 * Deletes a stale `/controller` znode with this broker's id. It may come from an attempt whose response was lost, or
 * from a previous process whose session has not expired. The disk lock proves that such a process has exited.
 */
export async function resignControl(client: ZooKeeper, id: NodeId): Promise<void> {
  const found = await client.get(CONTROLLER);
  if (found.ok && brokerIn(found.value.data) === id) await client.delete(CONTROLLER, found.value.stat.version);
}

/** Returns the controller's id, null if there is no controller, or undefined if the read failed. */
export async function whoControls(client: ZooKeeper): Promise<NodeId | null | undefined> {
  const found = await client.get(CONTROLLER);
  if (found.ok) return brokerIn(found.value.data);
  return found.error === "no-node" ? null : undefined;
}

/** @throws ZnodeError */
export function brokerIn(data: Uint8Array): NodeId {
  return fromJson<{ readonly brokerid: NodeId }>(CONTROLLER, data).brokerid;
}

/** @throws ZnodeError */
export function epochIn(data: Uint8Array): number {
  const text = Buffer.from(data).toString("utf8");
  if (!/^\d{1,9}$/.test(text))
    throw new ZnodeError(`${CONTROLLER_EPOCH} in ZooKeeper is not a number: ${text.slice(0, 80)}`);
  return Number(text);
}
