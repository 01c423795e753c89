/**
 * A single client connection: responses are matched to requests, and a connection failure is reported once to each
 * request.
 */
import { expect, test } from "vitest";
import { BrokerConnection, type ConnectionOptions } from "../../../src/client/connection/connection.js";
import {
  decodeRequestHeader,
  encodeResponseFrame,
  FrameSplitter,
  ProtocolError,
} from "../../../src/protocol/wire/frame.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../../src/protocol/wire/messages/12-heartbeat.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import type { Connection, ConnectionEnd } from "../../../src/platform/world/network.js";

const VERSION = 4;
const TIMEOUT_MS = 1_000;

/** Both ends of a connection, with a clock that only the test advances. */
class Stage {
  readonly connection: BrokerConnection;
  readonly outcomes: string[] = [];
  isDestroyed = false;
  /** Bytes that were written but not yet transmitted. */
  unacknowledged = 0;
  #nowMs = 0;
  #timers: { readonly atMs: number; readonly fire: () => void }[] = [];
  readonly #requests: number[] = [];
  readonly #splitter = new FrameSplitter(1 << 20);
  #deliver: (chunk: Uint8Array) => void = () => undefined;
  end: (end: ConnectionEnd) => void = () => undefined;

  constructor(options: Partial<ConnectionOptions> = {}) {
    const clock: Pick<Clock, "after" | "nowMs"> = {
      nowMs: () => this.#nowMs,
      after: (delayMs, fire) => {
        const timer = { atMs: this.#nowMs + delayMs, fire };
        this.#timers.push(timer);
        return { cancel: () => void (this.#timers = this.#timers.filter((one) => one !== timer)) };
      },
    };
    const socket: Partial<Connection> = {
      unacknowledgedBytes: () => this.unacknowledged,
      onData: (callback) => void (this.#deliver = callback),
      onEnd: (callback) => void (this.end = callback),
      onFinish: () => undefined,
      onDrain: () => undefined,
      write: (parts) => {
        this.unacknowledged += Buffer.concat(parts).length;
        for (const frame of this.#splitter.push(Buffer.concat(parts)))
          this.#requests.push(decodeRequestHeader(frame).correlationId);
        return true;
      },
      destroy: () => void (this.isDestroyed = true),
    };
    this.connection = new BrokerConnection(clock as Clock, socket as Connection, {
      clientId: "test",
      responseMaxBytes: 1 << 20,
      ...options,
    });
  }

  /** Sends a request, and records its outcome under `name`. */
  request(name: string, timeoutMs = TIMEOUT_MS, bytes = 1): void {
    this.connection.send(
      HeartbeatRequest,
      HeartbeatResponse,
      VERSION,
      { groupId: name, generationId: 1, memberId: "m".repeat(bytes) },
      timeoutMs,
      ({ errorCode }) => void this.outcomes.push(`${name}: ${errorCode}`),
      (error) =>
        void this.outcomes.push(`${name}: ${error instanceof ProtocolError ? "ProtocolError" : error.message}`),
    );
  }

  /** The response to the nth request (zero-based), with `nth` as its error code. */
  response(nth: number): Buffer {
    const body = HeartbeatResponse.encode({ throttleTimeMs: 0, errorCode: nth }, VERSION);
    return Buffer.concat(encodeResponseFrame(HeartbeatRequest.key, VERSION, this.#requests[nth] ?? -1, body));
  }

  receive(...chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.#deliver(chunk);
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    for (const timer of this.#timers.filter(({ atMs }) => atMs <= this.#nowMs)) {
      this.#timers = this.#timers.filter((one) => one !== timer);
      timer.fire();
    }
  }

  get timers(): number {
    return this.#timers.length;
  }
}

test("requests are pipelined, and each gets its own response, however the bytes are chunked", () => {
  const stage = new Stage();
  for (const name of ["a", "b", "c"]) stage.request(name);
  expect(stage.connection.inFlight).toBe(3);
  const bytes = Buffer.concat([0, 1, 2].map((nth) => stage.response(nth)));
  stage.receive(bytes.subarray(0, 5), bytes.subarray(5, 30), bytes.subarray(30));
  expect(stage.outcomes).toEqual(["a: 0", "b: 1", "c: 2"]);
  expect([stage.connection.inFlight, stage.timers, stage.connection.isOpen]).toEqual([0, 0, true]);
});

test("a late response closes the connection, and each request in flight fails once", () => {
  const stage = new Stage();
  stage.request("a");
  stage.request("b", 5 * TIMEOUT_MS);
  stage.pass(TIMEOUT_MS);
  const loss = "connection lost: no-response within 1 s";
  expect(stage.outcomes).toEqual([`a: ${loss}`, `b: ${loss}`]);
  expect([stage.isDestroyed, stage.connection.isOpen, stage.timers]).toEqual([true, false, 0]);
  stage.end("closed");
  stage.receive(stage.response(0));
  stage.request("c");
  expect(stage.outcomes.slice(2)).toEqual([`c: ${loss}`]);
});

test("if late responses are skipped, the next request still gets its own response", () => {
  const stage = new Stage({ lateResponse: "skip" });
  stage.request("a");
  stage.pass(TIMEOUT_MS);
  stage.request("b");
  stage.receive(stage.response(0), stage.response(1));
  expect(stage.outcomes).toEqual(["a: connection lost: no-response within 1 s", "b: 1"]);
  expect(stage.connection.isOpen).toBe(true);
});

test("an out-of-order response closes the connection, or is an error if the owner prefers that", () => {
  const stage = new Stage();
  stage.request("a");
  stage.request("b");
  stage.receive(stage.response(1));
  expect(stage.outcomes[0]).toMatch(/^a: connection lost: malformed: response to request 2, where request 1 is/);
  expect(stage.outcomes).toHaveLength(2);

  const strict = new Stage({
    onMalformed: (error) => {
      throw error;
    },
  });
  strict.request("a");
  expect(() => strict.receive(Buffer.concat([strict.response(0), strict.response(0)]))).toThrow(/none is in flight/);
});

test("a response that cannot be decoded fails only its own request", () => {
  const stage = new Stage();
  stage.request("a");
  stage.request("b");
  const short = Buffer.from(stage.response(0).subarray(0, 9));
  short.writeInt32BE(short.length - 4, 0);
  stage.receive(short, stage.response(1));
  expect(stage.outcomes).toEqual(["a: ProtocolError", "b: 1"]);
});

test("a TLS server is recognized by its alert, and other programs by an invalid frame", () => {
  const secure = new Stage();
  secure.request("a");
  secure.receive(Buffer.from([21, 3, 3, 0, 2, 2, 70]));
  const web = new Stage();
  web.request("a");
  web.receive(Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n"));
  expect([...secure.outcomes, ...web.outcomes]).toEqual([
    "a: connection lost: speaks-tls",
    expect.stringMatching(/^a: connection lost: malformed: invalid frame of \d+ bytes/),
  ]);
});

test("a callback may close the connection, and the remaining received data is dropped", () => {
  const stage = new Stage();
  stage.connection.send(
    HeartbeatRequest,
    HeartbeatResponse,
    VERSION,
    { groupId: "a", generationId: 1, memberId: "m" },
    TIMEOUT_MS,
    () => stage.connection.close(),
    () => undefined,
  );
  stage.request("b");
  stage.receive(Buffer.concat([stage.response(0), stage.response(1)]));
  expect(stage.outcomes).toEqual(["b: connection lost: closed"]);
});

test("one-way requests use a correlation id, and expect no response", () => {
  const stage = new Stage();
  const beat = { groupId: "a", generationId: 1, memberId: "m" };
  expect(stage.connection.sendOneWay(HeartbeatRequest, VERSION, beat)).toBe(true);
  stage.request("b");
  stage.receive(stage.response(1));
  expect(stage.outcomes).toEqual(["b: 1"]);
  stage.connection.close();
  expect(stage.connection.sendOneWay(HeartbeatRequest, VERSION, beat)).toBe(false);
});

test("a response that keeps arriving does not time out, nor does the request behind it", () => {
  const stage = new Stage();
  stage.request("a");
  stage.request("b");
  for (const byte of Buffer.concat([stage.response(0), stage.response(1)])) {
    stage.pass(TIMEOUT_MS - 1);
    stage.receive(Buffer.of(byte));
  }
  expect([stage.outcomes, stage.timers]).toEqual([["a: 0", "b: 1"], 0]);
});

test("a response that stops arriving times out one timeout after its last byte", () => {
  const stage = new Stage();
  stage.request("a");
  stage.pass(400);
  stage.receive(stage.response(0).subarray(0, 6));
  stage.pass(TIMEOUT_MS - 1);
  expect(stage.outcomes).toEqual([]);
  stage.pass(1);
  expect(stage.outcomes).toEqual(["a: connection lost: no-response within 1 s"]);
});

test("an upload and the request behind it time out only when the upload stops", () => {
  const stage = new Stage();
  stage.request("a", TIMEOUT_MS, 30_000);
  stage.request("b");
  for (let i = 0; i < 20; i++) {
    stage.unacknowledged -= 1_000;
    stage.pass(TIMEOUT_MS / 2);
  }
  stage.pass(TIMEOUT_MS - 1);
  expect(stage.outcomes).toEqual([]);
  stage.pass(1);
  expect([stage.outcomes.length, stage.timers]).toEqual([2, 0]);
});

test("later requests that a frozen broker's kernel accepts do not extend the timeout of the oldest", () => {
  const stage = new Stage();
  for (let i = 0; i < 21; i++) {
    stage.request("a", TIMEOUT_MS, 30_000);
    stage.unacknowledged = 0;
    stage.pass(TIMEOUT_MS / 20);
  }
  expect(stage.connection.isOpen).toBe(false);
});

test("after an upload has timed out, the next connection allows uploads more time, up to a limit", () => {
  let previous = new Stage();
  const timeouts = [30_000, 30_000, 30_000, 30_000, 1, 30_000].map((bytes) => {
    const stage = new Stage();
    stage.connection.replaces(previous.connection);
    previous = stage;
    stage.request("a", TIMEOUT_MS, bytes);
    let count = 0;
    for (; stage.connection.isOpen && count < 100; count++) stage.pass(TIMEOUT_MS);
    return count;
  });
  expect(timeouts).toEqual([1, 4, 16, 16, 1, 1]);
});
