/** Validates a user's fault definition at run time, because the caller may not use TypeScript. */
import { nearestOf } from "../../../platform/base/similar-names.js";
import { possibleErrors } from "../../../protocol/wire/allowed-errors-per-api.js";
import { APIS, type ApiName } from "../../../protocol/wire/supported-apis.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { durationMs } from "../duration.js";
import type { Fault } from "../types.js";
import { canFilter, type Kind } from "./resource-field-paths.js";

/** A validated fault. A null filter matches everything, and a null `forMs` means no time limit. */
export interface Rule {
  /** The fault as the user wrote it, for error messages. */
  readonly text: string;
  readonly api: ApiName | null;
  readonly versions: readonly number[] | null;
  readonly broker: number | null;
  readonly clientId: string | null;
  readonly group: string | null;
  readonly topic: string | null;
  readonly partition: number | null;
  readonly times: number;
  readonly forMs: number | null;
  readonly effect: Effect;
  readonly delayMs: number;
  readonly isHandled: boolean;
}

export type Effect =
  | { readonly is: "error"; readonly error: ErrorName }
  | { readonly is: "delay" | "drop" | "close" | "cut" | "rebalance" };

export const KINDS: readonly Kind[] = ["group", "topic", "partition"];
// prettier-ignore
const KEYS: readonly (keyof Fault)[] = ["api", "version", "topic", "partition", "group", "clientId", "broker", "times", "for", "error", "delay", "drop", "close", "rebalance", "handled"];
const EFFECTS = ["error", "drop", "close", "rebalance"] as const;
const NOT_WITH_REBALANCE = ["api", "version", "topic", "partition", "times", "delay", "handled"] as const;

/** API and error names from older Kafka versions, which KafkaJS and librdkafka still use. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ["GROUPCOORDINATOR", "FINDCOORDINATOR"],
  ["NOT_LEADER_FOR_PARTITION", "NOT_LEADER_OR_FOLLOWER"],
  ["GROUP_LOAD_IN_PROGRESS", "COORDINATOR_LOAD_IN_PROGRESS"],
  ["GROUP_COORDINATOR_NOT_AVAILABLE", "COORDINATOR_NOT_AVAILABLE"],
  ["NOT_COORDINATOR_FOR_GROUP", "NOT_COORDINATOR"],
  ["UNKNOWN", "UNKNOWN_SERVER_ERROR"],
]);

const current = (name: string): string => RENAMED.get(name.toUpperCase()) ?? name.toUpperCase();

/**
 * @param site the source location of the test's `fail` call
 * @throws TypeError, RangeError
 */
export function ruleOf(fault: Fault, brokers: number, site: string | null = null): Rule {
  checkShape(fault);
  const api = fault.api === undefined ? null : apiOf(fault.api);
  const versions = versionsOf(fault, api);
  const effect = effectOf(fault, api, versions);
  const forMs = fault.for === undefined ? null : positiveMs(fault.for, "for");
  if (fault.broker !== undefined) checkWhole(fault.broker, "broker", 1, brokers);
  if (fault.partition !== undefined) checkWhole(fault.partition, "partition", 0);
  if (fault.times !== undefined) checkWhole(fault.times, "times", 1);
  if (api !== null) checkFilters(fault, api, versions ?? []);
  return {
    text: `fail(${show(fault)})${site === null ? "" : ` at ${site}`}`,
    api,
    versions: api !== null && effect.is === "error" ? versionsWith(api, effect.error, versions ?? []) : versions,
    broker: fault.broker ?? null,
    clientId: fault.clientId ?? null,
    group: fault.group ?? null,
    topic: fault.topic ?? null,
    partition: fault.partition ?? null,
    times: fault.times ?? Infinity,
    forMs,
    effect,
    delayMs: fault.delay === undefined ? 0 : positiveMs(fault.delay, "delay"),
    isHandled: fault.handled === true || effect.is === "cut" || effect.is === "delay",
  };
}

function checkShape(given: unknown): void {
  if (typeof given !== "object" || given === null || Array.isArray(given))
    throw new TypeError(
      `fail: expected an object such as { api: "Produce", error: "REQUEST_TIMED_OUT" }, not ${show(given)}`,
    );
  for (const [key, value] of Object.entries(given) as [string, unknown][]) {
    if (!KEYS.some((known) => known === key))
      throw new TypeError(`fail: unknown option ${show(key)}: ${suggest(key, KEYS)}`);
    const expected = value === undefined ? null : expectedInstead(key, value);
    if (expected !== null) throw new TypeError(`fail: ${key} must be ${expected}, not ${show(value)}`);
  }
}

function expectedInstead(key: string, value: unknown): string | null {
  if (key === "clientId") return typeof value === "string" ? null : "a string";
  if (/^(api|topic|group|error)$/.test(key)) return typeof value === "string" && value !== "" ? null : "a name";
  if (key === "drop" || key === "handled") return typeof value === "boolean" ? null : "true or false";
  if (key === "close") return typeof value === "boolean" || value === "mid-response" ? null : 'true or "mid-response"';
  if (key === "rebalance") return value === "endless" ? null : '"endless"';
  return null;
}

function apiOf(given: string): ApiName {
  const names = APIS.map(({ name }) => name);
  const api = names.find((name) => name.toLowerCase() === current(given).replaceAll(/[_-]/g, "").toLowerCase());
  if (api === undefined) throw new RangeError(`fail: unknown api ${show(given)}: ${suggest(given, names)}`);
  return api;
}

