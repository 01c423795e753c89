/** Finds out by a single connection attempt whether anything listens at an address. */
import type { RpcAddress } from "./rpc.js";
import { type Connection, type Network, NetworkFault, type NetworkFaultCode, NoSuchName } from "./network.js";

/** Null if the connection was accepted. "nameless" means that DNS reports no such name. */
export type DialEnd = NetworkFaultCode | "nameless" | null;

/** @param inspect determines the result for an accepted connection */
export async function dialOnce(
  network: Network,
  address: RpcAddress,
  timeoutMs: number,
  inspect?: (connection: Connection) => Promise<DialEnd>,
): Promise<DialEnd> {
  try {
    // Resolve the name again, because a refused connection at a stale address would prove nothing.
    const connection = await network.connect({ host: address.host, port: address.port, timeoutMs, forceNew: true });
    const end = inspect === undefined ? null : await inspect(connection);
    connection.destroy();
    return end;
  } catch (error) {
    if (!(error instanceof NetworkFault)) throw error;
    return error instanceof NoSuchName ? "nameless" : error.code;
  }
}

/**
 * The host refuses the connection, or the name does not exist. A timeout proves nothing: a firewall or a dead name
 * server looks the same.
 */
export const isAbsent = (end: DialEnd): boolean => end === "nameless" || end === "refused";

/** Whether a majority of `count` nodes could be running, given that `absent` of them are known to be down. */
export function majorityMayRun({ count, absent }: { readonly count: number; readonly absent: number }): boolean {
  return count - absent >= Math.floor(count / 2) + 1;
}
