/** The quota types, keyed by their Kafka names, with functions to parse and format their values. */
import { exactSizeText, sizeText } from "../../platform/format/sizes.js";
import { UsageError } from "../../client/cluster/errors.js";
import { byteCount } from "../common/parse-option-values.js";

/** The value that removes a quota. */
export const NONE = "none";

const BYTES = {
  read: orNone(byteCount),
  show: (bytes: number) => `${sizeText(bytes)}/s`,
  exact: (bytes: number) => exactSizeText(bytes) ?? String(bytes),
};
const RATE = { read: orNone(rate), show: (count: number) => `${count}/s`, exact: String };
const PERCENT = { ...RATE, show: (percent: number) => `${percent} %` };

/** `field` names both the command's parsed option and the console's form field. */
export const QUOTAS = {
  producer_byte_rate: { field: "produce", option: "--produce", title: "produce", ...BYTES },
  consumer_byte_rate: { field: "fetch", option: "--fetch", title: "fetch", ...BYTES },
  request_percentage: { field: "requestTime", option: "--request-time", title: "request time", ...PERCENT },
  controller_mutation_rate: { field: "changes", option: "--changes", title: "changes", ...RATE },
  connection_creation_rate: { field: "connections", option: "--connections", title: "connections", ...RATE },
} as const;

export type QuotaName = keyof typeof QUOTAS;
export const QUOTA_NAMES = Object.keys(QUOTAS) as readonly QuotaName[]; // `QUOTAS` has no other keys

export type TypedQuotas = { readonly [name in QuotaName as (typeof QUOTAS)[name]["field"]]?: number | typeof NONE };

/** Null removes a quota. Omitted quotas are unchanged. */
export type QuotaValues = { readonly [name in QuotaName]?: number | null };

export function quotaValues(typed: TypedQuotas): QuotaValues {
  return Object.fromEntries(
    QUOTA_NAMES.flatMap((name) => {
      const value = typed[QUOTAS[name].field];
      return value === undefined ? [] : [[name, value === NONE ? null : value]];
    }),
  );
}

function orNone(read: (text: string) => number): (text: string) => number | typeof NONE {
  return (text) => (text.trim().toLowerCase() === NONE ? NONE : read(text));
}

/** @throws UsageError */
function rate(text: string): number {
  const value = Number(/^(\d+(?:\.\d+)?)\s*(?:%|\/s)?$/.exec(text.trim())?.[1] ?? 0);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new UsageError("must be a number above 0");
}
