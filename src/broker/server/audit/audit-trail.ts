/**
 * Writes the audit log: one line for each resource of an administrative request. A change that was or may have been
 * applied is always logged. Rejections are limited per client, because clients retry them in a loop.
 */
import { createHash } from "node:crypto";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { AUDIT_LOG, type Logger } from "../../../platform/world/logger.js";
import type { World } from "../../../platform/world/world.js";
import { principalText } from "../../../protocol/security/principal.js";
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import type { Caller } from "../../schemas/registry-interfaces.js";
import type { RequestContext } from "../request-context.js";
import { provenBrowser } from "./console-origin-proof.js";

export type Value = string | number | bigint | boolean | null;
export type Values = { readonly [name: string]: Value };

export interface ChangeResult {
  readonly outcome: "applied" | "denied" | "failed" | "unknown";
  /** An error code. Error messages are never logged, because they may quote a secret. */
  readonly error?: string;
}

export interface Change extends ChangeResult {
  /** `type:name`, such as `topic:orders`. */
  readonly resource: string;
  readonly before?: Values | undefined;
  /** The requested values, even if they were rejected. */
  readonly after?: Values | undefined;
  /** The request may be an application's ordinary work, so it is limited like a rejection. */
  readonly isRoutine?: boolean;
}

export const AUDIT_LIMITS = { windowMs: 60_000, clientLines: 100, clients: 1_000, values: 100, characters: 300 };
const CHANGES_PER_TURN = 100;
const HISTORY_SETTINGS_MAX = 5;

/** After these errors, a change may still take effect. */
const IN_DOUBT: ReadonlySet<ErrorName> = new Set([
  "REQUEST_TIMED_OUT",
  "UNKNOWN_SERVER_ERROR",
  "NOT_CONTROLLER",
  "NOT_COORDINATOR",
  "COORDINATOR_NOT_AVAILABLE",
  "NOT_LEADER_OR_FOLLOWER",
  "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
  "KAFKA_STORAGE_ERROR",
] as const);

export function resultOf(code: number | ErrorName = 0): ChangeResult {
  const error = typeof code === "number" ? errorName(code) : code;
  if (error === "NONE") return { outcome: "applied" };
  if (error.endsWith("_AUTHORIZATION_FAILED")) return { outcome: "denied", error };
  return { outcome: IN_DOUBT.has(error) ? "unknown" : "failed", error };
}

/** For a response that has only the first error of several steps, so that earlier steps may have been applied. */
export function partialResultOf(code: number | undefined): ChangeResult {
  const result = resultOf(code);
  return result.outcome === "failed" ? { ...result, outcome: "unknown" } : result;
}

interface Budget {
  readonly fields: object;
  /** Digests of the lines in the current window. */
  readonly lines: Set<string>;
  suppressed: number;
}

export class AuditTrail {
  readonly #logger: Logger;
  readonly #budgets = new Map<string, Budget>();

  constructor(
    readonly world: Pick<World, "logger" | "clock" | "events">,
    readonly coordination: Pick<Coordination, "signature">,
  ) {
    this.#logger = world.logger.with({ log: AUDIT_LOG });
  }

  /** Call this before the request is handled: the connection may authenticate again or serve another browser. */
  callerOf({ connection, clientId }: RequestContext): Caller {
    const browser = provenBrowser(this.coordination, connection.softwareVersion);
    return { principal: connection.principal, host: connection.remoteHost, clientId: cut(clientId ?? ""), browser };
  }

  async record(caller: Caller, operation: string, changes: Iterable<Change>): Promise<void> {
    let count = 0;
    for (const change of changes) {
      this.#write(caller, operation, change);
      if (++count % CHANGES_PER_TURN === 0) await this.world.clock.yield();
    }
  }

  /** Returns a callback for the results of topics that a request creates in the background. */
  autoCreation(context: RequestContext): (topic: string, error: ErrorName) => void {
    const caller = this.callerOf(context);
    return (topic, error) => {
      if (error === "TOPIC_ALREADY_EXISTS") return; // another client was first
      const change = { resource: `topic:${topic}`, ...resultOf(error), isRoutine: error !== "NONE" };
      this.#write(caller, "AutoCreateTopic", change);
    };
  }

  #write(caller: Caller, operation: string, change: Change): void {
    const { outcome, error, resource, before, after, isRoutine = false } = change;
    const { host, browser, clientId: client = "" } = caller;
    const who = { principal: cut(principalText(caller.principal)), host, ...(browser !== undefined && { browser }) };
    const fields = {
      outcome,
      ...who,
      client,
      operation,
      resource: cut(resource),
      ...(before !== undefined && { old: bounded(before) }),
      ...(after !== undefined && { new: bounded(after) }),
      ...(error !== undefined && { error }),
    };
    const isLimited = isRoutine || outcome === "denied" || outcome === "failed";
    if (isLimited && !this.#admits({ outcome, ...who }, fields)) return;
    this.#logger.info({ event: "audit", ...fields }, "administrative change");
    if (outcome !== "applied" || !resource.startsWith("topic:")) return;
    const settings = operation.endsWith("AlterConfigs") ? Object.keys(fields.new ?? {}) : [];
    if (isPlacement(operation, settings)) return;
    this.world.events.noteLatestOfTopic(resource.slice("topic:".length), {
      kind: "topic-changed",
      ...who,
      operation,
      settings: settings.length > HISTORY_SETTINGS_MAX ? [] : settings,
    });
  }

  /** A repeated line costs no budget, so a retry loop cannot hide other attempts, even those of the same client. */
  #admits(client: object, line: object): boolean {
    if (this.#budgets.size === 0) this.world.clock.after(AUDIT_LIMITS.windowMs, () => this.#endWindow());
    const isTracked = this.#budgets.size < AUDIT_LIMITS.clients || this.#budgets.has(JSON.stringify(client));
    const fields = isTracked ? client : {}; // further clients share one budget
    const key = JSON.stringify(fields);
    const budget = this.#budgets.get(key) ?? { fields, lines: new Set<string>(), suppressed: 0 };
    this.#budgets.set(key, budget);
    const { size } = budget.lines;
    if (size < AUDIT_LIMITS.clientLines)
      budget.lines.add(createHash("sha256").update(JSON.stringify(line)).digest().toString("latin1", 0, 12));
    if (budget.lines.size > size) return true;
    budget.suppressed++;
    return false;
  }

  #endWindow(): void {
    for (const { fields, suppressed: count } of this.#budgets.values())
      if (count > 0) this.#logger.info({ event: "audit-suppressed", ...fields, count }, "audit events suppressed");
    this.#budgets.clear();
  }
}

/** A scheduled balance must not replace a person as the last to change a topic. */
function isPlacement(operation: string, settings: readonly string[]): boolean {
  if (settings.length > 0) return settings.every((name) => name.endsWith(".replication.throttled.replicas"));
  return ["AlterPartitionReassignments", "AlterReplicaLogDirs", "ElectLeaders"].includes(operation);
}

function bounded(values: Values): Values {
  const names = Object.keys(values);
  const entries = names.slice(0, AUDIT_LIMITS.values).map((name): [string, Value] => {
    const value = values[name] ?? null;
    return [cut(name), typeof value === "string" || typeof value === "bigint" ? cut(String(value)) : value];
  });
  if (names.length > entries.length) entries.push(["…", names.length - entries.length]);
  return Object.fromEntries(entries);
}

function cut(text: string): string {
  return text.length <= AUDIT_LIMITS.characters ? text : `${text.slice(0, AUDIT_LIMITS.characters)}…`;
}
