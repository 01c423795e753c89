/**
 * Compares our results with those of Apache Kafka 4.3.1's classes: ClientQuotaControlManager for alterations,
 * ClientQuotasImage for queries, and Rate and TokenBucket for measurement. fixtures/quotas.json has Kafka's results.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import {
  readOperations,
  readOwner,
  type NamedEntity,
} from "../../../../src/protocol/security/quotas/alter-validation.js";
import { readFilter } from "../../../../src/protocol/security/quotas/describe-request-filter.js";
import { Rate, TokenBucket } from "../../../../src/protocol/security/quotas/rate.js";

interface Facts {
  readonly alter: readonly (readonly [
    entity: { readonly [type: string]: string | null },
    operations: readonly (readonly [key: string, value: number | string | null])[],
    error: string,
    message: string | null,
    records: number,
  ])[];
  readonly describe: readonly (readonly [
    strict: boolean,
    components: readonly (readonly [type: string, matchType: number, match: string | null])[],
    found: readonly string[],
  ])[];
  /**
   * Each event is [time since the previous event, amount, resulting rate, throttle time, tokens left in the bucket].
   */
  readonly rates: readonly {
    readonly limit: number;
    readonly events: readonly (readonly [number, number, number, number, number])[];
  }[];
}

const facts = JSON.parse(readFileSync(join(__dirname, "../../../fixtures/quotas.json"), "utf8")) as Facts;
const WINDOW = { samples: 11, sampleMs: 1_000 };

function named(entity: { readonly [type: string]: string | null }): NamedEntity {
  return Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }));
}

describe("altering quotas", () => {
  // Duplicate keys are detected earlier, when the request is parsed, so those cases are excluded.
  const ours = facts.alter.filter(
    ([, operations]) => operations[0]?.[0] !== operations[1]?.[0] || operations.length === 0,
  );
  test.each(ours.map((fact) => [JSON.stringify(fact.slice(0, 2)), fact] as const))("%s", (_, fact) => {
    const [entity, operations, error, message] = fact;
    const asked = operations.map(([key, value]) => ({ key, value: Number(value ?? 0), remove: value === null }));
    const owner = readOwner(named(entity));
    const read = owner.ok ? readOperations(owner.value, asked) : owner;
    if (operations[0]?.[1] === "NaN")
      expect(read).toEqual({ ok: false, wrong: "Quota producer_byte_rate must be greater than 0" });
    else if (error === "NONE") expect(read.ok).toBe(true);
    else expect(read).toEqual({ ok: false, wrong: message?.replace("shouldnot", "should not") });
  });

  test("a password is not a quota and cannot be removed as one", () => {
    const read = readOperations({ user: "alice" }, [{ key: "SCRAM-SHA-256", value: 0, remove: true }]);
    expect(read).toEqual({ ok: true, value: [] });
  });
});

describe("describing quotas", () => {
  const all = [
    { user: "a" },
    { user: null },
    { "client-id": "c" },
    { "client-id": null },
    { "client-id": "c", user: "a" },
    { "client-id": null, user: null },
    { ip: "127.0.0.1" },
    { ip: null },
  ];
  const text = (entity: object) =>
    `{${Object.entries(entity)
      .map(([type, name]) => `${type}=${name ?? "*"}`)
      .join(", ")}}`;

  test.each(facts.describe.map((fact) => [JSON.stringify(fact.slice(0, 2)), fact] as const))("%s", (_, fact) => {
    const [strict, components, found] = fact;
    const filter = readFilter(
      components.map(([entityType, matchType, match]) => ({ entityType, matchType, match })),
      strict,
    );
    const ours = filter.ok
      ? all
          .filter((entity) => filter.fits(named(entity)))
          .map(text)
          .sort()
      : [filter.error, filter.message];
    expect(ours).toEqual(found);
  });
});

test.each(facts.rates)(
  "rates, throttle times and token buckets match Kafka's at a quota of $limit per second",
  ({ limit, events }) => {
    const rate = new Rate(WINDOW);
    const bucket = new TokenBucket(WINDOW);
    let nowMs = 1_000_000_000;
    for (const [i, [stepMs, amount, perSecond, throttleMs, tokens]] of events.entries()) {
      nowMs += stepMs;
      rate.record(amount, nowMs);
      bucket.take(amount, limit, nowMs);
      expect(rate.perSecond(nowMs), `rate after event ${i}`).toBeCloseTo(perSecond, 6);
      expect(rate.throttleMs(limit, nowMs), `throttle after event ${i}`).toBe(throttleMs);
      expect(bucket.left(limit, nowMs), `tokens after event ${i}`).toBeCloseTo(tokens, 3);
    }
  },
);
