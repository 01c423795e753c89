import { expect, test } from "vitest";
import { AuthenticationCache, REMEMBER_MS } from "../../../../src/broker/server/sasl/authentication-cache.js";
import type { AuthenticationResult } from "../../../../src/protocol/security/sasl/server-mechanism-interface.js";

const GOOD: AuthenticationResult = { ok: true, user: "alice", untilMs: null };
const FIRST = { image: {}, listener: "A", token: "t", atMs: 0 };

test.each<[string, AuthenticationResult, Partial<typeof FIRST>, boolean]>([
  ["soon after a success", GOOD, { atMs: REMEMBER_MS - 1 }, false],
  ["long after a success", GOOD, { atMs: REMEMBER_MS }, true],
  ["after a change of the metadata", GOOD, { image: {} }, true],
  ["at another listener", GOOD, { listener: "B" }, true],
  ["with other credentials", GOOD, { token: "u" }, true],
  ["an expired token", { ...GOOD, untilMs: 10 }, { atMs: 10 }, true],
  ["after a failure", { ok: false, reason: "wrong" }, {}, true],
])(
  "a second authentication uses the cached result only while that is valid: %s",
  async (_, verdict, second, isChecked) => {
    let [nowMs, checks] = [0, 0];
    const logins = new AuthenticationCache({ nowMs: () => nowMs, wallMs: () => nowMs });
    for (const { image, listener, token, atMs } of [FIRST, { ...FIRST, ...second }]) {
      nowMs = atMs;
      expect(await logins.authenticate(image, [listener, { token }], async () => (checks++, verdict))).toBe(verdict);
    }
    expect(checks).toBe(isChecked ? 2 : 1);
  },
);
