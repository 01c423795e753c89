/**
 * The leader's batch validation: Kafka's responses to unusual batches, each limit at and around its value, and how
 * accepted batches are stored.
 */
import * as fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { toHex } from "../../../src/platform/base/bytes.js";
import { errorCode, errorName } from "../../../src/protocol/wire/errors.js";
import { decodeRequestHeader } from "../../../src/protocol/wire/frame.js";
import { ProduceRequest } from "../../../src/protocol/wire/messages/00-produce.js";
import {
  CODECS,
  isIntact,
  readBatchHeader,
  stampAttributes,
  type CodecName,
} from "../../../src/protocol/records/batch.js";
import {
  assembleBatch,
  buildBatch,
  type BatchOptions,
  type NewRecord,
} from "../../../src/protocol/records/build-batch.js";
import { compress, initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { endMarker } from "./control-batches.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import {
  isExpensive,
  checkProduce,
  OFFLOAD_FROM_BYTES,
  validateProduce,
  type ProduceRules,
  type Validated,
} from "../../../src/protocol/records/validate-produced-batch.js";
import {
  decodeCheckResult,
  validateBatch,
  validateJob,
  VALIDATE_JOB,
  encodeCheckResult,
} from "../../../src/protocol/records/validation-worker-job.js";
import { goldenLines } from "../../golden.js";
import { goldenBatches } from "./golden-batches.js";

const fromHex = (text: string) => new Uint8Array(Buffer.from(text, "hex"));

beforeAll(initCodecs);

const NOW = 1_750_000_000_000;
const HOUR_MS = 3_600_000;
const RULES: ProduceRules = {
  maxMessageBytes: 1_048_588,
  compacted: false,
  logAppendTime: false,
  timestampBeforeMaxMs: Number(2n ** 63n - 1n),
  timestampAfterMaxMs: HOUR_MS,
  nowMs: NOW,
  compression: "producer",
  zstd: true,
  transactional: false,
};
const PRODUCER = { id: 7n, epoch: 0, sequence: 0 };
const record = (i: number, more: Partial<NewRecord> = {}): NewRecord => ({
  key: Buffer.from(`k${i}`),
  value: Buffer.from(`v${i}`),
  timestamp: NOW + i,
  ...more,
});
const three = (options: BatchOptions = {}) => buildBatch([record(0), record(1), record(2)], options);
const rules = (more: Partial<ProduceRules>): ProduceRules => ({ ...RULES, ...more });
const error = (bytes: Uint8Array, more: Partial<ProduceRules> = {}) => {
  const checked = validateProduce(bytes, rules(more));
  return checked.ok ? "NONE" : checked.error;
};
function accepted(checked: Validated): {
  readonly batch: Uint8Array;
  readonly header: ReturnType<typeof readBatchHeader>;
} {
  if (!checked.ok) throw new Error(`refused: ${checked.error}, ${checked.message}`);
  expect(isIntact(checked.batch, 0, checked.batch.length)).toBe(true);
  expect(readBatchHeader(checked.batch)).toEqual(checked.header);
  return checked;
}
const changed = (batch: Uint8Array, at: number, bytes: readonly number[], checksum: "again" | "stale" = "again") => {
  const copy = Buffer.from(batch);
  copy.set(bytes, at);
  if (checksum === "again") {
    const header = readBatchHeader(copy);
    stampAttributes(copy, { attributes: header.attributes, maxTimestamp: header.maxTimestamp });
  }
  return copy;
};

