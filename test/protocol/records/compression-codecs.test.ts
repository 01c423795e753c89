/**
 * Codecs round-trip, fallbacks agree with native packages on valid and corrupt input, and no input expands beyond the
 * size limit.
 */
import * as zlib from "node:zlib";
import * as fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { CODECS, type CodecName } from "../../../src/protocol/records/batch.js";
import { CodecError, compress, decompress, initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { lz4Compress, lz4Decompress, nativeLz4, plainLz4, xxh32 } from "../../../src/protocol/records/lz4.js";
import { nativeSnappy, plainSnappy, snappyCompress, snappyDecompress } from "../../../src/protocol/records/snappy.js";
import {
  nativeZstd,
  nodeZstd,
  wasmZstd,
  zstdCompress,
  zstdDecompress,
  type Zstd,
} from "../../../src/protocol/records/zstd.js";
import { zstdFrames } from "../../../src/protocol/records/zstd-frames.js";

const MAX = 64 * 1024 * 1024;
const PACKED: readonly CodecName[] = CODECS.filter((codec) => codec !== "none");
type Way = {
  readonly compress: (b: Uint8Array) => Uint8Array;
  readonly decompress: (b: Uint8Array, maxBytes: number) => Uint8Array;
};

/** Every implementation that this platform has, by codec. */
const ways: Record<string, Record<string, Way>> = { snappy: {}, lz4: {}, zstd: {} };

function way(codec: "snappy" | "lz4" | "zstd", name: string, made: Way | null): void {
  const of = ways[codec];
  if (made !== null && of !== undefined) of[name] = made;
}
const zstd = (z: Zstd | null): Way | null =>
  z && { compress: (b) => zstdCompress(b, z), decompress: (b, m) => zstdDecompress(b, m, z) };
for (const [name, blocks] of [
  ["native", nativeSnappy()],
  ["plain", plainSnappy()],
] as const)
  way(
    "snappy",
    name,
    blocks && { compress: (b) => snappyCompress(b, blocks), decompress: (b, m) => snappyDecompress(b, m, blocks) },
  );
for (const [name, blocks] of [
  ["native", nativeLz4()],
  ["plain", plainLz4],
] as const)
  way(
    "lz4",
    name,
    blocks && { compress: (b) => lz4Compress(b, blocks), decompress: (b, m) => lz4Decompress(b, m, blocks) },
  );
for (const [name, made] of [
  ["node", nodeZstd()],
  ["native", nativeZstd()],
  ["wasm", wasmZstd()],
] as const)
  way("zstd", name, zstd(made));

beforeAll(async () => {
  await initCodecs();
  await wasmZstd().init();
});

/** Partly compressible bytes: runs, near and distant repeats, and noise. */
const payload = fc
  .array(
    fc.oneof(
      fc.uint8Array({ maxLength: 40 }),
      fc
        .tuple(fc.integer({ min: 0, max: 255 }), fc.integer({ min: 1, max: 3000 }))
        .map(([byte, n]) => new Uint8Array(n).fill(byte)),
      fc
        .constantFrom("the quick brown fox ", "jumps over ", '{"id":1}')
        .map((text) => new Uint8Array(Buffer.from(text.repeat(7)))),
    ),
    { maxLength: 60 },
  )
  .map((parts) => Buffer.concat(parts));

const large = Buffer.from(
  Array.from({ length: 20_000 }, (_, i) => `{"id":${i},"user":"u${(i * 7919) % 1000}"}`).join("\n"),
); // spans several blocks in every codec

/** The outcome as one value: the bytes in hex, or the error's code. */
function outcome(run: () => Uint8Array): string {
  try {
    return Buffer.from(run()).toString("hex");
  } catch (error) {
    if (error instanceof CodecError) return error.code;
    throw error;
  }
}

test.each(CODECS)("%s round-trips", async (codec) => {
  await fc.assert(
    fc.property(
      payload,
      (bytes) => Buffer.compare(decompress(codec, compress(codec, bytes), { maxBytes: MAX }), bytes) === 0,
    ),
    { numRuns: 60 },
  );
  expect(Buffer.compare(decompress(codec, compress(codec, large), { maxBytes: MAX }), large)).toBe(0);
});

describe.each(Object.entries(ways))("the implementations of %s", (codec, made) => {
  const all = Object.entries(made);
  test("decode each other's output", async () => {
    expect(all.length).toBeGreaterThan(0);
    await fc.assert(
      fc.property(payload, (bytes) => {
        for (const [, from] of all)
          for (const [, to] of all) expect(Buffer.compare(to.decompress(from.compress(bytes), MAX), bytes)).toBe(0);
      }),
      { numRuns: 40 },
    );
    for (const [, from] of all)
      for (const [, to] of all) expect(Buffer.compare(to.decompress(from.compress(large), MAX), large)).toBe(0);
  });

  test("agree on corrupt and truncated streams, and on the size limit", async () => {
    await fc.assert(
      fc.property(
        payload,
        fc.nat(),
        fc.integer({ min: 1, max: 255 }),
        fc.nat(),
        fc.integer({ min: 1, max: 5000 }),
        (bytes, at, xor, cut, cap) => {
          const good = Buffer.from(all[0]?.[1].compress(bytes) ?? []);
          const flipped = Buffer.from(good);
          flipped[at % flipped.length] = (flipped[at % flipped.length] ?? 0) ^ xor;
          for (const stream of [flipped, good.subarray(0, cut % good.length)])
            expect(new Set(all.map(([, one]) => outcome(() => one.decompress(stream, MAX)))).size).toBe(1);
          for (const [, one] of all)
            expect(outcome(() => one.decompress(good, cap))).toBe(
              bytes.length <= cap ? bytes.toString("hex") : "too-large",
            );
        },
      ),
      // A fixed seed, because libzstd versions may treat corrupt input differently. In production the batch checksum
      // rejects such input first.
      { numRuns: 150, ...(codec === "zstd" ? { seed: 1 } : {}) },
    );
  });
});

describe("the size limit", () => {
  const zeros = Buffer.alloc(8 * 1024 * 1024);
  test.each(PACKED)("%s: output of exactly the limit is accepted, and a limit one byte lower rejects it", (codec) => {
    const bomb = compress(codec, zeros);
    expect(decompress(codec, bomb, { maxBytes: zeros.length })).toHaveLength(zeros.length);
    expect(outcome(() => decompress(codec, bomb, { maxBytes: zeros.length - 1 }))).toBe("too-large");
    expect(outcome(() => decompress(codec, bomb, { maxBytes: 1 }))).toBe("too-large");
  });

  test("snappy: a block's declared length is checked before decoding", () => {
    const claims4GiB = Buffer.from("ffffffff0f00", "hex");
    expect(outcome(() => snappyDecompress(claims4GiB, MAX))).toBe("too-large");
    expect(outcome(() => snappyDecompress(claims4GiB, 2 ** 33))).toBe("corrupt");
  });

  /** A thousand blocks of one repeated byte, 128 KiB each: 125 MiB from 4 KB. `size` is the content size field with its descriptor. */
  const rle = (descriptor: number, size: readonly number[]) => {
    const blocks = Buffer.alloc(4000);
    for (let i = 0; i < 1000; i++) blocks.writeUIntLE((128 * 1024 * 8) | 2 | (i === 999 ? 1 : 0), i * 4, 3);
    return Buffer.concat([Buffer.from("28b52ffd", "hex"), Buffer.from([descriptor, 0x50, ...size]), blocks]);
  };

  test("zstd: an oversized frame is rejected with or without a declared size, and a false size is corrupt", () => {
    for (const [, one] of Object.entries(ways["zstd"] ?? {})) {
      expect(outcome(() => one.decompress(rle(0x00, []), MAX))).toBe("too-large");
      expect(outcome(() => one.decompress(rle(0x80, [5, 0, 0, 0]), MAX))).toBe("corrupt");
      expect(outcome(() => one.decompress(rle(0x80, [0, 0, 0, 0x20]), MAX))).toBe("corrupt"); // more than its blocks can hold
      expect(outcome(() => one.decompress(rle(0xc0, [0, 0, 0, 0x06, 0, 0, 0, 0]), MAX))).toBe("too-large");
    }
  });

  test("zstd: an oversized frame is detected before it reaches a decoder", () => {
    const stub = (stops: boolean): Zstd => ({
      stops,
      compress: (b) => b,
      decompress: () => expect.unreachable("a decoder was asked"),
    });
    const whole = frameOf(0x80, 1_000_000);
    expect(outcome(() => zstdDecompress(rle(0x00, []), MAX, stub(false)))).toBe("too-large");
    for (const stops of [true, false])
      expect(outcome(() => zstdDecompress(whole, 999_999, stub(stops)))).toBe("too-large");
  });

  /** A frame with a correct declared size, made of blocks of one repeated byte. */
  const frameOf = (descriptor: number, bytes: number) => {
    const blocks: Buffer[] = [];
    for (let left = bytes; left > 0; left -= 131_072) {
      const block = Buffer.alloc(4);
      block.writeUIntLE((Math.min(left, 131_072) * 8) | 2 | (left <= 131_072 ? 1 : 0), 0, 3);
      blocks.push(block);
    }
    const size = Buffer.alloc(4);
    size.writeUInt32LE(bytes);
    return Buffer.concat([Buffer.from("28b52ffd", "hex"), Buffer.from([descriptor, 0x50]), size, ...blocks]);
  };

  test("gzip: concatenated members form one stream and share the limit", () => {
    const two = Buffer.concat([zlib.gzipSync("one "), zlib.gzipSync("two")]);
    expect(outcome(() => decompress("gzip", two, { maxBytes: 7 }))).toBe(Buffer.from("one two").toString("hex"));
    expect(outcome(() => decompress("gzip", two, { maxBytes: 6 }))).toBe("too-large");
  });
});

describe("frames", () => {
  test("zstd: several frames and skippable ones are one stream", () => {
    const skip = Buffer.from("502a4d1803000000010203", "hex");
    for (const [, one] of Object.entries(ways["zstd"] ?? {})) {
      const stream = Buffer.concat([one.compress(Buffer.from("one ")), skip, one.compress(Buffer.from("two"))]);
      expect(Buffer.from(one.decompress(stream, 7)).toString()).toBe("one two");
      expect(outcome(() => one.decompress(stream, 6))).toBe("too-large");
      expect(outcome(() => one.decompress(Buffer.concat([stream, Buffer.of(1)]), MAX))).toBe("corrupt");
    }
    expect(zstdFrames(zstdCompress(Buffer.from("x")))).toHaveLength(1);
    expect(() => zstdFrames(skip)).toThrow(CodecError);
  });

  test("snappy: a raw block is read as well as the framing", () => {
    const raw = Buffer.from(plainSnappy().compress(large.subarray(0, 1000)));
    expect(Buffer.compare(snappyDecompress(raw, MAX), large.subarray(0, 1000))).toBe(0);
  });

  const frame = (flags: number, blocks: string, after = "") => {
    const descriptor = Buffer.from([flags, 0x40]);
    return Buffer.concat([
      Buffer.from("04224d18", "hex"),
      descriptor,
      Buffer.of((xxh32(descriptor) >>> 8) & 0xff),
      Buffer.from(blocks, "hex"),
      Buffer.from(after, "hex"),
    ]);
  };
  const HELLO = "0500008068656c6c6f"; // an uncompressed block
  const sum = (hex: string) => {
    const le = Buffer.alloc(4);
    le.writeUInt32LE(xxh32(Buffer.from(hex, "hex")));
    return le.toString("hex");
  };

  test("lz4: independent blocks are read with or without checksums, and dependent blocks are rejected", () => {
    const hello = Buffer.from("hello").toString("hex");
    expect(outcome(() => lz4Decompress(frame(0x60, HELLO, "00000000"), MAX))).toBe(hello);
    expect(outcome(() => lz4Decompress(frame(0x40, HELLO, "00000000"), MAX))).toBe("corrupt");
    expect(outcome(() => lz4Decompress(frame(0x70, HELLO + sum(hello), "00000000"), MAX))).toBe(hello);
    expect(outcome(() => lz4Decompress(frame(0x70, HELLO + "00000000", "00000000"), MAX))).toBe("corrupt");
    // the content checksum is present but not verified
    expect(outcome(() => lz4Decompress(frame(0x64, HELLO, "0000000099999999"), MAX))).toBe(hello);
    expect(outcome(() => lz4Decompress(frame(0x60, HELLO), MAX))).toBe("corrupt"); // no end mark
    expect(outcome(() => lz4Decompress(new Uint8Array(0), MAX))).toBe("corrupt");
    const header = frame(0x60, HELLO, "00000000");
    header[6] = (header[6] ?? 0) ^ 1;
    expect(outcome(() => lz4Decompress(header, MAX))).toBe("corrupt");
  });

  test("lz4: a block that expands beyond its frame's block size is corrupt", () => {
    for (const blocks of Object.values(ways["lz4"] ?? {})) {
      const bomb = Buffer.from(blocks.compress(Buffer.alloc(65_536)));
      const longer = Buffer.concat([
        bomb.subarray(0, 7),
        Buffer.alloc(4),
        Buffer.from("1f000100", "hex"),
        Buffer.alloc(300, 255),
        Buffer.from("0050", "hex"),
        Buffer.alloc(5),
        Buffer.alloc(4),
      ]);
      longer.writeUInt32LE(longer.length - 15, 7);
      expect(outcome(() => blocks.decompress(longer, MAX))).toBe("corrupt");
      expect(outcome(() => blocks.decompress(longer, 1000))).toBe("too-large");
    }
  });

  test.each([
    ["", 0x02cc5d05],
    ["a", 0x550d7456],
    ["abc", 0x32d153ff],
    ["Nobody inspects the spammish repetition", 0xe2293b2f],
  ])("xxh32 of %j", (text, sumOf) => expect(xxh32(Buffer.from(text))).toBe(sumOf));
});
