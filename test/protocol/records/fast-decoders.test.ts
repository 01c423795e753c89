/** The decoders that reuse their memory, compared with the general ones. KONTIKI_DECODER_CASES runs more cases. */
import * as zlib from "node:zlib";
import { beforeAll, describe, expect, test } from "vitest";
import { withSystemLibrary } from "../../../src/platform/host/libc-loader.js";
import { zstdDecoder } from "../../../src/platform/host/zstd-decoder.js";
import type { ZstdDecoder } from "../../../src/platform/world/world.js";
import { HEADER_BYTES, readBatchHeader } from "../../../src/protocol/records/batch.js";
import {
  CodecError,
  compress,
  initCodecs,
  withDecompressed,
} from "../../../src/protocol/records/compression-codecs.js";
import { encodeBlock } from "../../../src/protocol/records/lz4-block.js";
import { lz4Decompress, plainLz4 } from "../../../src/protocol/records/lz4.js";
import { plainSnappy, snappyDecompress } from "../../../src/protocol/records/snappy.js";
import {
  WASM_BLOCK_MAX_BYTES,
  wasmLz4Block,
  wasmSnappyBlock,
} from "../../../src/protocol/records/wasm-block-decoders.js";
import { zstdDecodeReusing, zstdDecompress } from "../../../src/protocol/records/zstd.js";
import { goldenBatches } from "./golden-batches.js";

beforeAll(initCodecs);

const CASES = Number(process.env["KONTIKI_DECODER_CASES"] ?? 1000);
const MIB = 2 ** 20;
const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const SKIPPABLE = hex("502a4d18 02000000 abcd");

type Below = (end: number) => number;
function seeded(seed: number): Below {
  let state = seed;
  return (end) => Math.floor(((state = (state * 48_271) % 0x7fffffff) / 0x7fffffff) * end);
}

/** JSON, random bytes and runs with short periods, which give literals and matches of all lengths and distances. */
function content(below: Below, pieces: number): Buffer {
  const random = (length: number) => Buffer.from(Array.from({ length }, () => below(256)));
  const piece = () => {
    if (below(4) > 0) return Buffer.from(JSON.stringify({ id: below(1e9), type: `order-${below(9)}` }));
    return below(2) === 0 ? random(below(300)) : Buffer.alloc(below(600), random(1 + below(20)));
  };
  return Buffer.concat(Array.from({ length: pieces }, piece));
}

function mutated(below: Below, stream: Uint8Array, other: Uint8Array): Buffer {
  const [bytes, at, kind] = [Buffer.from(stream), below(stream.length), below(12)];
  if (kind === 0) return bytes.subarray(0, at);
  if (kind === 1) return Buffer.concat([bytes, other]);
  if (kind === 2) return Buffer.concat(below(2) === 0 ? [SKIPPABLE, bytes] : [bytes, SKIPPABLE]);
  if (kind === 3) return Buffer.concat([bytes.subarray(0, at), other.subarray(at)]);
  if (kind === 4) return bytes.fill(255 * below(2), at, Math.min(bytes.length, at + 1 + below(4)));
  const flipAt = kind < 7 ? at % 24 : at;
  if (kind < 11) bytes.writeUInt8(bytes.readUInt8(flipAt) ^ (1 << below(8)), flipAt);
  return bytes;
}

function outcome(decode: () => Uint8Array): string {
  try {
    return `ok ${Buffer.from(decode()).toString("latin1")}`;
  } catch (error) {
    if (error instanceof CodecError) return `${error.code} ${error.message}`;
    throw error;
  }
}

/** Replaces the header of a zstd frame with the Java client's: a window of 2 MiB, and no content size. */
function streaming(frame: Uint8Array): Buffer {
  const descriptor = frame[4] ?? 0;
  const single = (descriptor >> 5) & 1;
  const blocksAt = 6 - single + ([single, 2, 4, 8][descriptor >> 6] ?? 0);
  return Buffer.concat([hex("28b52ffd"), Buffer.of(descriptor & 4, 0x58), frame.subarray(blocksAt)]);
}

const lent = (codec: "lz4" | "snappy") => (bytes: Uint8Array, max: number) =>
  withDecompressed(codec, bytes, max, (plain) => Buffer.from(plain));