describe("a real broker's responses", () => {
  interface HostileLine {
    readonly group: string;
    readonly name: string;
    readonly hex: string;
    readonly kafka: {
      readonly response?: readonly {
        readonly json: {
          readonly responses: readonly {
            readonly partitionResponses: readonly { readonly errorCode: number; readonly logStartOffset?: number }[];
          }[];
        };
      }[];
    };
  }
  // Cases that are decided outside batch validation: topics, acks, transactions and producer state.
  const ELSEWHERE =
    /^(acks|unknown|illegal|partition|zero-topic|to-|transactional-unknown|idempotent-(gap|old|new-epoch-seq)|records-null|no-topics)/;
  const cases = goldenLines<HostileLine>("hostile.ndjson").flatMap((line) => {
    if (line.group !== "produce" || ELSEWHERE.test(line.name)) return [];
    const code = line.kafka.response?.[0]?.json.responses[0]?.partitionResponses[0]?.errorCode;
    return code === undefined ? [] : [[line.name, errorName(code), line.hex] as const];
  });

  test("are present in the fixture", () => expect(cases.length).toBeGreaterThan(40));
  test.each(cases)("%s: %s", (_, wanted, hex) => {
    const frame = fromHex(hex).subarray(4);
    const head = decodeRequestHeader(frame);
    const request = ProduceRequest.decode(frame.subarray(head.bytes), head.apiVersion);
    const topic = request.topicData[0];
    const records = topic?.partitionData[0]?.records;
    if (topic === undefined || records === undefined || records === null)
      throw new Error("the golden request has no records");
    const checked = validateProduce(
      Buffer.from(records),
      rules({
        maxMessageBytes: topic.name === "small" ? 200 : 1_048_588,
        compacted: topic.name === "compacted",
        nowMs: Date.UTC(2026, 0, 1),
        zstd: head.apiVersion >= 7,
        transactional: request.transactionalId !== null,
      }),
    );
    expect(checked.ok ? "NONE" : checked.error).toBe(wanted);
    if (checked.ok) accepted(checked);
  });
});

test.each(
  ["legacy-v0", "legacy-v1"].flatMap((file) => goldenBatches(file).map((line) => [line.name, line.hex] as const)),
)("%s is rejected because message formats 0 and 1 are unsupported", (_, hex) =>
  expect(error(fromHex(hex))).toBe("INVALID_RECORD"),
);

describe("batch framing", () => {
  test("empty input or an incomplete header is INVALID_RECORD", () => {
    for (const bytes of [0, 1, 11, 12, 16, 17, 60]) expect(error(three().subarray(0, bytes))).toBe("INVALID_RECORD");
  });
  test("a batch truncated at any point is INVALID_RECORD", () => {
    const batch = three();
    for (let bytes = 0; bytes < batch.length; bytes++) expect(error(batch.subarray(0, bytes))).toBe("INVALID_RECORD");
  });
  test("trailing bytes that do not form a batch are accepted but not stored", () => {
    const batch = three();
    for (let extra = 1; extra < 17; extra++)
      expect(accepted(validateProduce(Buffer.concat([batch, batch.subarray(0, extra)]), RULES)).batch).toHaveLength(
        batch.length,
      );
    expect(
      accepted(validateProduce(Buffer.concat([batch, batch.subarray(0, batch.length - 1)]), RULES)).batch,
    ).toHaveLength(batch.length);
    expect(error(Buffer.concat([batch, batch]))).toBe("INVALID_RECORD");
    expect(error(Buffer.concat([batch, Buffer.alloc(20)]))).toBe("CORRUPT_MESSAGE"); // a length of 0
  });
  test.each([
    [-1, "CORRUPT_MESSAGE"],
    [0, "CORRUPT_MESSAGE"],
    [13, "CORRUPT_MESSAGE"],
    [48, "CORRUPT_MESSAGE"],
    [0x7fffffff, "INVALID_RECORD"],
  ])("a length of %i: %s", (length, wanted) => {
    const batch = Buffer.from(three());
    batch.writeInt32BE(length, 8);
    expect(error(batch.subarray(0, Math.max(61, Math.min(batch.length, 12 + length))))).toBe(wanted);
  });
  test("any flipped bit in the checksum or after it is CORRUPT_MESSAGE", async () => {
    const batch = three();
    await fc.assert(
      fc.property(fc.integer({ min: 17 * 8, max: batch.length * 8 - 1 }), (bit) => {
        const copy = Buffer.from(batch);
        copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        // The transactional bit and zstd are checked before the checksum, as in Kafka.
        return error(copy, { transactional: true }) === "CORRUPT_MESSAGE";
      }),
      { numRuns: 300 },
    );
  });
  test("no input makes validation throw, and every accepted batch is well formed", async () => {
    const seeds = CODECS.map((codec) => three({ codec, producer: PRODUCER }));
    await fc.assert(
      fc.property(
        fc.constantFrom(...seeds),
        fc.array(fc.tuple(fc.nat(), fc.integer({ min: 0, max: 255 })), { maxLength: 6 }),
        fc.boolean(),
        (seed, edits, again) => {
          const copy = Buffer.from(seed);
          for (const [at, byte] of edits) copy[again ? 21 + (at % (copy.length - 21)) : at % copy.length] = byte;
          if (again) {
            const header = readBatchHeader(copy);
            if (Number.isSafeInteger(header.maxTimestamp))
              stampAttributes(copy, { attributes: header.attributes, maxTimestamp: header.maxTimestamp });
          }
          const checked = validateProduce(copy, rules({ timestampAfterMaxMs: Number(2n ** 63n - 1n) }));
          if (!checked.ok) return true;
          const { header, batch } = accepted(checked);
          const records = readRecords(batch);
          return (
            records.every((one, i) => one.offset === i) &&
            records.length === header.recordCount &&
            (header.logAppendTime || Math.max(-1, ...records.map((one) => one.timestamp)) === header.maxTimestamp)
          );
        },
      ),
      { numRuns: 2000 },
    );
  });
});

