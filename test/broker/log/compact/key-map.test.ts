import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { KeyHash, MD5_START } from "../../../../src/broker/log/compact/key-hash.js";
import { KeyMap } from "../../../../src/broker/log/compact/key-map.js";
import { drawsFrom } from "../world.js";

const hexOf = ({ a, b, c, d }: KeyHash): string => {
  const bytes = Buffer.alloc(16);
  [a, b, c, d].forEach((word, i) => bytes.writeInt32LE(word, i * 4));
  return bytes.toString("hex");
};

test("a key's hash equals MD5 with the standard initial state, and differs with any other", () => {
  const known = new KeyHash(MD5_START);
  const other = new KeyHash([1, 2, 3, 4]);
  const draw = drawsFrom(1);
  for (let length = 0; length < 200; length++) {
    const bytes = Buffer.from(Array.from({ length: length + 7 }, () => draw(256)));
    known.of(bytes, 3, length);
    expect(hexOf(known)).toBe(
      createHash("md5")
        .update(bytes.subarray(3, 3 + length))
        .digest("hex"),
    );
    other.of(bytes, 3, length);
    expect(hexOf(other)).not.toBe(hexOf(known));
  }
});

describe("the map of keys", () => {
  const hash = new KeyHash(MD5_START);
  const key = (n: number): KeyHash => {
    const bytes = Buffer.from(`key-${n}`);
    hash.of(bytes, 0, bytes.length);
    return hash;
  };

  test("knows the last offset of each key, beyond 32 bits too", () => {
    const map = new KeyMap(2 ** 24);
    const model = new Map<number, number>();
    const draw = drawsFrom(2);
    for (let i = 0; i < 60_000; i++) {
      const n = draw(20_000);
      const offset = i * 2 ** 18 + draw(2 ** 18);
      expect(map.put(key(n), offset)).toBe(true);
      model.set(n, offset);
    }
    expect(map.count).toBe(model.size);
    for (let n = 0; n < 21_000; n++) if (map.get(key(n)) !== (model.get(n) ?? -1)) expect.fail(`key ${n}`);
  });

  test("stays within its size, and accepts only known keys once it is full", () => {
    const maxBytes = 1 << 20;
    const map = new KeyMap(maxBytes);
    let n = 0;
    while (map.put(key(n), n)) n++;
    expect(map.bytes).toBeLessThanOrEqual(maxBytes);
    expect(n * 24).toBeGreaterThan(maxBytes * 0.4);
    expect(map.put(key(5), 1_000_000)).toBe(true);
    expect(map.get(key(5))).toBe(1_000_000);
    expect(map.get(key(n))).toBe(-1);
  });
});
