/**
 * Which metrics a client is to push, and how often: the union of the subscriptions whose patterns all match it
 * (KIP-714).
 */
import { Matcher } from "../../groups/consumer/patterns/matcher.js";
import { PatternError } from "../../groups/consumer/patterns/parse.js";
import { DEFAULT_PUSH_INTERVAL_MS } from "../../../controller/metadata/client-metrics-settings.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { listOf } from "../../../controller/metadata/parse-setting-value.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { RequestContext } from "../request-context.js";

const SELECTORS = [
  "client_id",
  "client_instance_id",
  "client_software_name",
  "client_software_version",
  "client_source_address",
  "client_source_port",
] as const;
type Selector = (typeof SELECTORS)[number];

/** The client properties that subscription patterns can match. */
export type ClientIdentity = { readonly [selector in Selector]: string };

interface Condition {
  readonly selector: Selector;
  readonly matcher: Matcher;
}

export interface Subscription {
  readonly conditions: readonly Condition[];
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

export interface Requested {
  /** Sorted metric name prefixes, or just `*` for all metrics. */
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

const ALL_METRICS = "*";
/** Longer strings never match, because clients choose them and matching costs string length times pattern size. */
const MATCHED_MAX_LENGTH = 1_000;

/** A subscription with an invalid pattern matches no client. Kontiki's brokers never accept such a pattern. */
export function readSubscriptions(image: Pick<MetadataImage, "config" | "configured">): readonly Subscription[] {
  return image.configured("client-metrics").flatMap((name) => {
    const settings = image.config("client-metrics", name);
    const conditions = listOf(settings.get("match") ?? "").map(readCondition);
    if (!conditions.every((condition) => typeof condition !== "string")) return [];
    const intervalMs = Number(settings.get("interval.ms") ?? DEFAULT_PUSH_INTERVAL_MS);
    return [{ conditions, metrics: listOf(settings.get("metrics") ?? ""), intervalMs }];
  });
}

/** Validates the `match` setting. Returns an error message, or null if it is valid. */
export function wrongMatch(value: string): string | null {
  const readings = listOf(value).map(readCondition);
  return readings.find((reading) => typeof reading === "string") ?? null;
}

function readCondition(text: string): Condition | string {
  const illegal = (why: string) => `Illegal client matching pattern: ${text}: ${why}`;
  const [, name = "", pattern = ""] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  const selector = SELECTORS.find((known) => known === name.trim());
  if (selector === undefined || pattern.trim() === "")
    return illegal(`use NAME=PATTERN, where NAME is one of ${SELECTORS.join(", ")}`);
  try {
    return { selector, matcher: new Matcher(pattern.trim()) };
  } catch (error) {
    if (error instanceof PatternError) return illegal(error.message);
    throw error;
  }
}

export function requestedOf(subscriptions: readonly Subscription[], client: ClientIdentity): Requested {
  const matching = subscriptions.filter(({ conditions }) =>
    conditions.every(({ selector, matcher }) => matches(matcher, client[selector])),
  );
  if (matching.length === 0) return { metrics: [], intervalMs: DEFAULT_PUSH_INTERVAL_MS };
  const metrics = new Set(matching.flatMap((subscription) => subscription.metrics));
  return {
    metrics: metrics.has(ALL_METRICS) ? [ALL_METRICS] : [...metrics].sort(),
    intervalMs: matching.reduce((min, subscription) => Math.min(min, subscription.intervalMs), Infinity),
  };
}

/**
 * The matcher supports only ASCII. Other characters become a control character, so that `.` and negated classes match
 * them.
 */
function matches(matcher: Matcher, text: string): boolean {
  return text.length <= MATCHED_MAX_LENGTH && matcher.matches(text.replace(/\P{ASCII}/gu, "\x1a"));
}

export function isRequested({ metrics }: Requested, name: string): boolean {
  return metrics.some((prefix) => prefix === ALL_METRICS || name.startsWith(prefix));
}

export function identityOf(id: Uuid, { clientId, connection }: RequestContext): ClientIdentity {
  return {
    client_id: clientId ?? "",
    client_instance_id: id,
    client_software_name: connection.softwareName || "unknown",
    client_software_version: connection.softwareVersion || "unknown",
    client_source_address: connection.remoteHost,
    client_source_port: String(connection.remotePort ?? ""),
  };
}