describe("sizes", () => {
  test("a batch is accepted up to exactly max.message.bytes, and rejected above it", () => {
    const batch = three();
    expect([1, 0, -1].map((more) => error(three(), { maxMessageBytes: batch.length + more }))).toEqual([
      "NONE",
      "NONE",
      "MESSAGE_TOO_LARGE",
    ]);
  });
  test("max.decompressed.message.bytes limits each record of a compressed batch: below, at, above", () => {
    // Attributes, two deltas, two lengths and the header count add six bytes to the value.
    const records = [0, 1].map(() => ({ key: null, value: Buffer.alloc(50) }));
    const errors = (codec: "gzip" | "none") =>
      [57, 56, 55].map((maxRecordBytes) =>
        error(
          buildBatch(
            records.map((one, i) => record(i, one)),
            { codec },
          ),
          { maxRecordBytes },
        ),
      );
    expect(errors("gzip")).toEqual(["NONE", "NONE", "INVALID_RECORD"]);
    expect(errors("none")).toEqual(["NONE", "NONE", "NONE"]);
  });
  test("max.message.bytes is checked again after a batch is re-encoded with the topic's compression", () => {
    const many = Array.from({ length: 50 }, (_, i) => record(i, { value: Buffer.alloc(100) }));
    const packed = buildBatch(many, { codec: "gzip" });
    expect(error(packed, { compression: "none", maxMessageBytes: packed.length })).toBe("MESSAGE_TOO_LARGE");
  });
  test.each(["gzip", "snappy", "lz4", "zstd"] as const)("a %s bomb is MESSAGE_TOO_LARGE", (codec) => {
    const bomb = buildBatch([record(0, { value: Buffer.alloc(2 * 1024 * 1024) })], { codec });
    expect(error(bomb, { maxMessageBytes: Math.max(bomb.length, 4_000) })).toBe(
      bomb.length * 64 >= 2.1 * 1024 * 1024 ? "NONE" : "MESSAGE_TOO_LARGE",
    );
  });
});

