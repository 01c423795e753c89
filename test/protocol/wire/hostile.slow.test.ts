/**
 * Malformed input (truncated, mutated, or with excessive lengths) yields a ProtocolError or a value, at a cost
 * proportional to the input size.
 */
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import { APIS } from "../../../src/protocol/wire/supported-apis.js";
import { decodeRequestHeader, FrameSplitter } from "../../../src/protocol/wire/frame.js";
import { ApiVersionsRequest } from "../../../src/protocol/wire/messages/18-api-versions.js";
import { MetadataRequest } from "../../../src/protocol/wire/messages/03-metadata.js";
import { ELEMENTS_MAX, Reader } from "../../../src/protocol/wire/reader.js";
import { ProtocolError } from "../../../src/protocol/wire/message.js";
import { goldenLines, goldenList } from "../../golden.js";
import { anyMessage, hostileRequests, type AnyMessage } from "./vectors.js";

interface Vector {
  readonly version: number;
  readonly hex: string;
  readonly unstable?: boolean;
}

const sides = APIS.flatMap((api) => [
  { name: `${api.name} request`, folder: "requests", message: anyMessage(api.request) },
  { name: `${api.name} response`, folder: "responses", message: anyMessage(api.response) },
]);

function vectorsOf(
  folder: string,
  message: AnyMessage,
): readonly { readonly version: number; readonly bytes: Buffer }[] {
  const file = goldenList(folder).find((name) => parseInt(name, 10) === message.key) ?? "";
  return goldenLines<Vector>(`${folder}/${file}`)
    .filter((one) => one.unstable !== true && message.speaks(one.version))
    .map((one) => ({ version: one.version, bytes: Buffer.from(one.hex, "hex") }));
}

/** Returns true if decoding throws a ProtocolError and false if it succeeds. Rethrows any other error. */
function refuses(run: () => unknown): boolean {
  try {
    run();
    return false;
  } catch (error) {
    if (error instanceof ProtocolError) return true;
    throw error;
  }
}

/** Counts the elements, bytes and characters in a value, as an estimate of its memory use. */
function weight(value: unknown): number {
  // absent ids share one string; other ids take 22 characters for 16 bytes
  if (typeof value === "string") return value === NO_UUID ? 0 : value.length;
  if (value instanceof Uint8Array) return value.length;
  if (Array.isArray(value)) return value.length + value.reduce((sum: number, one) => sum + weight(one), 0);
  if (typeof value === "object" && value !== null)
    return Object.values(value).reduce((sum: number, one) => sum + weight(one), 0);
  return 0;
}

let traces: number;
beforeAll(() => {
  traces = Error.stackTraceLimit;
  Error.stackTraceLimit = 0; // hundreds of thousands of errors are made here
});
afterAll(() => {
  Error.stackTraceLimit = traces;
});

describe.each(sides)("$name", ({ folder, message }) => {
  const vectors = vectorsOf(folder, message);

  test("every prefix is rejected", () => {
    for (const { version, bytes } of vectors) {
      for (let end = 0; end < bytes.length; end++) {
        if (!refuses(() => message.decode(bytes.subarray(0, end), version)))
          expect.fail(`v${version}: ${end} of ${bytes.length} bytes were enough`);
      }
    }
  });

  test("trailing bytes are ignored", () => {
    for (const { version, bytes } of vectors)
      expect(message.decode(Buffer.concat([bytes, Buffer.of(0xde, 0xad)]), version)).toEqual(
        message.decode(bytes, version),
      );
  });

  test("mutated bytes yield a ProtocolError or a value that is not much larger than the input", async () => {
    const bend = fc.record({
      vector: fc.nat(),
      at: fc.nat(),
      to: fc.oneof(fc.constantFrom(0, 0x7f, 0x80, 0xff), fc.nat(255)),
      also: fc.nat(),
      count: fc.integer({ min: 1, max: 5 }),
    });
    await fc.assert(
      fc.property(bend, ({ vector, at, to, also, count }) => {
        const { version, bytes } = vectors[vector % vectors.length] ?? expect.fail("there are vectors");
        const bent = Buffer.from(bytes);
        for (let i = 0; i < count; i++) bent[(at + i * (also % 7)) % bent.length] = to;
        let value: unknown = null;
        if (!refuses(() => (value = message.decode(bent, version))))
          expect(weight(value)).toBeLessThanOrEqual(2 * bent.length);
      }),
      { numRuns: 300 },
    );
  });
});

