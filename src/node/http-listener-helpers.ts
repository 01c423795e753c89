/**
 * HTTP listener helpers shared by the console and the schema registry, which both use a broker listener's
 * authentication settings.
 */
import { addressText } from "../platform/world/host-port-format.js";
import { NetworkFault } from "../platform/world/network.js";
import { type Address, isLoopback, isWildcard, readAddress } from "./parse-addresses.js";
import type { BrokerConfig, ListenerConfig } from "./config.js";
import { SettingsError } from "./settings.js";

export interface WebListener {
  readonly scheme: "http" | "https" | null;
  readonly at: Address;
}

/**
 * Parses an address. `8080` binds to loopback, and `:8080` to all interfaces.
 * @param forPath the advice to give if the address has a path
 * @throws SettingsError
 */
export function readWebListener(text: string, setting: string, forPath: string): WebListener {
  const [, given, rest = ""] = /^(?:(\w+):\/\/)?(.*?)\/?$/s.exec(text) ?? [];
  const scheme = given?.toLowerCase() ?? null;
  if (scheme !== null && scheme !== "http" && scheme !== "https")
    throw new SettingsError(`${setting}: ${text} must begin with https://, http://, or the host`);
  if (rest.includes("/")) throw new SettingsError(`${setting}: ${text} has a path: ${forPath}`);
  return { scheme, at: readAddress(/^\d+$/.test(rest) ? `localhost:${rest}` : rest, setting, text) };
}

/** Whether the listener authenticates clients, with SASL or certificates. */
export function isGuarded({ security: { sasl, tls } }: ListenerConfig): boolean {
  return sasl !== null || (tls?.clients ?? "none") !== "none";
}

/** Whether binding to `at` exposes no more network interfaces than the listener does. */
export function isWithin(at: Address, { bind: { host } }: ListenerConfig): boolean {
  return isLoopback(at.host) || isEverywhere(host) || host === at.host;
}

export function isEverywhere(host: string): boolean {
  return host === "" || isWildcard(host);
}

/** The host names of this machine, in lower case. */
export function ownNames({ machineName, listeners }: BrokerConfig, at: Address): readonly string[] {
  const names = [machineName, at.host, ...listeners.map(({ advertised }) => advertised.host)];
  return names.filter((name) => name !== "").map((name) => name.toLowerCase());
}

/** @throws SettingsError for a NetworkFault, and any other error unchanged */
export function cannotListen(setting: string, at: Address, error: unknown): never {
  if (!(error instanceof NetworkFault)) throw error;
  const why = error.code === "address-in-use" ? "the port is in use: choose another" : error.message;
  throw new SettingsError(`${setting}: cannot listen at ${addressText(at)}: ${why}`);
}