describe("the header", () => {
  test.each<[string, Uint8Array, string]>([
    ["a base offset", three({ baseOffset: 1 }), "INVALID_RECORD"],
    ["no records", buildBatch([], { lastOffsetDelta: 0 }), "INVALID_RECORD"],
    ["a last offset beyond the count", three({ lastOffsetDelta: 3 }), "INVALID_RECORD"],
    [
      "a transaction's marker",
      endMarker("commit", { id: 7n, epoch: 0 }, { coordinatorEpoch: 0, timestamp: NOW }),
      "INVALID_RECORD",
    ],
    ["a control batch", three({ control: true }), "INVALID_RECORD"],
    ["a producer id without sequence", three({ producer: { ...PRODUCER, sequence: -1 } }), "INVALID_RECORD"],
    ["a producer id without epoch", three({ producer: { ...PRODUCER, epoch: -1 } }), "INVALID_RECORD"],
    ["a producer id below -1", three({ producer: { ...PRODUCER, id: -2n } }), "INVALID_RECORD"],
    ["a transaction of nobody", three({ transactional: true }), "INVALID_RECORD"],
    ["an idempotent producer", three({ producer: PRODUCER }), "NONE"],
    ["a transactional producer", three({ producer: PRODUCER, transactional: true }), "NONE"],
    ["codec 5", changed(three(), 22, [5]), "UNKNOWN_SERVER_ERROR"],
    ["codec 7", changed(three(), 22, [7]), "UNKNOWN_SERVER_ERROR"],
  ])("%s", (_, batch, wanted) => expect(error(Buffer.from(batch), { transactional: true })).toBe(wanted));

  test("a transactional batch needs a request with a transactional id", () =>
    expect(error(three({ producer: PRODUCER, transactional: true }))).toBe("TRANSACTIONAL_ID_AUTHORIZATION_FAILED"));
  test("zstd needs Produce 7", () =>
    expect([false, true].map((zstd) => error(three({ codec: "zstd" }), { zstd }))).toEqual([
      "UNSUPPORTED_COMPRESSION_TYPE",
      "NONE",
    ]));
});

describe("records", () => {
  test("a compacted topic rejects null keys and identifies the records", () => {
    const batch = buildBatch([
      record(0),
      record(1, { key: null }),
      record(2, { key: new Uint8Array(0) }),
      record(3, { key: null }),
    ]);
    expect(validateProduce(batch, rules({ compacted: true }))).toMatchObject({
      ok: false,
      error: "INVALID_RECORD",
      recordErrors: [{ index: 1 }, { index: 3 }],
    });
    expect(error(batch)).toBe("NONE");
  });
  test("timestamps are accepted at the configured bounds and rejected beyond them, and -1 is accepted", () => {
    const at = (timestamp: number) =>
      error(buildBatch([record(0), record(1, { timestamp })]), { timestampBeforeMaxMs: 1000 });
    expect([NOW - 1000, NOW - 1001, NOW + HOUR_MS, NOW + HOUR_MS + 1, -1, 0, -2].map(at)).toEqual([
      "NONE",
      "INVALID_TIMESTAMP",
      "NONE",
      "INVALID_TIMESTAMP",
      "NONE",
      "INVALID_TIMESTAMP",
      "INVALID_TIMESTAMP",
    ]);
  });
  test("one invalid timestamp determines the batch's error code, even after a null key", () => {
    const batch = buildBatch([record(0, { key: null }), record(1, { timestamp: NOW + 2 * HOUR_MS })]);
    expect(validateProduce(batch, rules({ compacted: true }))).toMatchObject({
      error: "INVALID_TIMESTAMP",
      recordErrors: [{ index: 0 }, { index: 1 }],
    });
  });
  test("timestamps that a double cannot represent exactly are rejected", () => {
    for (const base of [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n, -(2n ** 53n) - 1n]) {
      const batch = Buffer.from(three());
      batch.writeBigInt64BE(base, 27);
      stampAttributes(batch, { attributes: 0, maxTimestamp: NOW });
      expect(error(batch, { timestampAfterMaxMs: Number(2n ** 63n - 1n) })).toBe("INVALID_TIMESTAMP");
    }
  });
  test("at most a hundred errors are listed", () => {
    const checked = validateProduce(
      buildBatch(Array.from({ length: 150 }, (_, i) => record(i, { key: null }))),
      rules({ compacted: true }),
    );
    expect(checked.ok ? 0 : checked.recordErrors.length).toBe(100);
  });
});

