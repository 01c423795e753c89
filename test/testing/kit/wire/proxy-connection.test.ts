import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { framed, produce, rig } from "./rig.js";

describe("without a matching fault", () => {
  test("the broker receives the client's bytes unchanged, however they are chunked", async () => {
    const request = rig().line.prepare("Produce", 9, produce()).frame;
    const piece = fc.oneof(fc.constant(request), fc.uint8Array({ minLength: 1 }).map(framed), fc.uint8Array());
    await fc.assert(
      fc.property(fc.array(piece), fc.integer({ min: 1, max: 99 }), (pieces, step) => {
        const { line } = rig();
        const bytes = Buffer.concat(pieces);
        for (let at = 0; at < bytes.length; at += step) line.push(bytes.subarray(at, at + step));
        expect(line.atBroker.equals(bytes)).toBe(true);
      }),
    );
  });

  test.each([
    ["HTTP", Buffer.from("GET / HTTP/1.1\r\n")],
    ["a length that is too large", Buffer.from("7fffffff00", "hex")],
    ["an unknown API", framed(Buffer.from("7000000000000001ffff", "hex"))],
    ["a malformed body", framed(Buffer.from("000c000000000001ffff7f", "hex"))],
  ])("%s is passed to the broker, even under a fault for all requests", (_, bytes) => {
    const { wire, line } = rig();
    wire.fail({ close: true });
    for (const byte of bytes) line.push(Uint8Array.of(byte));
    expect([line.atBroker, line.isClosed]).toEqual([bytes, false]);
  });

  test("a fault does not affect a request that the broker has begun to read", () => {
    const { wire, line } = rig();
    const { frame } = line.prepare("Produce", 9, produce());
    line.push(frame.subarray(0, 9));
    wire.fail({ close: true });
    line.push(frame.subarray(9));
    expect([line.atBroker, line.isClosed]).toEqual([frame, false]);
  });

  test("a SASL token that looks like a request is neither faulted nor recorded", () => {
    const { wire, line } = rig();
    wire.fail({ api: "Heartbeat", error: "NOT_COORDINATOR" });
    line.send("SaslHandshake", 0, { mechanism: "SCRAM-SHA-256" }).answer();
    for (let i = 0; i < 2; i++) {
      const token = line.send("Heartbeat", 0);
      expect(token.atBroker()).not.toBeNull();
      line.link.write([framed(Buffer.alloc(0))]);
      line.socket.written.length = 0;
    }
    expect(wire.exchanges()).toEqual([]);
    expect(line.send("Heartbeat", 0).response()?.errorCode).toBe(16);
  });

  test("no SASL token is expected after a rejected handshake", () => {
    const { wire, line } = rig();
    line.send("SaslHandshake", 0, { mechanism: "PLAIN" }).answer({ errorCode: 34 });
    line.send("Heartbeat", 0);
    expect(wire.exchanges()).toHaveLength(1);
  });

  test("a paused broker gets nothing, and the client is paused", () => {
    const { line } = rig();
    line.link.pause();
    const sent = line.send("Heartbeat", 4);
    expect([sent.atBroker(), line.socket.isPaused]).toEqual([null, true]);
    line.link.resume();
    expect([line.atBroker, line.socket.isPaused]).toEqual([sent.frame, false]);
  });

  test("a client that does not read applies backpressure to the broker, whose buffers are released", () => {
    const { line } = rig();
    line.send("Heartbeat", 0);
    line.socket.isFull = true;
    expect(line.link.write([framed(Buffer.alloc(6))], () => line.events.push("released"))).toBe(false);
    expect([...line.events]).toEqual([]);
    line.socket.isFull = false;
    line.socket.drained();
    expect([line.isClosed, line.events]).toEqual([false, ["drain", "released"]]);
  });
});

