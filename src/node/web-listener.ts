/** What the console and the schema registry share: a setting that says where HTTP is served, and a listener whose logins they use. */
import { addressText } from "../platform/world/address.js";
import { NetworkFault } from "../platform/world/network.js";
import { type Address, isLoopback, isWildcard, readAddress } from "./addresses.js";
import type { BrokerConfig, ListenerConfig } from "./config.js";
import { SettingsError } from "./settings.js";

export interface WebListener {
  readonly scheme: "http" | "https" | null;
  readonly at: Address;
}

/** `8080` is on loopback, `:8080` on all interfaces. @param forPath the advice if it has a path. @throws SettingsError */
export function readWebListener(text: string, setting: string, forPath: string): WebListener {
  const [, given, rest = ""] = /^(?:(\w+):\/\/)?(.*?)\/?$/s.exec(text) ?? [];
  const scheme = given?.toLowerCase() ?? null;
  if (scheme !== null && scheme !== "http" && scheme !== "https")
    throw new SettingsError(`${setting}: ${text} must begin with https://, http://, or the host`);
  if (rest.includes("/")) throw new SettingsError(`${setting}: ${text} has a path: ${forPath}`);
  return { scheme, at: readAddress(/^\d+$/.test(rest) ? `localhost:${rest}` : rest, setting, text) };
}

/** Does it check who its clients are, by a login or by certificates? */
export function isGuarded({ security: { sasl, tls } }: ListenerConfig): boolean {
  return sasl !== null || (tls?.clients ?? "none") !== "none";
}

/** Is `at` open to no more people than the listener is? */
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