describe.each([
  {
    codec: "lz4",
    encode: (plain: Buffer) => [compress("lz4", plain)],
    fast: lent("lz4"),
    general: (bytes: Uint8Array, max: number) => lz4Decompress(bytes, max, plainLz4),
  },
  {
    codec: "snappy",
    encode: (plain: Buffer) => [compress("snappy", plain), plainSnappy().compress(plain)],
    fast: lent("snappy"),
    general: (bytes: Uint8Array, max: number) => snappyDecompress(bytes, max, plainSnappy()),
  },
  {
    codec: "zstd",
    encode: (plain: Buffer) => [compress("zstd", plain), streaming(compress("zstd", plain))],
    fast: (bytes: Uint8Array, max: number) => zstdDecodeReusing(bytes, max, zstdDecoder) ?? zstdDecompress(bytes, max),
    general: (bytes: Uint8Array, max: number) => zstdDecompress(bytes, max),
  },
])("$codec", ({ codec, encode, fast, general }) => {
  test("any stream yields the same bytes or error as the general decoder, regardless of earlier input", () => {
    const below = seeded(12_345);
    const fromJava = goldenBatches(`v2-${codec}`)
      .filter(({ batches }) => batches[0]?.compression === codec && batches[0].magic === 2)
      .map((line) => hex(line.hex).subarray(HEADER_BYTES, readBatchHeader(hex(line.hex)).bytes))
      .filter((stream) => stream.length > 0);
    expect(fromJava.length).toBeGreaterThan(0);
    const sizes = [0, 2000, ...Array.from({ length: 60 }, () => below(40))];
    const streams = [...fromJava, ...sizes.flatMap((pieces) => encode(content(below, pieces)))];
    const pick = () => streams[below(streams.length)] ?? SKIPPABLE;
    const seen = new Set<string | undefined>();
    for (let i = 0; i < CASES; i++) {
      const [bytes, max] = [mutated(below, pick(), pick()), below(5) === 0 ? below(3000) : MIB];
      const expected = outcome(() => general(bytes, max));
      if (outcome(() => fast(bytes, max)) !== expected) expect.fail(`case ${i}: ${bytes.toString("hex", 0, 500)}`);
      seen.add(expected.split(" ", 1)[0]);
    }
    expect(seen).toEqual(new Set(["ok", "corrupt", "too-large"]));
  });

  test("a stream that expands greatly has the same outcome below, at and above the limit", () => {
    for (const bytes of encode(Buffer.alloc(MIB / 2)))
      for (const max of [1000, MIB / 2 - 1, MIB / 2, MIB / 2 + 1])
        expect(outcome(() => fast(bytes, max)) === outcome(() => general(bytes, max))).toBe(true);
  });
});

describe.each([
  {
    codec: "lz4",
    decode: wasmLz4Block,
    encode: (plain: Buffer) => encodeBlock(plain) ?? plain,
    valid: "10 61 0100 00",
    invalid: ["", "10 61 0000 00", "10 61 0200 00", "10 61 0100", "10 61 01", "20 61", "f0"],
  },
  {
    codec: "snappy",
    decode: wasmSnappyBlock,
    encode: (plain: Buffer) => plainSnappy().compress(plain).subarray(3),
    valid: "00 61 0101",
    invalid: ["00 61 0100", "00 61 0102", "00 61 01", "04 61", "f0", "fc ffffffff"],
  },
])("a $codec block in WebAssembly", ({ decode, encode, valid, invalid }) => {
  test("is decoded if it fits the output and the module's memory", () => {
    const plain = content(seeded(1), 500);
    const [block, output] = [encode(plain), Buffer.alloc(2 * MIB)];
    const lengths = [-1, 0, 1].map((more) => decode(block, output.subarray(0, plain.length + more)));
    expect(lengths).toEqual([null, plain.length, plain.length]);
    expect(output.equals(Buffer.concat([plain], output.length))).toBe(true);
    const largest = [0, 1].map((more) => decode(encode(Buffer.alloc(WASM_BLOCK_MAX_BYTES + more)), output));
    expect(largest).toEqual([WASM_BLOCK_MAX_BYTES, null]);
  });

  test.each(invalid)("cannot use the previous block's input or output: %s", (block) => {
    const output = Buffer.alloc(1000);
    expect([decode(hex(valid), output), decode(hex(block), output)]).toEqual([5, null]);
  });
});

test("the zstd context is used if Node has the library, also after a corrupt or incomplete frame", () => {
  const [plain, output] = [content(seeded(1), 100), Buffer.alloc(MIB)];
  const frame = streaming(compress("zstd", plain));
  const first = zstdDecoder(frame, output);
  if ("zstdCompressSync" in zlib && withSystemLibrary(() => true)) expect(first).toBe(plain.length);
  for (const bad of [frame.subarray(0, -1), Buffer.from(frame).fill(255, 9), Buffer.concat([frame, frame])])
    expect([zstdDecoder(bad, output), zstdDecoder(frame, output)]).toEqual([null, first]);
});

test("a zstd frame that is larger than its window does not get a reused context", () => {
  const acceptsAll: ZstdDecoder = (_, output) => output.length;
  const frame = (lastBlock: string) => hex(`28b52ffd 0000 fa1f00 61 ${lastBlock} 61`); // 1,023 bytes, then 1 or 2
  expect(zstdDecodeReusing(frame("0b0000"), MIB, acceptsAll)).toHaveLength(1024);
  expect(zstdDecodeReusing(frame("130000"), MIB, acceptsAll)).toBeNull();
});
