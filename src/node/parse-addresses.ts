/**
 * Addresses in settings: `NAME://host:port` for listeners, `id@host:port` for voters, `host:port` elsewhere. IPv6
 * addresses are in brackets.
 */
import { SettingsError } from "./settings.js";

export interface Address {
  /** An empty host means all local interfaces. */
  readonly host: string;
  readonly port: number;
}

export interface NamedAddress extends Address {
  readonly name: string;
}

/** Host names, IPv4 and IPv6 addresses (with a zone), as Kafka allows them. */
const HOST = /^[0-9A-Za-z\-%._:]*$/;

/** @throws SettingsError */
export function readListeners(texts: readonly string[], setting: string): readonly NamedAddress[] {
  const found = texts.map((text) => {
    const match = /^([A-Za-z0-9_.-]+):\/\/(.*)$/.exec(text);
    if (match === null)
      throw new SettingsError(`${setting}: ${text} must have the form NAME://host:port${separatorIn(text)}`);
    return { name: (match[1] ?? "").toUpperCase(), ...readAddress(match[2] ?? "", setting, text) };
  });
  if (new Set(found.map((one) => one.name)).size !== found.length)
    throw new SettingsError(`${setting}: duplicate listener name`);
  return found;
}

/** @param whole the text to show in error messages @throws SettingsError */
export function readAddress(text: string, setting: string, whole = text): Address {
  const match = /^(.*):(-?\d+)$/.exec(text);
  if (match === null) throw new SettingsError(`${setting}: ${whole} has no port: use host:port${separatorIn(whole)}`);
  const host = bare(match[1] ?? "");
  if (!HOST.test(host)) throw new SettingsError(`${setting}: ${host} is not a host name or address${reasonFor(host)}`);
  return { host, port: readPort(match[2] ?? "", setting) };
}

function readPort(text: string, setting: string): number {
  const port = Number(text);
  if (!Number.isInteger(port) || port < 0 || port > 65535)
    throw new SettingsError(`${setting}: ${text} is not a port (0 to 65535)`);
  return port;
}

export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** Reachable from this machine only? */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127\./.test(host);
}

function bare(host: string): string {
  return host.startsWith("[") && host.endsWith("]") ? host.slice(1, -1) : host;
}

function reasonFor(host: string): string {
  if (/[$<>{}]/.test(host)) return ": a placeholder was not replaced";
  return separatorIn(host);
}

function separatorIn(text: string): string {
  return /[;\s]/.test(text) ? ": separate multiple values with commas" : "";
}