function allVersions(api: ApiName): readonly number[] {
  const [first, last] = APIS.find(({ name }) => name === api)?.request.versions ?? [0, 0];
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

function versionsOf({ version }: Fault, api: ApiName | null): readonly number[] | null {
  if (api === null && version !== undefined)
    throw new TypeError('fail: version requires an api, such as api: "Produce"');
  if (api === null) return null;
  const all = allVersions(api);
  if (version === undefined) return all;
  const ends: readonly unknown[] = Array.isArray(version) ? version : [version, version];
  const [first = -1, last = -1] = ends.map((end) => all.findIndex((one) => one === end));
  if (ends.length !== 2 || first < 0 || last < first)
    throw new RangeError(
      `fail: ${api} has ${showVersions(all)}: use one of them or [first, last], not ${show(version)}`,
    );
  return all.slice(first, last + 1);
}

function effectOf(fault: Fault, api: ApiName | null, versions: readonly number[] | null): Effect {
  const given = EFFECTS.filter((key) => fault[key] !== undefined && fault[key] !== false);
  if (given.length > 1) throw new TypeError(`fail: ${given.join(" and ")} are mutually exclusive: use one of them`);
  const effect = given.at(0);
  switch (effect) {
    case "error":
      if (api === null) throw new TypeError('fail: error requires an api, such as api: "Produce"');
      return { is: "error", error: errorOf(fault, api, versions ?? []) };
    case "drop":
      if (fault.delay !== undefined)
        throw new TypeError("fail: a dropped response cannot be delayed: remove delay or drop");
      return { is: "drop" };
    case "close":
      if (fault.close === "mid-response" && fault.handled === false)
        throw new TypeError(
          "fail: a request whose connection closes mid-response is always handled: remove handled, or use close: true",
        );
      return { is: fault.close === true ? "close" : "cut" };
    case "rebalance": {
      const extra = NOT_WITH_REBALANCE.find((key) => fault[key] !== undefined);
      if (extra !== undefined)
        throw new TypeError(
          `fail: rebalance can only be combined with the options group, clientId, broker and for: remove ${extra}`,
        );
      return { is: "rebalance" };
    }
    case undefined:
      if (fault.delay === undefined)
        throw new TypeError("fail: missing effect: add error, delay, drop, close or rebalance");
      if (fault.handled !== undefined)
        throw new TypeError(
          "fail: a request with a delayed response is always handled: remove handled, or add error or close",
        );
      return { is: "delay" };
  }
}

function errorOf({ error: given = "", version }: Fault, api: ApiName, versions: readonly number[]): ErrorName {
  const isEnough = (error: ErrorName) =>
    version === undefined || versionsWith(api, error, versions).length === versions.length;
  const possible = [...new Set(versions.flatMap((one) => possibleErrors(api, one)))].filter(isEnough).sort();
  const error = possible.find((one) => one === current(given));
  if (error !== undefined) return error;
  const elsewhere = versionsWith(api, current(given), allVersions(api));
  const nearest = nearestOf(given, possible);
  const what = version === undefined ? api : `${api} in ${showVersions(versions)}`;
  const hint =
    elsewhere.length > 0
      ? `, only in ${showVersions(elsewhere)}`
      : nearest === null
        ? ""
        : ` (did you mean "${nearest}"?)`;
  throw new RangeError(`fail: ${what} cannot return ${given}${hint}. It can return ${possible.join(", ")}`);
}

function versionsWith(api: ApiName, error: string, versions: readonly number[]): readonly number[] {
  const first = api === "DescribeLogDirs" ? 3 : 0; // earlier versions have no top-level error code
  return versions.filter((version) => version >= first && possibleErrors(api, version).some((one) => one === error));
}

function checkFilters(fault: Fault, api: ApiName, versions: readonly number[]): void {
  const kind = KINDS.find(
    (one) => fault[one] !== undefined && !versions.some((version) => canFilter(api, version, one)),
  );
  if (kind !== undefined) throw new TypeError(`fail: ${api} requests cannot be matched by ${kind}: remove ${kind}`);
}

export function checkWhole(value: unknown, what: string, min: number, max = Infinity): void {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= min && value <= max) return;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new RangeError(`fail: ${what} must be a whole number ${range}, not ${show(value)}`);
}

function positiveMs(given: number | string, what: string): number {
  const ms = durationMs(given, `fail: ${what}`);
  if (ms === 0) throw new RangeError(`fail: ${what} must be longer than 0, such as "500ms"`);
  return ms;
}

function suggest(given: string, known: readonly string[]): string {
  const typed = given.toLowerCase();
  const nearest = nearestOf(given, known) ?? known.find((one) => typed.startsWith(one.toLowerCase()));
  return nearest === undefined ? `use one of ${known.join(", ")}` : `did you mean "${nearest}"?`;
}

function showVersions(versions: readonly number[]): string {
  return versions.length === 1 ? `version ${versions[0]}` : `versions ${versions[0]} to ${versions.at(-1)}`;
}

/** Formats a value as a JavaScript literal. */
function show(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(show).join(", ")}]`;
  if (typeof value !== "object" || value === null) return String(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{ ${fields.map(([key, field]) => `${key}: ${show(field)}`).join(", ")} }`;
}
