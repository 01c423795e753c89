/** Finds out by a single connection attempt whether anything listens at an address. */
import type { RpcAddress } from "./rpc.js";
import { type Network, NetworkFault, type NetworkFaultCode, NoSuchName } from "./network.js";

/** Null: the connection was accepted. "nameless": a name server says that the name does not exist. */
export type DialEnd = NetworkFaultCode | "nameless" | null;

export async function dialOnce(network: Network, address: RpcAddress, timeoutMs: number): Promise<DialEnd> {
  try {
    (await network.connect({ host: address.host, port: address.port, timeoutMs, anew: true })).destroy(); // an old address without a listener would prove nothing
    return null;
  } catch (error) {
    if (!(error instanceof NetworkFault)) throw error;
    return error instanceof NoSuchName ? "nameless" : error.code;
  }
}

/** The host refuses the connection, or the name does not exist. A timeout proves nothing: a firewall or a dead name server looks the same. */
export const isAbsent = (end: DialEnd): boolean => end === "nameless" || end === "refused";

/** Could more than half of these run? */
export function majorityMayRun({ count, absent }: { readonly count: number; readonly absent: number }): boolean {
  return count - absent >= Math.floor(count / 2) + 1;
}
