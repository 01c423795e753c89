/** Producer id blocks, and the errors that clients get while the controller allocates no block. */
import { expect, test } from "vitest";
import { ProducerIds } from "../../../src/broker/server/producer-ids.js";
import type { Coordination } from "../../../src/controller/coordination/broker-facing-interface.js";

type Block = Awaited<ReturnType<Coordination["allocateProducerIds"]>>;

const idsOf = (...blocks: Block[]) =>
  new ProducerIds({
    allocateProducerIds: () =>
      Promise.resolve(blocks.shift() ?? { ok: false, error: "UNKNOWN_SERVER_ERROR", message: "" }),
  } as Partial<Coordination> as Coordination);

test("every producer id is allocated once, across blocks", async () => {
  const ids = idsOf({ ok: true, first: 5n, count: 2 }, { ok: true, first: 90n, count: 1 });
  expect(await Promise.all([ids.next(), ids.next(), ids.next()])).toEqual(
    [5n, 6n, 90n].map((id) => ({ ok: true, id })),
  );
});

test.each(["REQUEST_TIMED_OUT", "NOT_CONTROLLER", "BROKER_ID_NOT_REGISTERED"] as const)(
  "while the controller returns %s, clients get a retriable error, and succeed afterwards",
  async (error) => {
    const ids = idsOf({ ok: false, error, message: "" }, { ok: true, first: 1n, count: 1 });
    expect(await ids.next()).toEqual({ ok: false, error: "COORDINATOR_LOAD_IN_PROGRESS" });
    expect(await ids.next()).toEqual({ ok: true, id: 1n });
  },
);
