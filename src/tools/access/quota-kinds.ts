/** The kinds of quotas, by Kafka's names: how each is typed and shown. */
import { exactSizeText, sizeText } from "../../platform/format/sizes.js";
import { UsageError } from "../../client/cluster/errors.js";
import { byteCount } from "../common/input-values.js";

/** In place of an amount, it removes the quota. */
export const NONE = "none";

const BYTES = {
  read: orNone(byteCount),
  show: (bytes: number) => `${sizeText(bytes)}/s`,
  exact: (bytes: number) => exactSizeText(bytes) ?? String(bytes),
};
const RATE = { read: orNone(rate), show: (count: number) => `${count}/s`, exact: String };
const PERCENT = { ...RATE, show: (percent: number) => `${percent} %` };

/** `field` is the name of the option's value in the command, and of the field in the console. */
export const QUOTAS = {
  producer_byte_rate: { field: "produce", option: "--produce", title: "produce", ...BYTES },
  consumer_byte_rate: { field: "fetch", option: "--fetch", title: "fetch", ...BYTES },
  request_percentage: { field: "requestTime", option: "--request-time", title: "request time", ...PERCENT },
  controller_mutation_rate: { field: "changes", option: "--changes", title: "changes", ...RATE },
  connection_creation_rate: { field: "connections", option: "--connections", title: "connections", ...RATE },
} as const;

export type QuotaName = keyof typeof QUOTAS;
export const QUOTA_NAMES = Object.keys(QUOTAS) as readonly QuotaName[]; // its own keys

export type TypedQuotas = { readonly [name in QuotaName as (typeof QUOTAS)[name]["field"]]?: number | typeof NONE };

/** Null removes a quota, and one that is left out stays. */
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
