/** Reports the state of ZooKeeper as seen through a broker's own connection, for diagrams. */
import { REPORT_MS } from "../../coordination/quorum-status-report.js";
import type { Znodes, ZooKeeperServer } from "../../../protocol/reports/quorum-view-types.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { Remote } from "../../../platform/world/network.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { ZkResult, ZooKeeper } from "../client/client.js";
import { brokerIn, epochIn } from "./election.js";
import { BROKERS, CONTROLLER, CONTROLLER_EPOCH } from "./paths.js";
import { ZnodeError } from "./znode-json-formats.js";

/** A client knows only the zxid of the server that it is connected to, and no server's role. */
export function serversSeenBy(client: ZooKeeper | null, servers: readonly Remote[]): readonly ZooKeeperServer[] {
  const connected = client?.connected ?? null;
  return servers.map((one) => ({
    name: addressText(one),
    absence: null,
    mode: null,
    zxid: connected?.server === one && connected.zxid > 0n ? halvesOf(connected.zxid) : null,
  }));
}

export function halvesOf(zxid: bigint): NonNullable<ZooKeeperServer["zxid"]> {
  return { epoch: Number(zxid >> 32n), counter: Number(BigInt.asUintN(32, zxid)) };
}

/** Returns null if ZooKeeper does not respond. Sends nothing while disconnected, since requests would pile up. */
export async function readZnodes(clock: Clock, client: ZooKeeper): Promise<Znodes | null> {
  if (client.state !== "connected") return null;
  const reads = Promise.all([client.get(CONTROLLER), client.get(CONTROLLER_EPOCH), client.children(BROKERS)]);
  const responses = await within(clock, REPORT_MS, reads, null);
  if (responses === null || responses.some((one) => !one.ok && one.error !== "no-node")) return null;
  const [controller, epoch, brokers] = responses;
  return znodesOf(
    { controller: valueOf(controller)?.data, epoch: valueOf(epoch)?.data },
    valueOf(brokers)?.names ?? [],
  );
}

/** Returns null if a znode cannot be parsed. @param data undefined for a znode that does not exist */
export function znodesOf(
  data: { readonly [znode in "controller" | "epoch"]: Uint8Array | undefined },
  brokers: Iterable<string>,
): Znodes | null {
  try {
    return {
      controller: data.controller === undefined ? null : brokerIn(data.controller),
      epoch: data.epoch === undefined ? 0 : epochIn(data.epoch),
      brokers: Array.from(brokers, Number)
        .filter(Number.isInteger)
        .sort((a, b) => a - b),
    };
  } catch (error) {
    if (error instanceof ZnodeError) return null;
    throw error;
  }
}

function valueOf<T>(response: ZkResult<T>): T | undefined {
  return response.ok ? response.value : undefined;
}
