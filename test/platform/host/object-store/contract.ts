/** The ObjectStore contract. test/harness/foreign/tiered also runs it against real servers. */
import { expect, test } from "vitest";
import type { ObjectStore } from "../../../../src/platform/world/object-store.js";
import { bytesOf, digest, MIB } from "../../../tools/backup/store/contract.js";

export async function allKeys(store: ObjectStore, prefix = "", after?: string): Promise<string[]> {
  const { objects, isTruncated } = await store.list(prefix, after);
  const keys = objects.map(({ key }) => key);
  return isTruncated ? [...keys, ...(await allKeys(store, prefix, keys.at(-1)))] : keys;
}

/** @param open returns an empty store */
export function objectStoreContract(open: () => ObjectStore): void {
  test("an object is read whole or in ranges, until it is removed", async () => {
    const store = open();
    const bytes = bytesOf(4 * MIB);
    await store.put("a/b", new Uint8Array(bytes));
    await store.put("a/empty", new Uint8Array(0));
    expect(digest(await store.get("a/b"))).toBe(digest(bytes));
    expect(await store.get("a/empty")).toHaveLength(0);
    for (const [start, end] of [
      [7, 7],
      [1, MIB],
      [3 * MIB + 1, 5 * MIB],
      [4 * MIB, 5 * MIB],
    ] as const) {
      const found = await store.get("a/b", { start, end });
      expect(digest(found)).toBe(digest(bytes.subarray(start, end)));
      expect(found.buffer.byteLength).toBe(found.length);
    }
    expect(await store.list("a/b")).toEqual({ objects: [{ key: "a/b", bytes: 4 * MIB }], isTruncated: false });
    for (const key of ["a/b", "a/b", "a/empty"]) await store.remove(key);
    await expect(store.get("a/b")).rejects.toMatchObject({ name: "ObjectStoreError", code: "missing" });
    expect(await allKeys(store)).toEqual([]);
  });

  test("a listing is sorted, and starts after any key", async () => {
    const store = open();
    const keys = [
      "c/claims/x",
      "c/t-x/1/1-a.0.log",
      "c/t-x/1/1-a.index",
      "c/t-x/1/10-b",
      "c/t-x/10/1",
      "c/t-x/2/1",
      "d",
    ];
    for (const key of keys.toReversed()) await store.put(key, Buffer.from(key));
    for (const prefix of ["", "c/", "c/t", "c/t-x/", "c/t-x/1/", "c/t-x/1/1-a", "none/"])
      for (const after of [undefined, "c/t-x/1/1-a.gone", ...keys].filter((key) => key?.startsWith(prefix) ?? true))
        expect(await allKeys(store, prefix, after), `${prefix} after ${after}`).toEqual(
          keys.filter((key) => key.startsWith(prefix) && key > (after ?? "")),
        );
  });

  test("a key cannot escape the store's location", async () => {
    const store = open();
    for (const call of [() => store.get("../a"), () => store.list("../"), () => store.remove("a/../../b")])
      await expect(call()).rejects.toMatchObject({ code: "corrupt" });
  });

  test("closing fails pending and later calls", async () => {
    const store = open();
    await store.list("");
    const pending = store.list("");
    store.close();
    await expect(pending).rejects.toMatchObject({ code: "unavailable" });
    await expect(store.list("")).rejects.toMatchObject({ code: "unavailable" });
  });
}
