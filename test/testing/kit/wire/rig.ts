/** A proxy between a client and a broker. The test plays both sides and controls the clock. */
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import { type ApiName, type Messages, messagesOf } from "../../../../src/protocol/wire/supported-apis.js";
import {
  decodeRequestHeader,
  decodeResponse,
  encodeRequestFrame,
  encodeResponseFrame,
  FrameSplitter,
} from "../../../../src/protocol/wire/frame.js";
import type { Infer, Input } from "../../../../src/protocol/wire/message.js";
import { FaultProxy } from "../../../../src/testing/kit/wire/fault-proxy.js";
import type { Clock } from "../../../../src/platform/world/clock.js";
import type { Connection, ConnectionEnd } from "../../../../src/platform/world/network.js";

export const IDS = { orders: uuid("ordersAAAAAAAAAAAAAAAA"), other: uuid("otherAAAAAAAAAAAAAAAAA") };

class HandClock implements Clock {
  readonly timers = new Set<{ readonly atMs: number; readonly fn: () => void }>();
  #nowMs = 0;
  nowMs = () => this.#nowMs;
  wallMs = () => this.#nowMs;
  sleep = () => Promise.reject(new Error("the wire does not sleep"));
  yield = this.sleep;
  soon = (fn: () => void) => void this.after(0, fn);

  after(delayMs: number, fn: () => void) {
    const timer = { atMs: this.#nowMs + delayMs, fn };
    this.timers.add(timer);
    return { cancel: () => void this.timers.delete(timer) };
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    for (const timer of this.timers) if (timer.atMs <= this.#nowMs && this.timers.delete(timer)) timer.fn();
  }
}

const nothing = () => undefined;

/** The client's connection, as seen by the proxy. */
class Socket implements Connection {
  readonly remote = { host: "127.0.0.1", port: 50_000 };
  readonly local = { host: "127.0.0.1", port: 9092 };
  data: (chunk: Uint8Array) => void = nothing;
  finished: () => void = nothing;
  drained: () => void = nothing;
  ended: (end: ConnectionEnd) => void = nothing;
  readonly written: Buffer[] = [];
  readonly releases: (() => void)[] = [];
  state: "open" | "finished" | "destroyed" = "open";
  isPaused = false;
  isFull = false;

  onData = (callback: Socket["data"]) => void (this.data = callback);
  onFinish = (callback: () => void) => void (this.finished = callback);
  onDrain = (callback: () => void) => void (this.drained = callback);
  onEnd = (callback: Socket["ended"]) => void (this.ended = callback);
  queuedBytes = () => 0;
  pause = () => void (this.isPaused = true);
  resume = () => void (this.isPaused = false);
  finish = () => void (this.state = "finished");

  write(parts: readonly Uint8Array[], release?: () => void): boolean {
    if (this.state === "open") this.written.push(...parts.map((part) => Buffer.from(part)));
    if (release !== undefined) this.releases.push(release);
    return !this.isFull;
  }

  destroy(): void {
    if (this.state === "destroyed") return;
    this.state = "destroyed";
    this.ended("closed");
  }
}

export interface Sent<Name extends ApiName> {
  /** Includes the length prefix. */
  readonly frame: Buffer;
  /** The request as the broker received it. */
  atBroker(): Infer<Messages<Name>["request"]> | null;
  /** Sends the broker's response. */
  answer(response?: Input<Messages<Name>["response"]>): void;
  /** The response as the client received it. */
  response(): Infer<Messages<Name>["response"]> | null;
}

export class Line {
  readonly socket = new Socket();
  readonly link: Connection;
  readonly events: string[] = [];
  readonly #received: Buffer[] = [];
  #id = 0;

  constructor(
    wire: FaultProxy,
    broker: number,
    private readonly clientId: string,
  ) {
    this.link = wire.between(this.socket, { id: broker, start: 1 });
    this.link.onData((chunk) => this.#received.push(Buffer.from(chunk)));
    this.link.onFinish(() => this.events.push("finish"));
    this.link.onDrain(() => this.events.push("drain"));
    this.link.onEnd(() => this.events.push("end"));
  }

  get atBroker(): Buffer {
    return Buffer.concat(this.#received);
  }

  get atClient(): Buffer {
    return Buffer.concat(this.socket.written);
  }

  /** Completes pending writes, and then checks whether the socket is closed. */
  get isClosed(): boolean {
    for (const release of this.socket.releases.splice(0)) release();
    return this.socket.state === "destroyed";
  }

  /** Delivers the bytes in a borrowed chunk, which is valid only during the call. */
  push(bytes: Uint8Array): void {
    const chunk = Buffer.from(bytes);
    this.socket.data(chunk);
    chunk.fill(0xee);
  }

  send<Name extends ApiName>(api: Name, version: number, body?: Input<Messages<Name>["request"]>): Sent<Name> {
    const sent = this.prepare(api, version, body);
    this.push(sent.frame);
    return sent;
  }

  prepare<Name extends ApiName>(api: Name, version: number, body?: Input<Messages<Name>["request"]>): Sent<Name> {
    // The cast is safe because `Sent` provides the real types.
    const { request, response } = messagesOf(api as ApiName) as unknown as Messages<"Heartbeat">;
    const correlationId = ++this.#id;
    const header = { correlationId, clientId: this.clientId };
    const find = (bytes: Buffer, at: number) =>
      [...new FrameSplitter(1 << 30).push(bytes)].find(
        (one) => one.length >= at + 4 && Buffer.from(one).readInt32BE(at) === correlationId,
      );
    return {
      frame: Buffer.concat(encodeRequestFrame(request, version, header, body ?? {})),
      atBroker: () => {
        const frame = find(this.atBroker, 4);
        return frame === undefined
          ? null
          : (request.decode(frame.subarray(decodeRequestHeader(frame).bytes), version) as never);
      },
      answer: (value) => {
        const parts = encodeResponseFrame(request.key, version, correlationId, response.encode(value ?? {}, version));
        this.link.write(parts);
      },
      response: () => {
        const frame = find(this.atClient, 0);
        return frame === undefined ? null : (decodeResponse(response, version, frame).body as never);
      },
    };
  }
}

export function rig() {
  const clock = new HandClock();
  const topicName = (id: string) => Object.entries(IDS).find(([, one]) => one === id)?.[0] ?? null;
  const wire = new FaultProxy({ clock, brokers: 3, topicName });
  const connect = (broker = 1, clientId = "app") => new Line(wire, broker, clientId);
  return { clock, wire, connect, line: connect() };
}

export function produce(partitions: readonly number[] = [0], acks = -1, name: keyof typeof IDS = "orders") {
  const partitionData = partitions.map((index) => ({ index, records: Buffer.from("a batch") }));
  return { acks, topicData: [{ name, topicId: IDS[name], partitionData }] };
}

export function framed(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}
