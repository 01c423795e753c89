/**
 * Parses and formats byte sizes. `50MiB` and Kubernetes' `50Mi` are 52,428,800 bytes, `50M` and `50 MB` are 50,000,000.
 * The case of letters does not matter, and `/s` may follow.
 */
import { parseCount } from "./parse-plain-numbers.js";

const SIZE = /^([\d.,_+e]+)\s*(?:([kmgtp])(i?))?(?:b|bytes?)?(?:\/s)?$/;
const PREFIXES: readonly string[] = ["", "k", "m", "g", "t", "p"];
const UNITS: readonly string[] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

/** @returns non-negative whole bytes with no upper limit, or null if the text is not a size */
export function parseSize(text: string): number | null {
  const [, number = "", prefix = "", binary = ""] = SIZE.exec(text.trim().toLowerCase()) ?? [];
  const count = parseCount(number);
  return count === null ? null : Math.round(count * (binary === "" ? 1_000 : 1_024) ** PREFIXES.indexOf(prefix));
}

/** For messages and tables: `512 bytes`, `1.4 GiB`. */
export function sizeText(bytes: number): string {
  return bytes < 1_024 ? `${Math.round(bytes)} bytes` : briefSizeText(bytes);
}

/** A shorter form of `sizeText`: `512 B`. */
export function briefSizeText(bytes: number): string {
  const power = bytes < 1_024 ? 0 : Math.min(UNITS.length - 1, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1_024 ** power;
  return `${Number(value.toFixed(power === 0 || value >= 100 ? 0 : 1))} ${UNITS[power] ?? ""}`;
}

/** A lossless format, such as `10MiB`. Null unless the size is a whole number of KiB. */
export function exactSizeText(bytes: number): string | null {
  const power = [4, 3, 2, 1].find((exponent) => bytes % 1_024 ** exponent === 0);
  return power === undefined ? null : `${bytes / 1_024 ** power}${UNITS[power] ?? ""}`;
}
