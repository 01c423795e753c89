/** Finds a `kontiki dev` on this machine by the client port of any of its nodes, to advise `kontiki revive`. */
import { isLoopback } from "../../node/addresses.js";
import { isNameServed } from "../../platform/host/network/local-socket.js";
import type { Remote } from "../../platform/world/network.js";
import { DEFAULT_PORTS } from "./advice.js";
import { addresses } from "./input-values.js";

export const devSocketName = (port: number): string => `kontiki-dev-${port}`;

/** @returns the first of these addresses that belongs to a `kontiki dev` */
export async function devAmong(bootstrap: string): Promise<Remote | null> {
  for (const address of addresses(bootstrap))
    if (isLoopback(address.host) && (await isNameServed(devSocketName(address.port)))) return address;
  return null;
}

/** @param port of a node of the cluster */
export function reviveCommand(port: number, program: string): string {
  return `${program} revive${DEFAULT_PORTS.includes(port) ? "" : ` --bootstrap 127.0.0.1:${port}`}`;
}

/** The command that brings back a node of the cluster at these addresses; null unless `kontiki dev` runs it here. */
export async function reviveAdvice(bootstrap: string): Promise<string | null> {
  const dev = await devAmong(bootstrap);
  return dev === null ? null : reviveCommand(dev.port, "kontiki");
}
