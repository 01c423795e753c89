/**
 * Scripts can distinguish a usage error from a rejection by the cluster. For checks, exit code 2 means only "not
 * healthy".
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import type * as process from "../../src/platform/host/process/args-env-stdio.js";
import { checkCommand } from "../../src/cli/commands/check.js";
import { statusCommand } from "../../src/cli/commands/status.js";
import { topicsCommands } from "../../src/cli/commands/topics.js";
import { Command, USAGE } from "../../src/cli/command.js";

vi.mock("../../src/platform/host/process/args-env-stdio.js", async (original) => ({
  ...(await original<typeof process>()),
  printError: vi.fn(),
  exit: (code: number) => {
    throw new Error(`exit code ${code}`);
  },
}));

const folder = mkdtempSync(join(tmpdir(), "kontiki-exit-codes-"));
afterAll(() => rmSync(folder, { recursive: true }));
const config = join(folder, "client.properties");
writeFileSync(config, "security.protocol=NONE\n");

test.each([
  ["status", 1],
  ["check", 1],
  ["topics list", USAGE],
])("kontiki %s exits with %i on a usage error", async (name, code) => {
  for (const wrong of [["--bogus"], ["--bootstrap", "a:b"], ["--command-config", config]]) {
    const program = new Command().configureOutput({ writeErr: () => undefined }).exitOverride(({ exitCode }) => {
      throw new Error(`exit code ${exitCode === 0 ? 0 : USAGE}`);
    });
    for (const add of [statusCommand, checkCommand, topicsCommands]) add(program);
    await expect(program.parseAsync([...name.split(" "), ...wrong], { from: "user" }), wrong[0]).rejects.toThrow(
      `exit code ${code}`,
    );
  }
});
