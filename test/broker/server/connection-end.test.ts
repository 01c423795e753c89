/** A closing connection must release its response buffers and must not start queued requests. */
import { afterEach, expect, test, vi } from "vitest";
import { answersOf } from "./scripted-broker.js";

afterEach(() => vi.restoreAllMocks());

test("a response's buffers are released if the client disconnects before it is ready", async () => {
  const release = vi.fn();
  const { told } = await answersOf(
    [
      async (context, clock) => {
        context.admit();
        await clock.sleep(200);
        return { body: {} }; // sending this response makes the broker detect the disconnect
      },
      async (_context, clock) => {
        await clock.sleep(500);
        return { body: {}, release };
      },
    ],
    { leaveAfterMs: 100 },
  );
  expect(told).toEqual([]);
  expect(release).toHaveBeenCalledTimes(1);
});

test("a response's buffers are released if an earlier request closes the connection", async () => {
  const release = vi.fn();
  const { told, begun } = await answersOf([
    async (context, clock) => {
      context.admit();
      await clock.sleep(500);
      return { body: null, drop: true };
    },
    () => ({ body: {}, release }),
  ]);
  expect({ told, begun }).toEqual({ told: [], begun: 2 });
  expect(release).toHaveBeenCalledTimes(1);
});

test("after a request that closes the connection no request starts, and earlier requests get responses", async () => {
  const { told, begun } = await answersOf([
    async (context, clock) => {
      context.admit();
      await clock.sleep(500);
      return { body: {} };
    },
    () => ({ body: null, drop: true }),
    () => ({ body: {} }),
  ]);
  expect({ ids: told.map(({ id }) => id), begun }).toEqual({ ids: [0], begun: 2 });
});
