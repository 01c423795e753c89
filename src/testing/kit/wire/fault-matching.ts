/**
 * Determines which faults apply to a request, in the order in which they were added. Delays accumulate, each error
 * claims the matching partitions that are still unclaimed, and a drop or close applies unless errors have claimed the
 * entire request.
 */
import type { ApiName } from "../../../protocol/wire/supported-apis.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { errorDepth } from "./resource-field-paths.js";
import { KINDS, type Rule } from "./validate-fault-rule.js";
import type { Target } from "./find-and-edit-resources.js";

/** The request attributes that faults are matched against. */
export interface Facts {
  readonly api: ApiName;
  /** The API version. Null means unknown, and matches any version filter. */
  readonly version: number | null;
  readonly broker: number;
  readonly clientId: string;
  readonly hasResponse: boolean;
  /** Decodes the request. */
  targets(): readonly Target[];
}

export interface Ruled {
  readonly rule: Rule;
}

export interface ErrorStrike<F> {
  readonly fault: F;
  readonly error: ErrorName;
  /** See `errorDepth`. */
  readonly depth: number;
  readonly targets: readonly Target[];
}

export interface FaultMatch<F> {
  readonly struck: readonly F[];
  readonly errors: readonly ErrorStrike<F>[];
  /** The fault that drops the response or closes the connection, if any. */
  readonly loss: F | null;
  /** The faults for this API that did not match, with the reasons. */
  readonly misses: readonly (readonly [F, Miss])[];
}

/** The reasons for a mismatch, in the order in which they are checked. */
export const REASONS = [
  "version",
  "broker",
  "clientId",
  "group",
  "topic",
  "partition",
  "acks",
  "empty",
  "taken",
] as const;

export interface Miss {
  readonly reason: (typeof REASONS)[number];
  /** The request's actual values for the filter that did not match. */
  readonly seen: readonly (string | number)[];
}

const REBALANCED: readonly ApiName[] = ["JoinGroup", "SyncGroup", "Heartbeat", "ConsumerGroupHeartbeat"];

export function matchFaults<F extends Ruled>(faults: readonly F[], facts: Facts): FaultMatch<F> {
  const struck: F[] = [];
  const errors: ErrorStrike<F>[] = [];
  const misses: [F, Miss][] = [];
  let loss: F | null = null;
  let isTaken = false;
  const taken = new Set<Target>();
  for (const fault of faults) {
    const { api, effect } = fault.rule;
    if (effect.is === "rebalance" ? !REBALANCED.includes(facts.api) : api !== null && api !== facts.api) continue;
    const depth = depthOf(fault.rule, facts);
    const matched = match(fault.rule, facts, depth);
    const targets =
      "reason" in matched ? [] : matched.filter((one) => effect.is === "delay" || !(isTaken || taken.has(one)));
    if (targets.length === 0) {
      misses.push([fault, "reason" in matched ? matched : { reason: "taken", seen: [] }]);
      continue;
    }
    struck.push(fault);
    if (effect.is === "delay") continue;
    if (effect.is === "error") errors.push({ fault, error: effect.error, depth, targets });
    else if (effect.is !== "rebalance") loss = fault;
    if (depth === 0) isTaken = true;
    for (const target of targets) taken.add(target);
  }
  return { struck, errors, loss, misses };
}

function depthOf(rule: Rule, { api, version }: Facts): number {
  if (rule.effect.is !== "error" || version === null) return 0;
  return errorDepth(
    api,
    version,
    rule.effect.error,
    KINDS.filter((kind) => rule[kind] !== null),
  );
}

function match(rule: Rule, facts: Facts, depth: number): readonly Target[] | Miss {
  const { version, broker, clientId } = facts;
  if (version !== null && rule.versions?.includes(version) === false) return { reason: "version", seen: [version] };
  if (rule.broker !== null && rule.broker !== broker) return { reason: "broker", seen: [broker] };
  if (rule.clientId !== null && rule.clientId !== clientId) return { reason: "clientId", seen: [clientId] };
  let targets = facts.targets();
  for (const kind of KINDS) {
    const left = rule[kind] === null ? targets : targets.filter((target) => target[kind] === rule[kind]);
    if (left.length === 0) return { reason: kind, seen: targets.flatMap((target) => target[kind] ?? []) };
    targets = left;
  }
  if (!facts.hasResponse && rule.effect.is === "delay") return { reason: "acks", seen: [] };
  targets = targets.filter((target) => target.depth >= depth);
  return targets.length === 0 ? { reason: "empty", seen: [] } : targets;
}
