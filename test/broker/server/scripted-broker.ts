/** A broker in simulated time with scripted responses and a single client. */
import { vi } from "vitest";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";
import { ALLOW_ALL } from "../../../src/broker/server/authorizer.js";
import { BrokerListener } from "../../../src/broker/server/broker-listener.js";
import { noQuotas } from "../../../src/broker/server/quotas/client-quotas.js";
import type { RequestContext } from "../../../src/broker/server/request-context.js";
import { RequestTimes } from "../../../src/broker/server/request-latency-histograms.js";
import { ClientMemory } from "../../../src/broker/server/memory/client-memory.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import type { HandlerResult } from "../../../src/broker/server/reply.js";
import { HANDLERS } from "../../../src/broker/server/handler-table.js";
import { decodeResponse, encodeRequestFrame, FrameSplitter } from "../../../src/protocol/wire/frame.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../../src/protocol/wire/messages/18-api-versions.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import type { Clock } from "../../../src/platform/world/clock.js";

const PORT = 9092;
const UNLIMITED = 2 ** 31 - 1;
const SETTINGS: { readonly [name: string]: number } = {
  "socket.request.max.bytes": 1_000,
  "max.connections": 10,
  "max.connections.per.ip": 10,
  "connections.max.idle.ms": 0,
};

export interface Told {
  readonly id: number;
  readonly throttleMs: number;
  /** Since the first request was sent. */
  readonly afterMs: number;
}

/**
 * Sends one request per scripted response without waiting, then advances ten seconds. Call `vi.restoreAllMocks` after
 * the test.
 * @param leaveAfterMs when the client drops its connection
 * @returns the responses, and the number of requests that started
 */
export async function answersOf(
  answers: readonly ((
    context: RequestContext,
    clock: Clock,
  ) => HandlerResult<unknown> | Promise<HandlerResult<unknown>>)[],
  { leaveAfterMs = Infinity } = {},
): Promise<{ readonly told: readonly Told[]; readonly begun: number }> {
  const sim = new Simulation({ seed: 1, guarded: false });
  const world = sim.machine("broker").start().world({ role: "broker" });
  const client = sim.machine("client").start().world({ role: "client" });
  const services = {
    world,
    settings: { number: (name: string) => SETTINGS[name] ?? UNLIMITED, text: () => null },
    admission: { isOpen: true },
    authorizer: ALLOW_ALL,
    quotas: noQuotas(world.clock),
    memory: new ClientMemory(world),
    times: new RequestTimes(),
    tracing: { recorder: null },
    frames: new BufferPool({ keepMaxBytes: 0, largestBytes: 0 }),
  } as unknown as BrokerServices; // only the services that a connection needs besides its handlers
  const api = HANDLERS.get(ApiVersionsRequest.key);
  if (api === undefined) throw new Error("a broker answers ApiVersions");
  let begun = 0;
  vi.spyOn(api, "handle").mockImplementation(
    (_services, _body, context) => answers[begun++]?.(context, world.clock) ?? { body: {} },
  );

  const told: Told[] = [];
  await sim.drive(async () => {
    await new BrokerListener(services, "PLAINTEXT", { host: "", port: PORT }).open();
    const connection = await client.network.connect({ host: "broker", port: PORT, timeoutMs: 1_000 });
    const splitter = new FrameSplitter(1_000);
    const sentMs = sim.nowMs;
    connection.onData((chunk) => {
      for (const frame of splitter.push(chunk)) {
        const { correlationId: id, body } = decodeResponse(ApiVersionsResponse, 3, frame);
        told.push({ id, throttleMs: body.throttleTimeMs, afterMs: Math.round(sim.nowMs - sentMs) });
      }
    });
    connection.onEnd(() => undefined);
    for (const correlationId of answers.keys())
      connection.write(encodeRequestFrame(ApiVersionsRequest, 3, { correlationId, clientId: null }, {}));
    if (leaveAfterMs < Infinity) client.clock.after(leaveAfterMs, () => connection.destroy());
  });
  await sim.run(sim.nowMs + 10_000);
  sim.end();
  return { told, begun };
}
