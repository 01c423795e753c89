/**
 * A broker with scripted responses, for cluster states that take long to reach. It runs in any World, simulated or
 * real.
 */
import { decodeRequestHeader, encodeResponseFrame, FrameSplitter } from "../../src/protocol/wire/frame.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../src/protocol/wire/messages/18-api-versions.js";
import type { Message } from "../../src/protocol/wire/message.js";
import type { Connection } from "../../src/platform/world/network.js";
import type { World } from "../../src/platform/world/world.js";

interface Handler {
  readonly key: number;
  readonly versions: readonly [number, number];
  handle(frame: Uint8Array, version: number): Promise<readonly Uint8Array[] | null>;
}

/** @param answer null to never respond */
export function answering<Q, QIn, R, RIn>(
  request: Message<Q, QIn>,
  response: Message<R, RIn>,
  answer: (request: Q, version: number) => RIn | null | Promise<RIn | null>,
): Handler {
  return {
    key: request.key,
    versions: request.versions,
    async handle(frame, version) {
      const { correlationId, bytes } = decodeRequestHeader(frame);
      const value = await answer(request.decode(frame.subarray(bytes), version), version);
      if (value === null) return null;
      return encodeResponseFrame(request.key, version, correlationId, response.encode(value, version));
    },
  };
}

export interface FakeBroker {
  readonly port: number;
  /** The API keys of the received requests, except ApiVersions. */
  readonly asked: readonly number[];
  close(): Promise<void>;
}

/**
 * @param handlers null to accept connections without responding, like a frozen process
 * @param port 0 for any free port
 * @param state the state that a Kontiki broker reports in the handshake
 */
export async function fakeBroker(
  { network }: Pick<World, "network">,
  handlers: readonly Handler[] | null,
  port = 0,
  state?: () => { readonly nodeId: number; readonly confirmation: string },
): Promise<FakeBroker> {
  const asked: number[] = [];
  const connections = new Set<Connection>();
  const versions = answering(ApiVersionsRequest, ApiVersionsResponse, () => ({
    errorCode: 0,
    apiKeys: (handlers ?? []).map(({ key, versions: [minVersion, maxVersion] }) => ({
      apiKey: key,
      minVersion,
      maxVersion,
    })),
    throttleTimeMs: 0,
    standing: state ? [{ isServing: true, controllerId: -1, troubles: [], ...state() }] : [],
  }));
  const listener = await network.listen({ host: "127.0.0.1", port }, (connection) => {
    connections.add(connection);
    const splitter = new FrameSplitter(1 << 20);
    let last: Promise<unknown> = Promise.resolve(); // requests are handled sequentially, as in a real broker
    connection.onEnd(() => connections.delete(connection));
    connection.onFinish(() => connection.destroy());
    connection.onDrain(() => undefined);
    connection.onData((chunk) => {
      if (handlers === null) return;
      for (const frame of splitter.push(chunk)) {
        const head = Buffer.from(frame); // copied because the frame's buffer is only borrowed
        const [key, version] = [head.readInt16BE(0), head.readInt16BE(2)];
        if (key !== versions.key) asked.push(key);
        const handler = key === versions.key ? versions : handlers.find((one) => one.key === key);
        last = last.then(async () => {
          const answer = await (handler?.handle(head, version) ?? null);
          if (answer === null) return new Promise<void>(() => undefined);
          if (connections.has(connection)) connection.write(answer);
        });
      }
    });
  });
  return {
    port: listener.port,
    asked,
    close: async () => {
      for (const connection of connections) connection.destroy();
      await listener.close();
    },
  };
}
