import { MessageChannel, receiveMessageOnPort, type MessagePort } from "node:worker_threads";
import { afterEach, expect, test, vi } from "vitest";
import { NO_HANDLERS, type Carrier, type RawStream } from "../../../src/platform/world/carrier-rpc.js";
import { attachPort } from "../../../src/platform/host/rpc/port-carrier.js";

const HEARTBEAT = new Uint8Array(50);
const MIB = new Uint8Array(1024 * 1024);
const TO = { host: "other", port: 1 };

let detach: () => void = () => undefined;
afterEach(() => detach());

/**
 * Returns a mock stream that completes every send immediately, and the role's end of a hub port on which that stream is
 * open.
 */
async function openStream(): Promise<{ readonly role: MessagePort; readonly stream: RawStream }> {
  const stream: RawStream = {
    remote: TO,
    handlers: NO_HANDLERS,
    send: (message) => stream.handlers.sent(message.length),
    close: () => undefined,
    abort: () => undefined,
  };
  const carrier: Carrier = { serve: () => ({ stop: () => undefined }), open: () => stream };
  const { port1: role, port2 } = new MessageChannel();
  detach = attachPort(carrier, port2, () => undefined);
  role.postMessage({ kind: "open", id: 1, to: TO, method: "a" });
  await until(() => stream.handlers !== NO_HANDLERS);
  return { role, stream };
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}

const next = (role: MessagePort) => receiveMessageOnPort(role)?.message as { readonly [name: string]: unknown };

test("send acknowledgements reach a worker thread with the next response instead of waking it separately", async () => {
  const { role, stream } = await openStream();
  const send = vi.spyOn(stream, "send");
  role.postMessage({ kind: "message", id: 1, message: HEARTBEAT });
  role.postMessage({ kind: "message", id: 1, message: HEARTBEAT });
  await until(() => send.mock.calls.length === 2);
  expect(next(role)).toBeUndefined();

  stream.handlers.message(new Uint8Array(1));
  expect(next(role)).toEqual({ kind: "sent", id: 1, bytes: 2 * HEARTBEAT.length });
  expect(next(role)).toMatchObject({ kind: "message", id: 1 });
});

test("a large send is acknowledged immediately, so that the sending thread's queue does not stay full", async () => {
  const { role } = await openStream();
  role.postMessage({ kind: "message", id: 1, message: MIB });
  const told: unknown[] = [];
  await until(() => {
    const one = next(role) as unknown;
    if (one !== undefined) told.push(one);
    return told.length > 0;
  });
  expect(told).toEqual([{ kind: "sent", id: 1, bytes: MIB.length }]);
});
