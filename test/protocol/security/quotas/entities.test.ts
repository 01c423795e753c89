/** For any workload, a client that honors its throttle times stays within its quota and is not throttled needlessly. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { plainAddress } from "../../../../src/protocol/security/quotas/normalize-ip-address.js";
import { entityKey, matchQuota, type QuotaEntity } from "../../../../src/protocol/security/quotas/entities.js";
import { Rate, TokenBucket } from "../../../../src/protocol/security/quotas/rate.js";

const SEED = { seed: 18, numRuns: 300 };
const anyWindow = fc.record({ samples: fc.integer({ min: 2, max: 20 }), sampleMs: fc.constantFrom(100, 1_000, 5_000) });
const anySteps = fc.array(
  fc.record({ amount: fc.integer({ min: 0, max: 5_000 }), idleMs: fc.integer({ min: 0, max: 3_000 }) }),
  {
    minLength: 1,
    maxLength: 200,
  },
);

/**
 * Each request is at most a tenth of a window's allowance. As in Kafka, larger requests leave the window before they
 * are paid for, which lets up to 50 % more through.
 */
const anyShares = fc.array(
  fc.record({ share: fc.double({ min: 0, max: 0.1, noNaN: true }), idleMs: fc.integer({ min: 0, max: 3_000 }) }),
  {
    minLength: 1,
    maxLength: 200,
  },
);

test("a client that honors throttle times gets at most its quota plus one window's allowance", async () => {
  await fc.assert(
    fc.property(anyWindow, anyShares, fc.integer({ min: 1, max: 10_000 }), (window, steps, limit) => {
      const rate = new Rate(window);
      const worth = (ms: number) => (limit * ms) / 1_000;
      let [nowMs, sent] = [7, 0];
      for (const { share, idleMs } of steps) {
        nowMs += idleMs;
        const amount = share * worth((window.samples - 1) * window.sampleMs);
        rate.record(amount, nowMs);
        sent += amount;
        nowMs += rate.throttleMs(limit, nowMs);
        expect(sent).toBeLessThanOrEqual(1.05 * worth(nowMs - 7 + window.samples * window.sampleMs));
      }
    }),
    SEED,
  );
});

test("a client below its quota is never throttled", async () => {
  await fc.assert(
    fc.property(
      anyWindow,
      fc.integer({ min: 1, max: 1_000 }),
      fc.double({ min: 0.01, max: 0.5, noNaN: true }),
      (window, limit, often) => {
        const rate = new Rate(window);
        const everyMs = window.sampleMs * often;
        for (let i = 0; i < 300; i++) {
          rate.record((0.5 * limit * everyMs) / 1_000, i * everyMs);
          expect(rate.throttleMs(limit, i * everyMs)).toBe(0);
        }
      },
    ),
    { ...SEED, numRuns: 100 },
  );
});

test("a token bucket enforces its rate, and is no longer overdrawn after the throttle time", async () => {
  await fc.assert(
    fc.property(anyWindow, anySteps, fc.integer({ min: 1, max: 100 }), (window, steps, limit) => {
      const bucket = new TokenBucket(window);
      let [nowMs, taken] = [7, 0];
      for (const { amount, idleMs } of steps) {
        nowMs += idleMs;
        if (bucket.left(limit, nowMs) < 0) {
          nowMs += bucket.throttleMs(limit, nowMs) + 1;
          expect(bucket.left(limit, nowMs)).toBeGreaterThanOrEqual(0);
        }
        bucket.take(amount, limit, nowMs);
        taken += amount;
        const most = (limit * (nowMs - 7 + window.samples * window.sampleMs)) / 1_000;
        expect(taken - amount).toBeLessThanOrEqual(most + 1);
      }
    }),
    SEED,
  );
});

test("entity keys are unique, and the matched entity applies to the client", async () => {
  const anyName = fc.oneof(fc.string(), fc.constantFrom("", "0", "null", "[", '","', "__proto__"));
  const anyPart = fc.oneof(fc.constant(undefined), fc.constant(null), anyName);
  const anyEntity = fc.record({ user: anyPart, client: anyPart }).map(({ user, client }): QuotaEntity => ({
    ...(user === undefined ? {} : { user }),
    ...(client === undefined ? {} : { client }),
  }));
  await fc.assert(
    fc.property(fc.array(anyEntity, { maxLength: 8 }), anyName, anyName, (entities, user, client) => {
      const limits = new Map(entities.map((entity, i) => [entityKey(entity), i]));
      expect(limits.size).toBe(
        new Set(
          entities.map((one) =>
            JSON.stringify([
              one.user ?? "",
              one.user === null,
              "user" in one,
              one.client ?? "",
              one.client === null,
              "client" in one,
            ]),
          ),
        ).size,
      );
      const match = matchQuota(limits, user, client);
      const fits = (one: QuotaEntity) =>
        (one.user ?? user) === user && (one.client ?? client) === client && ("user" in one || "client" in one);
      expect(match !== null).toBe(entities.some(fits));
      if (match !== null) expect(fits(entities[match.limit] ?? {})).toBe(true);
    }),
    SEED,
  );
});

test("quotas for a user's former name apply unless the current name has its own", () => {
  const quota = (user: string | null, limit: number) => [entityKey({ user }), limit] as const;
  const limitOf = (...quotas: readonly (readonly [string, number])[]) =>
    matchQuota(new Map(quotas), "now", "c", "before")?.limit;
  expect(limitOf(quota("before", 1), quota(null, 2))).toBe(1);
  expect(limitOf(quota("before", 1), quota("now", 3))).toBe(3);
  expect(limitOf(quota("other", 4))).toBeUndefined();
});

test.each([
  ["10.0.0.1", "10.0.0.1"],
  ["::ffff:10.0.0.1", "10.0.0.1"],
  ["::1", "::1"],
  ["0:0:0:0:0:0:0:1", "::1"],
  ["FE80::00A1", "fe80::a1"],
  ["256.0.0.1", null],
  ["10.0.0", null],
  ["10.0.0.1.1", null],
  ["example.com", null],
  ["::1]/", null],
  ["1::2::3", null],
  ["", null],
])("an address has one canonical form: %s", (text, plain) => expect(plainAddress(text)).toBe(plain));