describe("declared lengths and counts", () => {
  test("a count that exceeds the remaining bytes is rejected in every encoding", () => {
    const claims: readonly [version: number, hex: string][] = [
      [1, "7fffffff"],
      [1, "0000000300026162"],
      [9, "ffffffff07"],
      [9, "ffffffff0f"],
      [9, "04026100"],
    ];
    for (const [version, bytes] of claims)
      expect(() => MetadataRequest.decode(Buffer.from(bytes, "hex"), version), bytes).toThrow(/cannot fit/);
    // the count fits in 32 bits but exceeds the remaining bytes
    expect(() => MetadataRequest.decode(Buffer.from("808080800800", "hex"), 9)).toThrow(ProtocolError);
  });

  test("a string that would exceed its limit when re-encoded is rejected", () => {
    const named = (byte: number, count: number) => {
      const bytes = Buffer.alloc(4 + 2 + count, byte);
      bytes.writeInt32BE(1);
      bytes.writeInt16BE(count, 4);
      return MetadataRequest.decode(bytes, 0).topics?.[0]?.name;
    };
    const most = Math.floor(0x7fff / 3); // U+FFFD has three bytes
    expect(MetadataRequest.encode({ topics: [{ name: named(0xff, most) ?? "" }] }, 0)).toBeDefined();
    expect(() => named(0xff, most + 1)).toThrow(ProtocolError);
    expect(named(0x61, 0x7fff)).toHaveLength(0x7fff);
  });

  test("an array of objects has an element limit independent of its size: at and above the limit", () => {
    const topics = (count: number) => {
      const bytes = Buffer.alloc(4 + count * 2 + 1); // empty topic names
      bytes.writeInt32BE(count);
      return MetadataRequest.decode(bytes, 1).topics?.length;
    };
    expect(topics(ELEMENTS_MAX)).toBe(ELEMENTS_MAX);
    expect(() => topics(ELEMENTS_MAX + 1)).toThrow(/too many elements/);
  });

  test("numbers have a limit of their own, for all arrays together", () => {
    const reader = new Reader(Buffer.alloc(40), 10);
    reader.checkCount(40, 1, false);
    reader.checkCount(10, 1, true);
    expect(() => reader.checkCount(1, 1, false)).toThrow(/too many numbers/);
  });
});

describe("requests that were sent to a real broker", () => {
  interface Sent {
    readonly group: string;
    readonly name: string;
    readonly hex: string;
    readonly listener?: string;
    readonly thenHalfClose?: boolean;
    readonly kafka: { readonly closes: boolean; readonly answers: number };
  }
  const messages = new Map(APIS.map((api) => [api.request.key, anyMessage(api.request)]));

  /** "waits" for the rest of a frame, "refused" closes, "parsed" goes to a handler. */
  function fate(bytes: Uint8Array): "waits" | "refused" | "parsed" {
    try {
      let outcome: "waits" | "parsed" = "waits";
      for (const frame of new FrameSplitter(104857600).push(bytes)) {
        const header = decodeRequestHeader(frame);
        const message = messages.get(header.apiKey);
        // always gets a response, regardless of its body
        if (header.apiKey === 18 && !anyMessage(ApiVersionsRequest).speaks(header.apiVersion)) return "parsed";
        if (message === undefined || !message.speaks(header.apiVersion)) return "refused";
        message.decode(frame.subarray(header.bytes), header.apiVersion);
        outcome = "parsed";
      }
      return outcome;
    } catch (error) {
      if (error instanceof ProtocolError) return "refused";
      throw error;
    }
  }

  /** Kafka's handlers close the connection after parsing these requests. */
  const byHandler = new Set(["software-name-empty", "software-name-bad", "software-version-bad"]);

  const sent = hostileRequests<Sent>().filter((one) => one.listener !== "controller");
  const ours = sent.filter((one) => {
    const frame = Buffer.from(one.hex, "hex");
    const api = frame.length >= 6 ? frame.readInt16BE(4) : -1;
    return messages.has(api) || one.kafka.answers === 0;
  });

  test.each(["framing", "header", "fields", "versions", "truncated"])("%s", (group) => {
    const cases = ours.filter((one) => one.group === group);
    expect(cases.length).toBeGreaterThan(0);
    for (const one of cases) {
      if (byHandler.has(one.name)) continue;
      const parsed = fate(Buffer.from(one.hex, "hex"));
      if (one.thenHalfClose === true) continue; // the client itself closes the connection
      if (one.kafka.closes) expect(parsed, one.name).toBe("refused");
      else expect(parsed, one.name).toBe(one.kafka.answers > 0 ? "parsed" : "waits");
    }
  });
});
