/**
 * Sizes in bytes, as people write and read them. `50MiB` and Kubernetes' `50Mi` are 52,428,800 bytes, `50M` and
 * `50 MB` are 50,000,000. The case of letters does not matter, and `/s` may follow.
 */
import { parseCount } from "./numbers.js";

const SIZE = /^([\d.,_+e]+)\s*(?:([kmgtp])(i?))?(?:b|bytes?)?(?:\/s)?$/;
const PREFIXES: readonly string[] = ["", "k", "m", "g", "t", "p"];
const UNITS: readonly string[] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

/** @returns whole bytes, from 0 and without an upper limit; null for a text that is no size */
export function parseSize(text: string): number | null {
  const [, number = "", prefix = "", binary = ""] = SIZE.exec(text.trim().toLowerCase()) ?? [];
  const count = parseCount(number);
  return count === null ? null : Math.round(count * (binary === "" ? 1_000 : 1_024) ** PREFIXES.indexOf(prefix));
}

/** For messages and tables: `512 bytes`, `1.4 GiB`. */
export function sizeText(bytes: number): string {
  return bytes < 1_024 ? `${Math.round(bytes)} bytes` : briefSizeText(bytes);
}

/** The same where room is scarce: `512 B`. */
export function briefSizeText(bytes: number): string {
  const power = bytes < 1_024 ? 0 : Math.min(UNITS.length - 1, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1_024 ** power;
  return `${Number(value.toFixed(power === 0 || value >= 100 ? 0 : 1))} ${UNITS[power] ?? ""}`;
}

/** For files that are read again: `10MiB`. Null unless it is a whole number of KiB. */
export function exactSizeText(bytes: number): string | null {
  const power = [4, 3, 2, 1].find((exponent) => bytes % 1_024 ** exponent === 0);
  return power === undefined ? null : `${bytes / 1_024 ** power}${UNITS[power] ?? ""}`;
}
