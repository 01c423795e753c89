/** No option is silently ignored when it is combined with another. */
import { Command } from "../../src/cli/command.js";
import { afterEach, expect, test, vi } from "vitest";
import * as process from "../../src/platform/host/process/args-env-stdio.js";
import { quotasCommands } from "../../src/cli/commands/quotas.js";
import { scaleCommand } from "../../src/cli/commands/scale.js";
import { stopCommand } from "../../src/cli/commands/stop.js";

vi.mock("../../src/platform/host/process/args-env-stdio.js", async (original) => ({
  ...(await original<typeof process>()),
  printError: vi.fn(),
}));
afterEach(() => void vi.clearAllMocks());

const run = async (...given: readonly string[]) => {
  const command = new Command("move").option("--cancel").option("--throttle <size>").option("--no-wait");
  command.overrides("--cancel", "--throttle", "--no-wait").action(() => undefined);
  await command.parseAsync(given, { from: "user" });
  return vi.mocked(process.printError).mock.calls.map(([text]) => text.trim());
};

test("an option that has no effect in combination with another is reported", async () => {
  expect(await run("--cancel")).toEqual([]);
  expect(await run("--throttle", "1", "--no-wait")).toEqual([]);
  expect(await run("--cancel", "--throttle", "1", "--no-wait")).toEqual([
    "note: --throttle has no effect with --cancel",
    "note: --no-wait has no effect with --cancel",
  ]);
});

test.each([
  ["stop", ["--at", "127.0.0.1:1", "--config", "node.properties"], "--config has no effect with --at"],
  ["scale", ["--after", "--voters", "0", "--brokers", "0", "--force"], "--force has no effect with --after"],
])("kontiki %s %j reports the unused option", async (name, given, says) => {
  const program = new Command();
  stopCommand(program);
  scaleCommand(program);
  program.commands.find((one) => one.name() === name)?.action(() => undefined);
  await program.parseAsync([name, ...given], { from: "user" });
  expect(vi.mocked(process.printError).mock.calls).toEqual([[`note: ${says}\n`]]);
});

test("a quota command rejects --user together with --user-defaults", async () => {
  const program = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  quotasCommands(program);
  const given = ["quotas", "delete", "--user", "alice", "--user-defaults"];
  await expect(program.parseAsync(given, { from: "user" })).rejects.toThrow(
    "cannot be used with option '--user <name>'",
  );
});
