/** A flood of wrong passwords delays only its sender. */
import { expect, test, vi } from "vitest";
import { PasswordChecks } from "../../../../src/broker/server/sasl/password-checks.js";
import { passwordJob } from "../../../../src/protocol/security/sasl/password-hashing-job.js";
import { credentialOf, saltPassword } from "../../../../src/protocol/security/scram.js";
import type { OwnWorker, World } from "../../../../src/platform/world/world.js";

const SALTED = { salt: Buffer.from("salt"), iterations: 4096 };
const saltedPassword = saltPassword("SCRAM-SHA-256", "secret", SALTED);
const credential = { ...credentialOf("SCRAM-SHA-256", { ...SALTED, saltedPassword }), isReal: true };
const check = (user: string, password: string, isWanted = () => true) =>
  ({ user, password, mechanism: "SCRAM-SHA-256", credential, isWanted }) as const;

/** The test decides when the hashing thread runs each job. */
function makeChecks(): {
  readonly checks: PasswordChecks;
  readonly step: () => Promise<boolean>;
  readonly rested: readonly number[];
} {
  const jobs: (() => void)[] = [];
  const rested: number[] = [];
  let nowMs = 0;
  const worker: OwnWorker = {
    run: (_job, input, parameters) =>
      new Promise(
        // each job takes 5 ms
        (resolve) => void jobs.push(() => ((nowMs += 5), resolve(passwordJob(input, parameters)))),
      ),
    end: () => undefined,
  };
  const world = {
    random: { bytes: (count: number) => new Uint8Array(count).fill(7) },
    clock: {
      nowMs: () => nowMs,
      after: () => ({ cancel: () => undefined }),
      sleep: (ms: number) => (rested.push(ms), Promise.resolve()),
    },
    worker: () => worker,
    own: (promise: Promise<unknown>) => void promise,
  } as unknown as World;
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  return {
    checks: new PasswordChecks(world),
    step: async () => {
      await settle();
      const job = jobs.shift();
      job?.();
      await settle();
      return job !== undefined;
    },
    rested,
  };
}

test("password checks are scheduled round-robin by address", async () => {
  const { checks, step } = makeChecks();
  const done: string[] = [];
  for (let i = 0; i < 100; i++)
    void checks.check("10.0.0.1", check("guesser", `guess ${i}`))?.then(() => done.push("wrong"));
  void checks.check("10.0.0.2", check("alice", "secret"))?.then((isRight) => done.push(`alice ${isRight}`));
  for (let i = 0; i < 3; i++) await step();
  expect(done).toContain("alice true");
  expect(done.length).toBe(3);
});

test("a correct password is cached until it changes", async () => {
  const { checks, step } = makeChecks();
  const first = checks.check("a", check("alice", "secret"));
  await step();
  await expect(first).resolves.toBe(true);
  await expect(checks.check("a", check("alice", "secret"))).resolves.toBe(true);
  expect(await step()).toBe(false);
  const wrong = checks.check("a", check("alice", "Secret"));
  expect(await step()).toBe(true);
  await expect(wrong).resolves.toBe(false);
  const changed = { ...credential, storedKey: Buffer.alloc(32) };
  const old = checks.check("a", { ...check("alice", "secret"), credential: changed });
  expect(await step()).toBe(true);
  await expect(old).resolves.toBe(false);
});

test("the hashing thread pauses only after wrong passwords", async () => {
  const { checks, step, rested } = makeChecks();
  for (const password of ["secret", "wrong", "worse"]) void checks.check("a", check("alice", password));
  for (let i = 0; i < 3; i++) await step();
  expect(rested).toEqual([10, 10]);
});

test("the dummy credential of an unknown user never authenticates, even with the matching password", async () => {
  const { checks, step } = makeChecks();
  for (let i = 0; i < 2; i++) {
    const answer = checks.check("a", { ...check("nobody", "secret"), credential: { ...credential, isReal: false } });
    await step();
    await expect(answer).resolves.toBe(false);
  }
});

test("checks for disconnected clients are skipped, and each address has its own limit", async () => {
  const { checks, step } = makeChecks();
  const answers = Array.from({ length: 1_001 }, (_, i) =>
    checks.check(
      "a",
      check("x", `guess ${i}`, () => i === 0),
    ),
  );
  // the first check is already running, so it is not queued
  expect(answers.filter((one) => one === null)).toHaveLength(0);
  expect(checks.check("a", check("x", "one more"))).toBeNull();
  expect(checks.check("b", check("x", "another's"))).not.toBeNull();
  await step();
  await step(); // the check from address b
  expect(await step()).toBe(false);
});

test("a password is neither accepted nor rejected if its thread fails, and the next check runs", async () => {
  const { checks, step } = makeChecks();
  vi.spyOn(checks.world.worker(), "run").mockRejectedValueOnce(Object.assign(new Error(), { code: "worker-ended" }));
  const verdicts = [checks.check("a", check("alice", "secret")), checks.check("a", check("alice", "secret"))];
  await step();
  expect([await verdicts[0], await verdicts[1]]).toEqual([null, true]);
});
