/**
 * Detects a local `kontiki dev` cluster from the client port of any of its nodes, in order to suggest `kontiki revive`.
 */
import { isLoopback } from "../../node/parse-addresses.js";
import { isNameServed } from "../../platform/host/network/unix-socket-json-rpc.js";
import type { Remote } from "../../platform/world/network.js";
import { DEFAULT_PORTS } from "./suggested-commands.js";
import { addresses } from "./parse-option-values.js";

export const devSocketName = (port: number): string => `kontiki-dev-${port}`;

/** @returns the first of these addresses that belongs to a `kontiki dev` */
export async function devAmong(bootstrap: string): Promise<Remote | null> {
  for (const address of addresses(bootstrap))
    if (isLoopback(address.host) && (await isNameServed(devSocketName(address.port)))) return address;
  return null;
}

/** @param port the client port of any node in the cluster */
export function reviveCommand(port: number, program: string): string {
  return `${program} revive${DEFAULT_PORTS.includes(port) ? "" : ` --bootstrap 127.0.0.1:${port}`}`;
}

/** Returns the command that restarts a node of this cluster, or null unless it is a local `kontiki dev` cluster. */
export async function reviveAdvice(bootstrap: string): Promise<string | null> {
  const dev = await devAmong(bootstrap);
  return dev === null ? null : reviveCommand(dev.port, "kontiki");
}
