/** The contract of every Store. directory-store.e2e.test.ts and test/harness/foreign/s3 run it. */
import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import type { Store } from "../../../../src/tools/backup/store/store.js";
import { drawsFrom } from "../../../draws.js";

export const MIB = 1024 * 1024;
/** The smallest part size that S3 allows. */
export const PART_BYTES = 5 * MIB;

/** Deterministic pseudo-random bytes without a repeating pattern. */
export const bytesOf = (length: number, seed = 0): Buffer =>
  createHash("shake128", { outputLength: length }).update(String(seed)).digest();

/** Compares large contents quickly. */
export const digest = (bytes: Uint8Array | null): string | null =>
  bytes && `${bytes.length} bytes, ${createHash("sha1").update(bytes).digest("hex")}`;

/** Yields the bytes in chunks that all reuse one buffer. */
export async function* inChunks(bytes: Buffer, chunkBytes = 700_001): AsyncIterable<Uint8Array> {
  const buffer = Buffer.alloc(chunkBytes);
  for (let position = 0; position < bytes.length; position += chunkBytes)
    yield buffer.subarray(0, bytes.copy(buffer, 0, position));
}

export const keysOf = async (store: Store, prefix = "") => (await store.list(prefix)).map(({ key }) => key);

const ODD_KEYS = [
  "with space/and+plus",
  "per%20cent%/%2F",
  "a&b=c;d?e#f",
  "<Key>&amp;'\"",
  "(round)*!~$@,:[]{}^`|",
  "grüße/日本語/🙂",
  ".hidden/...",
  " edges ",
  `long/${"n".repeat(255)}`,
];

/** @param open a store that is empty */
export function storeContract(open: () => Store): void {
  test("a new store is empty, and removing from it is not an error", async () => {
    const store = open();
    expect(await store.list("")).toEqual([]);
    expect(await store.list("a/b")).toEqual([]);
    expect(await store.get("a/b")).toBeNull();
    expect(await store.get("a/b", { start: 0, end: 0 })).toBeNull();
    await expect(store.stream("a/b")[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: "missing" });
    await store.remove("a/b");
    expect(await store.removeUnfinished(Infinity, () => true)).toBe(0);
  });

  test("objects are read back unchanged, as bytes and as streams, at sizes around the part size", async () => {
    const store = open();
    for (const size of [0, 1, 300_000, PART_BYTES, PART_BYTES + 1, 2 * PART_BYTES, 2 * PART_BYTES + 1]) {
      const bytes = bytesOf(size, size);
      await Promise.all([store.put("bytes", bytes), store.put("stream", inChunks(bytes))]);
      expect(digest(await store.get("bytes"))).toBe(digest(bytes));
      expect(digest(await store.get("stream"))).toBe(digest(bytes));
      expect((await store.list("")).map((one) => one.bytes)).toEqual([size, size]);
    }
  });

  test("a range read returns the bytes in the range, and nothing beyond the end", async () => {
    const store = open();
    const draw = drawsFrom(1);
    for (const bytes of [bytesOf(0), bytesOf(1), bytesOf(2 * MIB)]) {
      await store.put("a", bytes);
      const size = bytes.length;
      const drawn = Array.from({ length: 5 }, () => [draw(size + 9), draw(size + 9)].sort((a, b) => a - b));
      for (const [start = 0, end = 0] of [[0, 0], [0, 1], [1, 1], [0, size], [size, size + 1], [1, Infinity], ...drawn])
        expect(digest(await store.get("a", { start, end })), `${start} to ${end}`).toBe(
          digest(bytes.subarray(start, end)),
        );
    }
  });

  test("a failing stream leaves only the old object, and its error is propagated", async () => {
    const store = open();
    await store.put("a", bytesOf(10));
    const error = new Error("the source has failed");
    for (const size of [0, 1, 2 * PART_BYTES + 1]) {
      const failing = async function* () {
        yield* inChunks(bytesOf(size));
        throw error;
      };
      await expect(store.put("a", failing())).rejects.toBe(error);
    }
    expect(digest(await store.get("a"))).toBe(digest(bytesOf(10)));
    expect(await keysOf(store)).toEqual(["a"]);
    expect(await store.removeUnfinished(Infinity, () => true)).toBe(0);
  });

  test("a put in progress is invisible", async () => {
    const store = open();
    const seen: unknown[] = [];
    const watching = async function* () {
      yield* inChunks(bytesOf(2 * PART_BYTES + 1));
      seen.push(
        await store.get("d/a"),
        await store.list(""),
        await store.removeUnfinished(Date.now() - 3_600_000, () => true),
      );
    };
    await store.put("d/a", watching());
    expect(seen).toEqual([null, [], 0]);
    expect(await keysOf(store)).toEqual(["d/a"]);
  });

  test("a list has the keys with its prefix, at any depth, sorted, with sizes and times", async () => {
    const store = open();
    const keys = ["a-b", "a/b/c", "a/bc", "a/c", "ab/c", "b"];
    await Promise.all(keys.toReversed().map((key) => store.put(key, Buffer.from(key))));
    for (const prefix of ["", "a", "a/", "a/b", "a/b/", "a/b/c", "a/b/cd", "c", "c/"])
      expect(await keysOf(store, prefix), prefix).toEqual(keys.filter((key) => key.startsWith(prefix)));
    for (const { key, bytes, modifiedMs } of await store.list("")) {
      expect(bytes).toBe(key.length);
      expect(Math.abs(Date.now() - modifiedMs)).toBeLessThan(120_000);
    }
  });

  test("unusual keys can be written, listed, read and removed", async () => {
    const store = open();
    for (const key of ODD_KEYS) await store.put(key, Buffer.from(key));
    expect(await keysOf(store)).toEqual(ODD_KEYS.toSorted());
    for (const key of ODD_KEYS) {
      expect(await keysOf(store, key)).toEqual([key]);
      expect(await store.get(key)).toEqual(Buffer.from(key));
      await store.remove(key);
    }
    expect(await keysOf(store)).toEqual([]);
  });

  test("keys that could escape the store, or that no store can hold, are rejected", async () => {
    const store = open();
    const tooLong = ["n".repeat(256), "n/".repeat(512) + "n"];
    for (const key of ["", "/a", "a/", "a//b", ".", "../a", "a/../b", "a\\b", "a\nb", "a\0", "\ud800", ...tooLong])
      for (const call of [() => store.put(key, bytesOf(1)), () => store.get(key), () => store.remove(key)])
        await expect(call(), JSON.stringify(key)).rejects.toMatchObject({ code: "bad-key" });
    await expect(store.list("../")).rejects.toMatchObject({ code: "bad-key" });
  });

  test("among concurrent puts to one key, exactly one wins completely", async () => {
    const store = open();
    const contents = [1, 2, 3, 4].map((seed) => bytesOf(MIB, seed));
    await Promise.all(contents.map((bytes) => store.put("a", inChunks(bytes, 50_000))));
    expect(contents.map(digest)).toContain(digest(await store.get("a")));
  });

  test("a reader may stop early", async () => {
    const store = open();
    await store.put("a", bytesOf(3 * MIB));
    for await (const chunk of store.stream("a")) {
      expect(chunk.length).toBeLessThan(3 * MIB);
      break;
    }
    expect(digest(await store.get("a"))).toBe(digest(bytesOf(3 * MIB)));
  });
}
