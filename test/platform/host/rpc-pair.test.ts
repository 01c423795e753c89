/** Streams between two roles of one node, in particular from the controller's thread to the broker's. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { MessageChannel, receiveMessageOnPort } from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import { streamPair } from "../../../src/platform/host/rpc/in-memory-stream-pair.js";
import { attachPort } from "../../../src/platform/host/rpc/port-carrier.js";
import { type Carrier, NO_HANDLERS, type RawStream } from "../../../src/platform/world/carrier-rpc.js";

const ADDRESS = { host: "127.0.0.1", port: 1 };

/** A pair whose server end is relayed to a port once `accept` is called. `drain` reads the port within this turn. */
async function relayedPair() {
  const { opener, server } = streamPair(ADDRESS, ADDRESS);
  const { port1, port2 } = new MessageChannel();
  const onStream = await new Promise<(stream: RawStream) => void>((resolve) => {
    const carrier: Carrier = {
      open: () => expect.unreachable(),
      serve(_, onStream) {
        resolve(onStream);
        return { stop: () => undefined };
      },
    };
    onTestFinished(attachPort(carrier, port1, () => undefined));
    port2.postMessage({ kind: "serve", method: "t.T/Feed" });
  });
  const drain = (): readonly (number | string)[] => {
    const event = receiveMessageOnPort(port2)?.message as { kind: string; message?: Uint8Array } | undefined;
    return event === undefined ? [] : [event.message?.[0] ?? event.kind, ...drain()];
  };
  return { sender: opener, accept: () => onStream(server), drain };
}

test("a message reaches another thread's port before the sender's turn ends, and only once", async () => {
  const { sender, accept, drain } = await relayedPair();
  accept();
  const buffer = Uint8Array.of(1);
  sender.send(buffer);
  sender.send(buffer.fill(2));
  sender.close();
  expect(drain()).toEqual(["accepted", 1, 2]);
  await nextTurn();
  await nextTurn();
  expect(drain()).toEqual(["ended"]);
});

test("a relayed message does not overtake one that was sent before the stream was accepted", async () => {
  const { sender, accept, drain } = await relayedPair();
  sender.send(Uint8Array.of(1));
  accept();
  sender.send(Uint8Array.of(2));
  await nextTurn();
  sender.send(Uint8Array.of(3));
  expect(drain()).toEqual(["accepted", 1, 2, 3]);
});

test("relayed bytes count as queued until the next turn, so that back-pressure still ends a send loop", async () => {
  const { sender, accept } = await relayedPair();
  const sent: number[] = [];
  sender.handlers = { ...NO_HANDLERS, sent: (bytes) => sent.push(bytes) };
  accept();
  sender.send(new Uint8Array(5));
  expect(sent).toEqual([]);
  await nextTurn();
  expect(sent).toEqual([5]);
});

test("a receiver in the same thread is never called synchronously by send", async () => {
  const { opener, server } = streamPair(ADDRESS, ADDRESS);
  const received: number[] = [];
  server.handlers = { ...NO_HANDLERS, message: (message) => received.push(...message) };
  const buffer = Uint8Array.of(1);
  opener.send(buffer);
  buffer.fill(2);
  expect(received).toEqual([]);
  await nextTurn();
  expect(received).toEqual([1]);
});