describe("delay", () => {
  test("later responses queue behind a delayed response, and a half-closed client receives them all", () => {
    const { wire, line, clock } = rig();
    wire.fail({ api: "Produce", delay: "1s" });
    const [first, second] = [line.send("Produce", 9, produce()), line.send("Heartbeat", 4)];
    line.socket.finished();
    first.answer();
    second.answer();
    line.link.finish();
    clock.pass(999);
    expect([line.atClient.length, line.socket.state, line.events]).toEqual([0, "open", ["finish"]]);
    expect(line.link.queuedBytes()).toBeGreaterThan(0);
    clock.pass(1);
    expect(line.socket.written.map((frame) => frame.readInt32BE(4))).toEqual([1, 2]);
    expect(line.socket.state).toBe("finished");
  });

  test("delays add up, also apply to errors, and end when cleared", () => {
    const { wire, line, clock } = rig();
    const long = wire.fail({ delay: "1h" });
    wire.fail({ api: "Heartbeat", error: "NOT_COORDINATOR", delay: 100 });
    const sent = line.send("Heartbeat", 4);
    clock.pass(99);
    long.clear();
    expect(sent.response()).toBeNull();
    clock.pass(1);
    expect(sent.response()?.errorCode).toBe(16);
  });

  test("delayed responses apply backpressure to the broker", () => {
    const { wire, line, clock } = rig();
    wire.fail({ delay: 5 });
    line.send("Heartbeat", 0);
    expect(line.link.write([framed(Buffer.alloc(2 << 20))])).toBe(false);
    clock.pass(5);
    expect(line.events).toEqual(["drain"]);
  });

  test("no timer outlives the connection", () => {
    const { wire, line, clock } = rig();
    wire.fail({ delay: "1h" });
    line.send("Heartbeat", 4).answer();
    line.link.destroy();
    expect([clock.timers.size, line.events]).toEqual([0, ["end"]]);
    expect(wire.exchanges()).toMatchObject([{ response: null, endedMs: 0, isForwarded: true }]);
  });
});

describe("drop", () => {
  test("the connection is silent; the next request closes it, and is not handled", () => {
    const { wire, line } = rig();
    wire.fail({ api: "Produce", drop: true, times: 2 });
    line.send("Produce", 9, produce());
    line.send("Produce", 9, produce());
    expect(line.isClosed).toBe(false);
    line.send("Produce", 9, produce());
    expect([line.isClosed, line.atBroker.length, line.atClient.length]).toEqual([true, 0, 0]);
  });

  test("a later response does not overtake the dropped response", () => {
    const { wire, line } = rig();
    wire.fail({ api: "Produce", drop: true, handled: true });
    const [first, second] = [line.send("Produce", 9, produce()), line.send("Metadata", 9)];
    first.answer();
    second.answer();
    expect([first.atBroker() !== null, line.isClosed, line.atClient.length]).toEqual([true, true, 0]);
  });

  test("clearing it closes the connection, so that the client need not wait", () => {
    const { wire, line } = rig();
    const fault = wire.fail({ drop: true });
    line.send("Heartbeat", 4);
    fault.clear();
    expect(line.isClosed).toBe(true);
  });

  test("with acks=0 the record is lost, and the connection stays open", () => {
    const { wire, line } = rig();
    wire.fail({ api: "Produce", drop: true });
    const [lost, next] = [line.send("Produce", 9, produce([0], 0)), line.send("Heartbeat", 4)];
    next.answer();
    expect([lost.atBroker(), next.response()?.errorCode]).toEqual([null, 0]);
  });
});

describe("close", () => {
  test("earlier requests get their responses, later ones are not handled", () => {
    const { wire, line } = rig();
    wire.fail({ api: "Produce", close: true });
    const before = line.send("Heartbeat", 4);
    line.send("Produce", 9, produce());
    line.send("Heartbeat", 4);
    expect(line.isClosed).toBe(false);
    before.answer();
    expect([line.atBroker, before.response()?.errorCode, line.isClosed]).toEqual([before.frame, 0, true]);
    expect(wire.exchanges().map(({ isForwarded }) => isForwarded)).toEqual([true, false, false]);
  });

  test.each([
    [{ close: true, handled: true }, 0],
    [{ close: "mid-response" }, 5],
  ] as const)(
    "the fault %j closes after the broker has responded, and delivers %i of 10 response bytes",
    (fault, bytes) => {
      const { wire, line } = rig();
      const active = wire.fail(fault);
      const sent = line.send("Heartbeat", 0);
      expect([line.isClosed, active.struck]).toEqual([false, 0]);
      sent.answer();
      expect([line.isClosed, active.struck, line.atClient.length]).toEqual([true, 1, bytes]);
    },
  );

  test.each([3, 9])("an error closes the connection of a producer with acks=0, version %i", (version) => {
    const { wire, line } = rig();
    wire.fail({ api: "Produce", error: "NOT_LEADER_OR_FOLLOWER" });
    line.send("Produce", version, { ...produce([0], 0), transactionalId: "t" });
    expect([line.isClosed, line.atBroker.length, line.atClient.length]).toEqual([true, 0, 0]);
  });

  test("with acks=0 it closes once the broker has handled the other partitions", () => {
    const { wire, line } = rig();
    wire.fail({ api: "Produce", partition: 1, error: "NOT_LEADER_OR_FOLLOWER" });
    const sent = line.send("Produce", 9, produce([0, 1], 0));
    expect(sent.atBroker()?.topicData[0]?.partitionData).toMatchObject([{ index: 0 }]);
    expect([line.isClosed, line.events]).toEqual([false, ["finish"]]);
    line.link.finish();
    expect(line.isClosed).toBe(true);
  });
});
