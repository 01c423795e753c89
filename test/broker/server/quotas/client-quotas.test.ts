/**
 * Which clients are throttled and for how long. The clients honor the throttle time, and the test controls the clock.
 */
import { describe, expect, test } from "vitest";
import { chargePartitions } from "../../../../src/broker/server/quotas/partition-mutation-quota.js";
import { NODE, type Principal } from "../../../../src/protocol/security/principal.js";
import { imageWith as imageOf, quotasWith, requestOf, TestClock, type SetQuota } from "./quota-clients.js";

const SECOND = 1_000;

/**
 * Sends `requests` produce requests of `bytes` each, as fast as the quota allows.
 * @returns the throttle time of each request
 */
function produce(
  quotas: readonly SetQuota[],
  {
    user = "alice",
    client = "c",
    requests = 100,
    bytes = 10_000,
  }: { user?: string | Principal; client?: string; requests?: number; bytes?: number },
): number[] {
  const clock = new TestClock();
  const held = quotasWith(clock, quotas);
  return Array.from({ length: requests }, () => {
    const request = requestOf(user, client);
    held.settle(request, { producedBytes: bytes, spentMs: 0, hasResponse: true });
    clock.now += request.throttleMs;
    return request.throttleMs;
  });
}

const total = (waits: readonly number[]) => waits.reduce((sum, one) => sum + one, 0);

test("a producer is limited to its quota after an initial burst of one window", () => {
  const waits = produce([{ user: "alice", producer_byte_rate: 10_000 }], { requests: 200 });
  expect(waits.slice(0, 10)).toEqual(Array.from({ length: 10 }, () => 0));
  expect(total(waits)).toBeGreaterThanOrEqual((200 - 11) * SECOND);
  expect(total(waits)).toBeLessThanOrEqual(200 * SECOND);
});

test("a client without a quota is not throttled, regardless of other quotas", () => {
  expect(total(produce([{ user: "bob", producer_byte_rate: 1 }], {}))).toBe(0);
  expect(total(produce([{ user: "alice", consumer_byte_rate: 1 }], {}))).toBe(0);
  expect(total(produce([{ ip: "127.0.0.1", connection_creation_rate: 1 }], {}))).toBe(0);
});

test("nodes of this cluster have no quota", () => {
  const everybody = [
    { user: null, producer_byte_rate: 1 },
    { client: null, producer_byte_rate: 1 },
  ];
  expect(total(produce(everybody, { user: NODE }))).toBe(0);
  expect(total(produce(everybody, { user: "cluster" }))).toBeGreaterThan(0);
});

