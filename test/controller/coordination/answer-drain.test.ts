/** How long a drained leader holds acks=1 requests while the controller has not decided. */
import { expect, test } from "vitest";
import { answerDrain } from "../../../src/controller/coordination/calls/answer-drain.js";
import { encodeCall } from "../../../src/controller/coordination/calls/envelope.js";
import { RequestMultiplexer } from "../../../src/controller/coordination/calls/request-multiplexer.js";
import { TestNet } from "../quorum/world.js";

const DRAINED_ID = 1;
const HEARTBEAT_ID = 2;

function drained() {
  const net = new TestNet();
  const leader = { net, isHolding: true, receive: (_: Uint8Array): void => undefined };
  const stream = {
    remote: { host: "c", port: 0 },
    onMessage: (callback: (bytes: Uint8Array) => void) => void (leader.receive = callback),
    onEnd: () => undefined,
    onDrain: () => undefined,
    queuedBytes: () => 0,
    close: () => undefined,
    send: () => true,
  };
  const call = new RequestMultiplexer(net.node("b1").world, stream, () => undefined);
  const succeed = () => Promise.resolve(true);
  const request = { kind: "drain", token: 1, moves: [], withinMs: 5_000 } as const;
  const held = answerDrain(request, call, { confirmLease: succeed }, { caughtUp: succeed });
  void held.then(() => (leader.isHolding = false));
  return leader;
}

test("a drained leader holds requests for as long as a responsive controller takes to decide", async () => {
  const leader = drained();
  for (let i = 0; i < 15; i++) {
    await leader.net.run(2_000);
    leader.receive(encodeCall(HEARTBEAT_ID, { kind: "heartbeat", fenced: false, safeToStop: false, position: 0n }));
  }
  expect(leader.isHolding).toBe(true);
  leader.receive(encodeCall(DRAINED_ID, { kind: "confirm", ok: true, position: 1n }));
  await leader.net.run(10);
  expect(leader.isHolding).toBe(false);
});

test("a drained leader releases requests once the controller has been silent for 15 s", async () => {
  const leader = drained();
  await leader.net.run(14_900);
  expect(leader.isHolding).toBe(true);
  await leader.net.run(200);
  expect(leader.isHolding).toBe(false);
});
