/** Yarn's Plug'n'Play has its own file handles. Only the full run of test/harness/runners installs the real Yarn. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { PrivateDirectory } from "../../../src/platform/host/disk/private-directory.js";
import { hostWorldFactory } from "./world-factory.js";

test("directories and backup files are synced even if file handles lack sync()", async () => {
  const handle = await fs.promises.open(__filename);
  await handle.close();
  const methods = Object.getPrototypeOf(handle) as typeof handle;
  vi.spyOn(methods, "sync").mockRejectedValue(new Error("Method not implemented."));

  const worlds = await hostWorldFactory();
  onTestFinished(() => worlds.end());
  await expect((await worlds.world()).disk.syncDirectory(".")).resolves.toBeUndefined();

  const root = fs.mkdtempSync(join(tmpdir(), "kontiki-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const file = await new PrivateDirectory(root).create("backup/manifest");
  await file.append(Buffer.from("complete"));
  await file.commit();
  expect(fs.readFileSync(join(root, "backup/manifest"), "utf8")).toBe("complete");
});