test("the most specific quota applies, in Kafka's order of precedence", () => {
  const order: readonly SetQuota[] = [
    { user: "alice", client: "c", producer_byte_rate: 1 },
    { user: "alice", client: null, producer_byte_rate: 2 },
    { user: "alice", producer_byte_rate: 3 },
    { user: null, client: "c", producer_byte_rate: 4 },
    { user: null, client: null, producer_byte_rate: 5 },
    { user: null, producer_byte_rate: 6 },
    { client: "c", producer_byte_rate: 7 },
    { client: null, producer_byte_rate: 8 },
  ];
  const limits = order.map((_, i) =>
    quotasWith(new TestClock(), order.slice(i).reverse()).accountOf(requestOf("alice", "c"), "producer_byte_rate"),
  );
  expect(limits.map((one) => one?.limit)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  expect(limits.map((one) => one?.sharers)).toEqual([
    { user: "alice", client: "c" },
    { user: "alice", client: "c" },
    { user: "alice" },
    { user: "alice", client: "c" },
    { user: "alice", client: "c" },
    { user: "alice" },
    { client: "c" },
    { client: "c" },
  ]);
});

test("names such as a/b, <default> and __proto__ do not collide with other quota entities", () => {
  const quotas = quotasWith(new TestClock(), [
    { user: "a/b", producer_byte_rate: 1 },
    { user: "a", client: "b", producer_byte_rate: 2 },
    { user: "<default>", client: "constructor", producer_byte_rate: 3 },
    { client: "__proto__", producer_byte_rate: 4 },
  ]);
  const limit = (user: string, client: string) =>
    quotas.accountOf(requestOf(user, client), "producer_byte_rate")?.limit;
  expect([limit("a/b", ""), limit("a", "b"), limit("a", "b/"), limit("<default>", "constructor")]).toEqual([
    1,
    2,
    undefined,
    3,
  ]);
  expect([limit("x", "constructor"), limit("x", "__proto__"), limit("a b", "c"), limit("a", "b c")]).toEqual([
    undefined,
    4,
    undefined,
    undefined,
  ]);
});

test("a user's clients share a user quota, but not a per-client quota", () => {
  const clock = new TestClock();
  const quotas = quotasWith(clock, [
    { user: "alice", producer_byte_rate: 100 },
    { user: "bob", client: null, producer_byte_rate: 100 },
  ]);
  const waits = (user: string, client: string) => {
    const request = requestOf(user, client);
    quotas.settle(request, { producedBytes: 900, spentMs: 0, hasResponse: true });
    return request.throttleMs > 0;
  };
  expect([waits("alice", "one"), waits("alice", "two")]).toEqual([false, true]);
  expect([waits("bob", "one"), waits("bob", "two")]).toEqual([false, false]);
});

test("changing or removing a quota applies immediately, and keeps the recorded usage", () => {
  const clock = new TestClock();
  const quotas = quotasWith(clock, [{ user: "alice", producer_byte_rate: 1_000 }]);
  const waitMs = () => {
    const request = requestOf("alice");
    quotas.settle(request, { producedBytes: 1_000, spentMs: 0, hasResponse: true });
    return request.throttleMs;
  };
  expect(waitMs()).toBe(0);
  quotas.update(quotasImage(100));
  expect(waitMs()).toBe(10 * SECOND); // 2,000 bytes use 20 seconds of quota, and the window covers 10
  quotas.update(quotasImage(null));
  expect(quotas.inForce).toBe(false);
});

test("an update replaces only the changed quotas", () => {
  const quotas = quotasWith(new TestClock(), [
    { user: "alice", producer_byte_rate: 1, consumer_byte_rate: 2 },
    { client: "c", producer_byte_rate: 3 },
  ]);
  const limit = (user: string) => quotas.accountOf(requestOf(user, "c"), "producer_byte_rate")?.limit;
  const next = imageOf([
    { user: "alice", consumer_byte_rate: 2 },
    { user: "bob", producer_byte_rate: 4 },
  ]);
  quotas.update(next, new Set(["user/alice", "user/bob", "topic/alice"]));
  expect([limit("alice"), limit("bob"), limit("carol")]).toEqual([3, 4, 3]);
  expect(quotas.accountOf(requestOf("alice", "c"), "consumer_byte_rate")?.limit).toBe(2);
  quotas.update(imageOf([]), new Set(["user/alice", "user/bob", "client/c"]));
  expect(quotas.inForce).toBe(false);
});

const quotasImage = (rate: number | null) =>
  imageOf(rate === null ? [] : [{ user: "alice", producer_byte_rate: rate }]);

describe("a consumer", () => {
  /** Fetches `records` bytes at a time until the total reaches `wanted`. */
  function consume(rate: number, records: number, wanted: number) {
    const clock = new TestClock();
    const quotas = quotasWith(clock, [{ client: null, consumer_byte_rate: rate }]);
    const began = clock.now;
    let [got, empty] = [0, 0];
    while (got < wanted) {
      const request = requestOf("alice");
      if (quotas.withholds(request, records)) empty++;
      else got += records;
      clock.now += request.throttleMs;
    }
    return { ms: clock.now - began, empty };
  }

  test("is limited to its quota, and gets an empty response instead of exceeding it", () => {
    const { ms, empty } = consume(10_000, 10_000, 2_000_000);
    expect(ms).toBeGreaterThanOrEqual((200 - 11) * SECOND);
    expect(ms).toBeLessThanOrEqual(220 * SECOND);
    expect(empty).toBeGreaterThan(0);
  });

  test("gets a batch that is larger than its whole window allows, and is throttled afterwards", () => {
    const clock = new TestClock();
    const quotas = quotasWith(clock, [{ client: null, consumer_byte_rate: 10 }]);
    const first = requestOf("alice");
    expect(quotas.withholds(first, 1_000)).toBe(false);
    expect(first.throttleMs).toBe(90 * SECOND);
    const second = requestOf("alice");
    expect(quotas.withholds(second, 1)).toBe(true);
    clock.now += first.throttleMs;
    expect(quotas.withholds(requestOf("alice"), 1_000)).toBe(false);
  });
});

test("request_percentage throttles for at most a second, and never a request without a response", () => {
  const quotas = quotasWith(new TestClock(), [{ user: "alice", request_percentage: 5 }]);
  const waitMs = (answered: boolean) => {
    const request = requestOf("alice");
    quotas.settle(request, { producedBytes: 0, spentMs: 400, hasResponse: answered });
    return request.throttleMs;
  };
  expect([waitMs(false), waitMs(false), waitMs(false)]).toEqual([0, 0, 0]);
  expect([waitMs(true), waitMs(true)]).toEqual([0, SECOND]); // 800 ms of 10 s are 8 %
});

describe("controller mutations", () => {
  const topics = [{ partitions: 8 }, { partitions: 8 }, { partitions: 1 }];
  const pay = (rate: number, version: number, errors: readonly ("NONE" | "TOPIC_ALREADY_EXISTS")[]) => {
    const clock = new TestClock();
    const quotas = quotasWith(clock, [{ user: "alice", controller_mutation_rate: rate }]);
    const ask = () => {
      const context = requestOf("alice", "c", version);
      const paid = chargePartitions(quotas, context, topics, { strictSince: 6, partitions: (one) => one.partitions });
      paid.settle(paid.within.map((_, i) => errors[i]));
      return { within: paid.within.length, beyond: paid.beyond.length, waitMs: context.throttleMs };
    };
    return { clock, ask };
  };

  test("are rejected while the quota is exceeded, with the throttle time in the response", () => {
    const { clock, ask } = pay(1, 6, ["NONE", "NONE", "NONE"]);
    expect(ask()).toEqual({ within: 2, beyond: 1, waitMs: 5 * SECOND }); // the bucket holds 11 tokens, and 16 were used
    clock.now += 5 * SECOND;
    expect(ask()).toEqual({ within: 1, beyond: 2, waitMs: 8 * SECOND });
  });

  test("are accepted from older clients, which are throttled afterwards", () => {
    const { ask } = pay(1, 5, ["NONE", "NONE", "NONE"]);
    expect(ask()).toEqual({ within: 3, beyond: 0, waitMs: 6 * SECOND });
  });

  test("use no quota if the controller rejects them", () => {
    const { ask } = pay(1, 5, ["TOPIC_ALREADY_EXISTS", "TOPIC_ALREADY_EXISTS", "NONE"]);
    for (let i = 0; i < 10; i++) expect(ask()).toEqual({ within: 3, beyond: 0, waitMs: 0 });
  });
});

describe("tracked clients", () => {
  test("are bounded in number, however many client ids are used", () => {
    const clock = new TestClock();
    const quotas = quotasWith(clock, [{ client: null, producer_byte_rate: 1_000 }]);
    for (let i = 0; i < 30_000; i++) {
      clock.now += 1;
      quotas.settle(requestOf("alice", `made up ${i}`), { producedBytes: 1, spentMs: 0, hasResponse: true });
    }
    expect(quotas.accounts().length).toBeLessThanOrEqual(10_000);
    expect(quotas.accounts()[0]?.sharers).toEqual({ client: "made up 29999" });
  });

  test("are forgotten after an hour without a request", () => {
    const clock = new TestClock();
    const quotas = quotasWith(clock, [{ client: null, producer_byte_rate: 1_000 }]);
    const use = (client: string) =>
      quotas.settle(requestOf("alice", client), { producedBytes: 1, spentMs: 0, hasResponse: true });
    use("one");
    clock.now += 3_599_000;
    use("two");
    expect(quotas.accounts()).toHaveLength(2);
    clock.now += 61_000;
    use("two");
    expect(quotas.accounts()).toHaveLength(1);
  });

  test("share one entry if their ids have the same first 255 characters", () => {
    const quotas = quotasWith(new TestClock(), [{ client: null, producer_byte_rate: 1_000 }]);
    for (let i = 0; i < 10; i++)
      quotas.settle(requestOf("alice", "x".repeat(30_000) + String(i)), {
        producedBytes: 1,
        spentMs: 0,
        hasResponse: true,
      });
    expect(quotas.accounts().map(({ sharers }) => sharers.client?.length)).toEqual([255]);
  });
});