describe("an accepted batch", () => {
  test.each(CODECS)("with %s keeps its bytes, and is not copied out of the caller's buffer", (codec) => {
    const sent = Buffer.from(three({ codec, producer: PRODUCER }));
    const before = toHex(sent);
    const { batch } = accepted(validateProduce(sent, RULES));
    expect(toHex(batch)).toBe(before);
    expect(batch.buffer).toBe(sent.buffer);
  });
  test("a wrong maximum timestamp is corrected, and the checksum is updated", () => {
    for (const codec of CODECS) {
      const sent = Buffer.from(three({ codec }));
      stampAttributes(sent, { attributes: CODECS.indexOf(codec), maxTimestamp: NOW + 99_999 });
      expect(accepted(validateProduce(sent, RULES)).header.maxTimestamp).toBe(NOW + 2);
    }
  });
  test("LogAppendTime sets bit 3 and the broker's time, and keeps the records' timestamp deltas", () => {
    for (const codec of CODECS) {
      const { batch, header } = accepted(
        validateProduce(Buffer.from(three({ codec })), rules({ logAppendTime: true, nowMs: NOW + 5000 })),
      );
      expect(header).toMatchObject({ logAppendTime: true, maxTimestamp: NOW + 5000, baseTimestamp: NOW });
      expect(readRecords(batch).map((one) => one.timestamp)).toEqual([NOW + 5000, NOW + 5000, NOW + 5000]);
    }
  });
  test("a client's LogAppendTime bit is cleared, or rejected with a bad time or on a LogAppendTime topic", () => {
    expect(error(three({ logAppendTime: NOW }), { logAppendTime: true })).toBe("INVALID_TIMESTAMP");
    expect(error(three({ logAppendTime: -1 }))).toBe("INVALID_TIMESTAMP");
    expect(error(three({ logAppendTime: NOW + 2 * HOUR_MS }))).toBe("INVALID_TIMESTAMP");
    expect(accepted(validateProduce(three({ logAppendTime: NOW + 77 }), RULES)).header).toMatchObject({
      logAppendTime: false,
      maxTimestamp: NOW + 2,
    });
  });
  test("attribute bits that a client may not set are cleared", () => {
    const sent = Buffer.from(three());
    stampAttributes(sent, { attributes: 0x7f40, maxTimestamp: NOW + 2 });
    expect(accepted(validateProduce(sent, RULES)).header).toMatchObject({ attributes: 0, deleteHorizon: false });
  });

  const all: readonly CodecName[] = CODECS;
  test.each(all.flatMap((from) => all.map((to) => [from, to] as const)))(
    "keeps every record and its producer fields when it is recompressed from %s to %s",
    (from, to) => {
      const sent = three({
        codec: from,
        producer: { id: 2n ** 40n, epoch: 3, sequence: 2147483647 },
        transactional: true,
      });
      const { batch, header } = accepted(
        validateProduce(Buffer.from(sent), rules({ compression: to, transactional: true })),
      );
      expect(CODECS[header.codec]).toBe(to);
      expect(readRecords(batch)).toEqual(readRecords(sent));
      expect(header).toMatchObject({
        producerId: 2n ** 40n,
        producerEpoch: 3,
        baseSequence: 2147483647,
        transactional: true,
        maxTimestamp: NOW + 2,
        lastOffsetDelta: 2,
      });
    },
  );
  test("non-consecutive offsets in a batch are renumbered, and the records are otherwise unchanged", () => {
    // Fields: attributes | timestamp delta | offset delta | key | value | headers. Unused attributes and a header key
    // that is not UTF-8 must be preserved.
    const section = (bodies: readonly string[]) =>
      // the byte length is half the hex length, and zigzag encoding doubles it
      Buffer.concat(bodies.map((hex) => Buffer.concat([Buffer.of(hex.length), fromHex(hex)])));
    const plain = section(
      ["ff 00 0a 026b 0276 02 06fffefd 01", "01 0c 0e 01 01 00"].map((hex) => hex.replaceAll(" ", "")),
    );
    const again = section(
      ["ff 00 00 026b 0276 02 06fffefd 01", "01 0c 02 01 01 00"].map((hex) => hex.replaceAll(" ", "")),
    );
    for (const codec of CODECS) {
      const sent = assembleBatch(compress(codec, plain), {
        baseOffset: 0,
        leaderEpoch: -1,
        attributes: CODECS.indexOf(codec),
        lastOffsetDelta: 1,
        baseTimestamp: NOW,
        maxTimestamp: NOW + 6,
        producerId: -1n,
        producerEpoch: -1,
        baseSequence: -1,
        recordCount: 2,
      });
      const { batch, header } = accepted(validateProduce(Buffer.from(sent), RULES));
      expect(toHex(batch)).toBe(toHex(assembleBatch(compress(codec, again), { ...header, baseOffset: 0 })));
    }
  });
});

