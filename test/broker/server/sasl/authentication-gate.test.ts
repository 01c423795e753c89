/**
 * Which requests a SASL listener accepts before authentication, during a session, after the session expires, and during
 * re-authentication.
 */
import { beforeEach, describe, expect, test } from "vitest";
import { AuthenticationCounts } from "../../../../src/broker/server/sasl/authentication-counts.js";
import { AuthenticationGate, PROOF_MS } from "../../../../src/broker/server/sasl/authentication-gate.js";
import { NOTHING, reject, type Exchange } from "../../../../src/protocol/security/sasl/server-mechanism-interface.js";
import type { Clock, Timer } from "../../../../src/platform/world/clock.js";

const [PRODUCE, HANDSHAKE, API_VERSIONS, AUTHENTICATE] = [0, 17, 18, 36];

/** Time advances only when the test advances it or a caller sleeps. */
class HandClock implements Pick<Clock, "nowMs" | "wallMs" | "after" | "sleep"> {
  #ms = 0;
  #timers: { readonly atMs: number; readonly fn: () => void }[] = [];
  nowMs = () => this.#ms;
  wallMs = () => 1_800_000_000_000 + this.#ms;
  after(delayMs: number, fn: () => void): Timer {
    const timer = { atMs: this.#ms + delayMs, fn };
    this.#timers.push(timer);
    return { cancel: () => void (this.#timers = this.#timers.filter((one) => one !== timer)) };
  }
  sleep(ms: number): Promise<void> {
    this.pass(ms);
    return Promise.resolve();
  }
  pass(ms: number): void {
    this.#ms += ms;
    const due = this.#timers.filter((one) => one.atMs <= this.#ms);
    this.#timers = this.#timers.filter((one) => one.atMs > this.#ms);
    for (const { fn } of due) fn();
  }
}

/** A SASL mechanism with a single message: the user name, a slash, and the lifetime of the credential. */
function named(untilMs: (text: string) => number | null): Exchange {
  return {
    take: (token) => {
      const [user = "", lifeMs = ""] = Buffer.from(token).toString().split("/");
      if (user === "wrong") return reject("wrong password", user);
      if (user === "lost")
        return { do: "challenge", token: NOTHING, lost: { user: null, reason: "the token has expired" } };
      return { do: "accept", user, token: NOTHING, untilMs: untilMs(lifeMs) };
    },
    onVerified: () => reject("no check is pending"),
  };
}

let clock: HandClock;
let counts: AuthenticationCounts;
let events: string[];
beforeEach(() => {
  clock = new HandClock();
  counts = new AuthenticationCounts();
  events = [];
});

function gate({ maxReauthMs = 0 } = {}): AuthenticationGate {
  return new AuthenticationGate({
    clock: clock as unknown as Clock,
    protocol: "SASL_PLAINTEXT",
    serving: {
      mechanisms: ["PLAIN", "SCRAM-SHA-256"],
      receiveMaxBytes: 1_000,
      failureDelayMs: 100,
      maxReauthMs: () => maxReauthMs,
      plainUsers: new Map(),
      administrator: null,
      tokens: null,
      notes: [],
    },
    counts,
    begin: () => named((lifeMs) => (lifeMs === "" ? null : clock.wallMs() + Number(lifeMs))),
    settle: (_exchange, step) => {
      if (step.do === "check-password" || step.do === "check-token") throw new Error("nothing is to be checked");
      return Promise.resolve(step);
    },
    opened: ({ name }) => void events.push(`opened ${name}`),
    rejected: (mechanism, { user, reason }) => void events.push(`${mechanism} ${user}: ${reason}`),
    drop: () => void events.push("dropped"),
  });
}

async function authenticate(at: AuthenticationGate, text: string) {
  const shaken = await at.handshake("PLAIN", 1);
  expect(shaken).toMatchObject({ error: "NONE", isLast: false });
  return (await at.authenticate(Buffer.from(text))) ?? expect.fail("dropped");
}

const served = (at: AuthenticationGate) =>
  [PRODUCE, HANDSHAKE, API_VERSIONS, AUTHENTICATE].filter((key) => at.checkRequest(key ?? -1) === null);

test("only two APIs are served before the handshake, then only a SASL token, and all APIs after authentication", async () => {
  const at = gate();
  expect(served(at)).toEqual([HANDSHAKE, API_VERSIONS]);
  await at.handshake("PLAIN", 1);
  expect(served(at)).toEqual([AUTHENTICATE]);
  expect(await at.authenticate(Buffer.from("alice"))).toMatchObject({ error: "NONE", lifetimeMs: 0, isLast: false });
  expect(served(at)).toEqual([PRODUCE, HANDSHAKE, API_VERSIONS, AUTHENTICATE]);
  clock.pass(1e12);
  expect(served(at)).toHaveLength(4);
  expect(events).toEqual(["opened alice"]);
  expect(counts).toMatchObject({ succeeded: 1, failed: 0 });
});

test("an authentication failure is delayed, does not reveal whether the user exists, and is the last response", async () => {
  const at = gate();
  expect(await authenticate(at, "wrong")).toMatchObject({
    error: "SASL_AUTHENTICATION_FAILED",
    message: "Authentication failed during authentication due to invalid credentials with SASL mechanism PLAIN",
    isLast: true,
  });
  expect(clock.nowMs()).toBe(100);
  expect(events).toEqual(["PLAIN wrong: wrong password"]);
  expect(served(at)).toEqual([AUTHENTICATE]);
  expect(counts).toMatchObject({ succeeded: 0, failed: 1 });
});

test("a client that does not authenticate in time is disconnected, even if it is active", async () => {
  const at = gate();
  clock.pass(PROOF_MS - 1);
  await at.handshake("PLAIN", 1);
  expect(events).toEqual([]);
  clock.pass(1);
  expect(events).toEqual(["PLAIN null: the client did not authenticate within 10000 ms", "dropped"]);
  expect(counts.failed).toBe(1);
});

test("anything other than a SASL token fails authentication, and the reason is logged", async () => {
  const at = gate();
  expect(at.isInterruptedBy(PRODUCE ?? 0)).toBe(false);
  await at.handshake("PLAIN", 1);
  expect([PRODUCE, HANDSHAKE, API_VERSIONS, AUTHENTICATE].map((key) => at.isInterruptedBy(key ?? 0))).toEqual([
    true,
    true,
    true,
    false,
  ]);
  await at.interrupt("Metadata");
  expect(clock.nowMs()).toBe(100);
  expect(counts.failed).toBe(1);
  expect(events).toEqual(["PLAIN null: expected SaslAuthenticate, but received Metadata"]);
});

test("if a client ignores a token error and continues, the original error is logged", async () => {
  const at = gate();
  await at.handshake("PLAIN", 1);
  expect(await at.authenticate(Buffer.from("lost"))).toMatchObject({ error: "NONE", isLast: false });
  await at.interrupt("Metadata");
  expect(events).toEqual(["PLAIN null: the token has expired"]);
});

test("an unknown mechanism gets the list of enabled mechanisms", async () => {
  for (const name of ["OAUTHBEARER", "GSSAPI", "plain", "__proto__"])
    expect(await gate().handshake(name, 1)).toEqual({
      error: "UNSUPPORTED_SASL_MECHANISM",
      mechanisms: ["PLAIN", "SCRAM-SHA-256"],
      isLast: true,
    });
});

describe("a session", () => {
  test("expires at the configured limit or with its credential, whichever is earlier", async () => {
    expect(await authenticate(gate({ maxReauthMs: 5_000 }), "alice")).toMatchObject({ lifetimeMs: 5_000 });
    expect(await authenticate(gate({ maxReauthMs: 5_000 }), "alice/3000")).toMatchObject({ lifetimeMs: 3_000 });
    expect(await authenticate(gate(), "alice/3000")).toMatchObject({ lifetimeMs: 3_000 });
    expect(await authenticate(gate({ maxReauthMs: 5_000 }), "alice/9000")).toMatchObject({ lifetimeMs: 5_000 });
  });

  test("allows only re-authentication after it expires", async () => {
    const at = gate({ maxReauthMs: 5_000 });
    await authenticate(at, "alice");
    clock.pass(4_999);
    expect(at.checkRequest(PRODUCE ?? 0)).toBeNull();
    clock.pass(1);
    expect(served(at)).toEqual([HANDSHAKE]);
    expect(counts.expired).toBe(3);
    expect(await authenticate(at, "alice")).toMatchObject({ error: "NONE", lifetimeMs: 5_000 });
    expect(at.checkRequest(PRODUCE ?? 0)).toBeNull();
    expect(counts).toMatchObject({ succeeded: 1, succeededReauthentications: 1, failed: 0 });
  });

  test("is renewed by the same user, with the same mechanism, or ends", async () => {
    const another = gate({ maxReauthMs: 5_000 });
    await authenticate(another, "alice");
    expect(await authenticate(another, "root")).toMatchObject({
      error: "SASL_AUTHENTICATION_FAILED",
      message: "Cannot change principals during re-authentication from User.alice: User.root",
      isLast: true,
    });
    const otherwise = gate({ maxReauthMs: 5_000 });
    await authenticate(otherwise, "alice");
    expect(await otherwise.handshake("SCRAM-SHA-256", 1)).toMatchObject({ error: "NONE" });
    expect(await otherwise.authenticate(Buffer.from("alice"))).toBeNull();
    expect(events.filter((one) => one.startsWith("opened"))).toEqual(["opened alice", "opened alice"]);
    expect(counts).toMatchObject({ succeeded: 2, succeededReauthentications: 0, failedReauthentications: 2 });
  });

  test("is not renewed twice within a second, nor if it never expires", async () => {
    const refused = { error: "ILLEGAL_SASL_STATE", mechanisms: [], isLast: false };
    const at = gate({ maxReauthMs: 5_000 });
    await authenticate(at, "alice");
    await authenticate(at, "alice");
    clock.pass(999);
    expect(await at.handshake("PLAIN", 1)).toEqual(refused);
    clock.pass(1);
    expect(await at.handshake("PLAIN", 1)).toMatchObject({ error: "NONE" });
    const endless = gate();
    await authenticate(endless, "alice");
    expect(await endless.handshake("PLAIN", 1)).toEqual(refused);
    expect(await endless.authenticate(NOTHING)).toMatchObject({ error: "ILLEGAL_SASL_STATE", isLast: false });
  });
});
