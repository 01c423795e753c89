/**
 * Tells a partition's leader whether the schemas of a batch are registered for its topic. It remembers only that one
 * is, so a schema passes as soon as it is registered, and a deleted one is refused a little later.
 */
import { Coalesced } from "../../platform/base/coalesced.js";
import { validationSetting, type SchemaUse } from "../../protocol/records/schema-uses.js";
import type { Refused } from "../../protocol/records/validate.js";
import type { SchemaId } from "../../protocol/schemas/framing.js";
import { NODE } from "../../protocol/security/principal.js";
import { within } from "../../platform/world/within.js";
import type { World } from "../../platform/world/world.js";
import { schemasUnchecked, type SchemaVerifier } from "../replication/schema-verifier.js";
import type { SchemaRegistry } from "./registry.js";

export const REGISTERED_LIMITS = {
  /** A batch holds up its connection meanwhile. It is well below REMEMBERED_MS, for which a refused sequence is kept. */
  waitMs: 2_000,
  /** From this age on, an answer is asked for again while batches pass. */
  refreshMs: 30_000,
  /** From this age on, it counts no more. */
  expiryMs: 300_000,
  /** Pairs of subject and schema. The oldest answer makes room for a new one. */
  answers: 10_000,
  lookups: 1_000,
} as const;

type Answer = "registered" | "not-registered" | { readonly why: string };

interface Lookup {
  /** A batch never shares a question that was sent before it came: the schema may be newer. */
  readonly question: Coalesced<Answer>;
  /** Of the question that is out now. */
  sentMs: number;
  askers: number;
}

const NO_ANSWER = { why: `no response within ${REGISTERED_LIMITS.waitMs} ms` };
const SCHEMA_NOT_FOUND = 40403;

export class RegisteredSchemas implements SchemaVerifier {
  /** When the registry was asked, by subject and id; the oldest first. */
  readonly #registered = new Map<string, number>();
  readonly #lookups = new Map<string, Lookup>();

  constructor(
    readonly world: Pick<World, "clock" | "own">,
    readonly registry: () => SchemaRegistry,
    /** Whether clients can register schemas at this broker. */
    readonly isOn: () => boolean,
  ) {}

  /** One schema after the other, so that a batch of arbitrary ids costs one call. */
  async verify(topic: string, uses: readonly SchemaUse[]): Promise<Refused | null> {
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
      // Otherwise each request that a producer has in flight would wait in turn, and with them those for other topics.
      const waitMs = this.#isStalled() ? 0 : Math.max(0, untilMs - clock.nowMs());
      const answer = await within(clock, waitMs, this.#lookUp(key, subject, id), NO_ANSWER);
      if (answer === "registered") continue;
      if (answer !== "not-registered") return schemasUnchecked(`the schema registry is unavailable: ${answer.why}`);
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

  async #lookUp(key: string, subject: string, id: SchemaId): Promise<Answer> {
    let lookup = this.#lookups.get(key);
    if (lookup === undefined) {
      if (this.#lookups.size >= REGISTERED_LIMITS.lookups) return { why: "too many pending schema lookups" };
      const begun: Lookup = { question: new Coalesced(() => this.#ask(begun, key, subject, id)), sentMs: 0, askers: 0 };
      this.#lookups.set(key, (lookup = begun));
    }
    lookup.askers++;
    const answer = await lookup.question.run();
    if (--lookup.askers === 0) this.#lookups.delete(key);
    return answer;
  }

  async #ask(lookup: Lookup, key: string, subject: string, id: SchemaId): Promise<Answer> {
    const sentMs = (lookup.sentMs = this.world.clock.nowMs());
    if (this.#ageMs(key) < REGISTERED_LIMITS.refreshMs) return "registered"; // by the question before this one
    const answer = await isRegistered(this.registry(), subject, id);
    if (typeof answer === "string") this.#registered.delete(key);
    if (answer !== "registered") return answer;
    const [oldest] = this.#registered.size < REGISTERED_LIMITS.answers ? [] : this.#registered.keys();
    if (oldest !== undefined) this.#registered.delete(oldest);
    this.#registered.set(key, sentMs);
    return answer;
  }
}

async function isRegistered(registry: SchemaRegistry, subject: string, id: SchemaId): Promise<Answer> {
  if (typeof id === "number") {
    const subjects = await list<string>(registry, `/schemas/ids/${id}/subjects`);
    return "why" in subjects ? subjects : subjects.includes(subject) ? "registered" : "not-registered";
  }
  const ids = await list<{ readonly id: number }>(registry, `/schemas/guids/${id}/ids`);
  if ("why" in ids) return ids;
  for (const { id } of ids) {
    const answer = await isRegistered(registry, subject, id);
    if (answer !== "not-registered") return answer;
  }
  return "not-registered";
}

/** Empty if there is no such schema. */
async function list<T>(registry: SchemaRegistry, target: string): Promise<readonly T[] | { readonly why: string }> {
  const { status, body } = await registry.call({ method: "GET", target, body: "" }, { principal: NODE, host: "" });
  const json: unknown = JSON.parse(body); // of this cluster's own registry, so the shapes are known
  if (status === 200) return json as readonly T[];
  const { error_code, message } = json as { readonly error_code: number; readonly message: string };
  return error_code === SCHEMA_NOT_FOUND ? [] : { why: message };
}
