/**
 * An operation that waits for a file descriptor must not block other operations: syncs need no descriptor, and
 * acknowledgements depend on syncs.
 */
import * as fs from "node:fs";
import { expect, test, vi } from "vitest";
import { hostWorldFactory } from "./world-factory.js";

test("files are synced while directories cannot be opened", async () => {
  const worlds = await hostWorldFactory();
  const refusal = vi
    .spyOn(fs.promises, "readdir")
    .mockRejectedValue(Object.assign(new Error("EMFILE"), { code: "EMFILE" }));
  try {
    const { disk } = await worlds.world();
    let listed = 0;
    const lists = Array.from({ length: 32 }, () => disk.list(".").then(() => listed++));
    await vi.waitFor(() => expect(refusal.mock.calls.length).toBeGreaterThanOrEqual(32));
    const file = disk.open("one", { create: true });
    file.writeAt(0, [Uint8Array.of(1)]);
    await file.sync();
    expect(listed).toBe(0);
    refusal.mockRestore();
    await Promise.all(lists);
  } finally {
    refusal.mockRestore();
    await worlds.end();
  }
});
