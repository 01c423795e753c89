/**
 * Checks for a partition leader that a batch's schemas are registered for its topic. Only positive results are cached,
 * so a new schema is accepted immediately, and a deleted schema is rejected after a delay.
 */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import { validationSetting, type SchemaUse } from "../../protocol/records/batch-schema-ids.js";
import type { Rejected } from "../../protocol/records/validate-produced-batch.js";
import type { SchemaId } from "../../protocol/schemas/schema-id-framing.js";
import { NODE } from "../../protocol/security/principal.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import { schemasUnchecked, type SchemaVerifier } from "../replication/schema-verifier.js";
import type { SchemaRegistry } from "./registry-interfaces.js";

export const REGISTERED_LIMITS = {
  /**
   * How long a batch may block its connection. This is well below `REMEMBERED_MS`, the retention of a rejected sequence
   * number.
   */
  waitMs: 2_000,
  /** The age at which a cached result is refreshed in the background. */
  refreshMs: 30_000,
  /** The age at which a cached result expires. */
  expiryMs: 300_000,
  /** Maximum number of cached (subject, schema) pairs. The oldest is evicted first. */
  cachedResults: 10_000,
  lookups: 1_000,
} as const;

type LookupResult = "registered" | "not-registered" | { readonly why: string };

interface Lookup {
  /** A batch never shares a request that was sent before it arrived, because its schema may be newer. */
  readonly question: CoalescedTask<LookupResult>;
  /** When the in-flight request was sent. */
  sentMs: number;
  askers: number;
}

const NO_RESPONSE = { why: `no response within ${REGISTERED_LIMITS.waitMs} ms` };
const SCHEMA_NOT_FOUND = 40403;

export class ProducedSchemaCheck implements SchemaVerifier {
  /** The time of each successful lookup, by subject and id, oldest first. */
  readonly #registered = new Map<string, number>();
  readonly #lookups = new Map<string, Lookup>();

  constructor(
    readonly world: Pick<World, "clock" | "own">,
    readonly registry: () => SchemaRegistry,
    /** Whether clients can register schemas at this broker. */
    readonly isOn: () => boolean,
  ) {}

  /** Checks the schemas sequentially, so that a batch of arbitrary ids costs only one registry call. */
  async verify(topic: string, uses: readonly SchemaUse[]): Promise<Rejected | null> {
    const { clock } = this.world;
    const untilMs = clock.nowMs() + REGISTERED_LIMITS.waitMs;
    for (const { part, id, index } of uses) {
      const subject = `${topic}-${part}`;
      const key = `${subject} ${id}`;
      const ageMs = this.#ageMs(key);
      if (ageMs < REGISTERED_LIMITS.expiryMs) {
        if (ageMs >= REGISTERED_LIMITS.refreshMs && !this.#lookups.has(key))
          this.world.own(this.#lookUp(key, subject, id), "asking whether a schema is still registered");
        continue;
      }
      // Fail fast if the registry is stalled. Otherwise each of the producer's in-flight requests would time out in
      // turn, delaying its requests for other topics.
      const waitMs = this.#isStalled() ? 0 : Math.max(0, untilMs - clock.nowMs());
      const result = await within(clock, waitMs, this.#lookUp(key, subject, id), NO_RESPONSE);
      if (result === "registered") continue;
      if (result !== "not-registered") return schemasUnchecked(`the schema registry is unavailable: ${result.why}`);
      const off = this.isOn()
        ? ""
        : "; this broker's schema registry is disabled (kontiki.schemas.listener), and external registries are not queried";
      const message = `the ${part} uses schema ${id}, which is not registered under the subject ${subject}, as ${validationSetting(part)} requires${off}`;
      return { ok: false, error: "INVALID_RECORD", message, recordErrors: [{ index, message }] };
    }
    return null;
  }

  #ageMs(key: string): number {
    return this.world.clock.nowMs() - (this.#registered.get(key) ?? -Infinity);
  }

  #isStalled(): boolean {
    const overdueMs = this.world.clock.nowMs() - REGISTERED_LIMITS.waitMs;
    for (const { sentMs } of this.#lookups.values()) if (sentMs <= overdueMs) return true;
    return false;
  }

  async #lookUp(key: string, subject: string, id: SchemaId): Promise<LookupResult> {
    let lookup = this.#lookups.get(key);
    if (lookup === undefined) {
      if (this.#lookups.size >= REGISTERED_LIMITS.lookups) return { why: "too many pending schema lookups" };
      const begun: Lookup = {
        question: new CoalescedTask(() => this.#ask(begun, key, subject, id)),
        sentMs: 0,
        askers: 0,
      };
      this.#lookups.set(key, (lookup = begun));
    }
    lookup.askers++;
    const result = await lookup.question.run();
    if (--lookup.askers === 0) this.#lookups.delete(key);
    return result;
  }

  async #ask(lookup: Lookup, key: string, subject: string, id: SchemaId): Promise<LookupResult> {
    const sentMs = (lookup.sentMs = this.world.clock.nowMs());
    if (this.#ageMs(key) < REGISTERED_LIMITS.refreshMs) return "registered"; // cached by the previous lookup
    const result = await isRegistered(this.registry(), subject, id);
    if (typeof result === "string") this.#registered.delete(key);
    if (result !== "registered") return result;
    const [oldest] = this.#registered.size < REGISTERED_LIMITS.cachedResults ? [] : this.#registered.keys();
    if (oldest !== undefined) this.#registered.delete(oldest);
    this.#registered.set(key, sentMs);
    return result;
  }
}

async function isRegistered(registry: SchemaRegistry, subject: string, id: SchemaId): Promise<LookupResult> {
  if (typeof id === "number") {
    const subjects = await list<string>(registry, `/schemas/ids/${id}/subjects`);
    return "why" in subjects ? subjects : subjects.includes(subject) ? "registered" : "not-registered";
  }
  const ids = await list<{ readonly id: number }>(registry, `/schemas/guids/${id}/ids`);
  if ("why" in ids) return ids;
  for (const { id } of ids) {
    const result = await isRegistered(registry, subject, id);
    if (result !== "not-registered") return result;
  }
  return "not-registered";
}

/** Empty if there is no such schema. */
async function list<T>(registry: SchemaRegistry, target: string): Promise<readonly T[] | { readonly why: string }> {
  const { status, body } = await registry.call({ method: "GET", target, body: "" }, { principal: NODE, host: "" });
  const json: unknown = JSON.parse(body); // the cluster's own registry sent this, so the casts are safe
  if (status === 200) return json as readonly T[];
  const { error_code, message } = json as { readonly error_code: number; readonly message: string };
  return error_code === SCHEMA_NOT_FOUND ? [] : { why: message };
}