describe("in another thread", () => {
  const world = (seen: string[]) => ({
    offload: async (job: string, input: Uint8Array, parameters: Parameters<typeof validateJob>[1]) => {
      seen.push(job);
      return new Uint8Array(await validateJob(new Uint8Array(input), structuredClone(parameters)));
    },
  });
  const big = (codec: CodecName) =>
    buildBatch(
      Array.from({ length: 400 }, (_, i) =>
        record(i, {
          value: Buffer.from(Array.from({ length: 600 }, (_, j) => (i * 2654435761 + j * 40503 * (j + i)) >>> 7)),
        }),
      ),
      { codec },
    );

  test("a validation result survives the transfer between threads", () => {
    for (const [bytes, more] of [
      [three(), {}],
      [three(), { logAppendTime: true }],
      [three(), { compression: "gzip" as const }],
      [three({ baseOffset: 2 }), {}],
      [buildBatch([record(0, { key: null })]), { compacted: true }],
    ] as const) {
      const verdict = checkProduce(bytes, rules(more));
      const back = decodeCheckResult(encodeCheckResult(verdict));
      expect({ ...back, rebuilt: back.ok && back.rebuilt ? toHex(back.rebuilt) : null }).toEqual({
        ...verdict,
        rebuilt: verdict.ok && verdict.rebuilt ? toHex(verdict.rebuilt) : null,
      });
    }
  });

  test.each(["gzip", "snappy", "lz4", "zstd"] as const)(
    "large %s batches are offloaded and get the same result as on the calling thread",
    async (codec) => {
      for (const more of [
        {},
        { logAppendTime: true },
        { compression: "lz4" as const },
        { compacted: true, maxMessageBytes: 100 },
      ]) {
        const seen: string[] = [];
        const sent = big(codec);
        expect(isExpensive(sent)).toBe(true);
        const there = await validateBatch(world(seen), Buffer.from(sent), rules(more));
        const here = validateProduce(Buffer.from(sent), rules(more));
        const plain = (checked: Validated) => (checked.ok ? { ...checked, batch: toHex(checked.batch) } : checked);
        expect(plain(there)).toEqual(plain(here));
        expect(seen).toEqual([VALIDATE_JOB]);
      }
    },
  );

  test("uncompressed and small batches are not offloaded", async () => {
    const seen: string[] = [];
    for (const batch of [big("none"), three({ codec: "gzip" })])
      accepted(await validateBatch(world(seen), Buffer.from(batch), RULES));
    expect(seen).toEqual([]);
    expect(isExpensive(big("none"), rules({ compression: "zstd" }))).toBe(true);
    expect(
      [0, 1].map((more) => isExpensive(changed(Buffer.alloc(61 + OFFLOAD_FROM_BYTES + more), 22, [1], "stale"))),
    ).toEqual([false, true]);
  });
});

test("the error name INVALID_RECORD maps to code 87", () => expect(errorCode("INVALID_RECORD")).toBe(87));
