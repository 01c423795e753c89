/**
 * A throttled client gets the throttle time in its response, and its connection is not read during that time (KIP-219).
 */
import { afterEach, expect, test, vi } from "vitest";
import type { RequestContext } from "../../../src/broker/server/request-context.js";
import { answersOf } from "./scripted-broker.js";

afterEach(() => vi.restoreAllMocks());

const throttled =
  (ms: number, body: object | null = {}) =>
  (context: RequestContext) => {
    context.throttleMs = ms;
    return { body };
  };

test("a throttled response is sent immediately with the throttle time, and later requests wait until it has passed", async () => {
  const { told } = await answersOf([0, 300, 500, 0].map((ms) => throttled(ms)));
  const [first, second, third, fourth] = told;
  expect([first, second, third, fourth].map((one) => [one?.id, one?.throttleMs])).toEqual([
    [0, 0],
    [1, 300],
    [2, 500],
    [3, 0],
  ]);
  expect(second?.afterMs).toBeLessThan(20);
  expect((third?.afterMs ?? 0) - (second?.afterMs ?? 0)).toBe(300);
  expect((fourth?.afterMs ?? 0) - (third?.afterMs ?? 0)).toBe(500);
});

test("a request without a response still throttles its client", async () => {
  const { told } = await answersOf([throttled(400, null), throttled(0)]);
  const [only, none] = told;
  expect([only?.id, none]).toEqual([1, undefined]);
  expect(only?.afterMs).toBeGreaterThanOrEqual(400);
});
