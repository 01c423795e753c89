/**
 * Request ordering on one connection: a request starts only after the previous one is admitted, responses are sent in
 * request order, and the queue is bounded.
 */
import { describe, expect, test } from "vitest";
import * as fc from "fast-check";
import { RequestQueue, type Slot } from "../../../src/broker/server/request-queue.js";

const queue = (limits = { slots: 4, waitingBytes: 100 }) =>
  new RequestQueue<string, string>(limits, (frame) => frame.length);

function begin(q: RequestQueue<string, string>): { readonly frame: string; readonly slot: Slot<string> } {
  const taken = q.take();
  if (taken === null) throw new Error("nothing may begin");
  return taken;
}

describe("starting requests", () => {
  test("the next request waits until the one before is admitted", () => {
    const q = queue();
    q.push("a");
    q.push("b");
    const a = begin(q);
    expect(q.take()).toBeNull();
    q.admit(a.slot);
    expect(begin(q).frame).toBe("b");
  });

  test("a response also counts as admission", () => {
    const q = queue();
    q.push("a");
    q.push("b");
    q.respond(begin(q).slot, "A");
    expect(begin(q).frame).toBe("b");
  });

  test("a connection has no more requests in flight than its configured limit", () => {
    const q = queue({ slots: 2, waitingBytes: 100 });
    for (const frame of ["a", "b", "c"]) q.push(frame);
    for (let i = 0; i < 2; i++) q.admit(begin(q).slot);
    expect(q.take()).toBeNull();
  });
});

describe("sending responses", () => {
  test("a later response waits for the earlier one", () => {
    const q = queue();
    q.push("a");
    q.push("b");
    const a = begin(q);
    q.admit(a.slot);
    const b = begin(q);
    q.respond(b.slot, "B");
    expect(q.ready()).toEqual([]);
    q.respond(a.slot, "A");
    expect(q.ready()).toEqual(["A", "B"]);
    expect(q.idle).toBe(true);
  });

  test("a request gets one response", () => {
    const q = queue();
    q.push("a");
    const a = begin(q);
    q.respond(a.slot, "A");
    expect(() => q.respond(a.slot, "A")).toThrow("one response");
  });

  test("closing releases unsent responses, and starts no further request", () => {
    const q = queue();
    for (const frame of ["a", "b", "c"]) q.push(frame);
    const a = begin(q);
    q.admit(a.slot);
    q.respond(begin(q).slot, "B");
    expect(q.abandon()).toEqual(["B"]);
    expect(q.take()).toBeNull();
    expect(q.idle).toBe(true);
  });
});

test("the queue's count and byte limits apply to waiting requests, not to started requests", () => {
  const few = queue({ slots: 2, waitingBytes: 1_000 });
  few.push("a");
  few.push("b");
  expect(few.full).toBe(true);
  begin(few);
  expect(few.full).toBe(false);
  const big = queue({ slots: 9, waitingBytes: 3 });
  big.push("xyz");
  expect(big.full).toBe(true);
  begin(big);
  expect(big.full).toBe(false);
});

test("each request gets one response, in order, for any order of admissions and completions", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat({ max: 2 }), { maxLength: 200 }),
      fc.iterator(fc.nat(), { minLength: Infinity }),
      (steps, picks) => {
        const q = queue({ slots: 3, waitingBytes: 50 });
        const running: { readonly frame: string; readonly slot: Slot<string> }[] = [];
        const out: string[] = [];
        let pushed = 0;
        const advance = () => {
          for (let next = q.take(); next !== null; next = q.take()) running.push(next);
          out.push(...q.ready());
        };
        const answerOne = () => {
          const [one] = running.splice((picks.next().value ?? 0) % running.length, 1);
          if (one !== undefined) q.respond(one.slot, one.frame);
        };
        for (const step of steps) {
          if (step === 0) q.push(String(pushed++));
          else if (step === 1) for (const one of running) q.admit(one.slot);
          else if (running.length > 0) answerOne();
          advance();
          expect(running.length).toBeLessThanOrEqual(3);
        }
        for (let left = pushed + 3; left > 0 && !q.idle; left--) {
          if (running.length > 0) answerOne();
          advance();
        }
        expect(out).toEqual(Array.from({ length: pushed }, (_, i) => String(i)));
      },
    ),
    { numRuns: 200 },
  );
});
