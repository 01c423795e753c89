/** npm consumes options that come before `--`. `npm start` prints a note if they were meant for the cluster. */
import { Command } from "../../src/cli/command.js";
import { expect, test } from "vitest";
import { devCommand } from "../../src/cli/commands/dev.js";
import { intendedCommand } from "../../src/cli/dev/npm-swallowed-options.js";

const program = new Command();
devCommand(program);
const { options } = program.commands[0]!;
const npm = { npm_lifecycle_event: "start" };

test.each([
  ["--port 28010", ["28010"], { npm_config_port: "true" }, "--port 28010"],
  [
    "--port=28010 --ephemeral",
    [],
    { npm_config_port: "28010", npm_config_ephemeral: "true" },
    "--port 28010 --ephemeral",
  ],
  [
    "--nodes 1 --port 28010",
    ["1", "28010"],
    { npm_config_port: "true", npm_config_nodes: "true" },
    "--nodes ... --port ...",
  ],
])("npm start %s", (_, words, kept, meant) => {
  expect(intendedCommand(options, words, { ...npm, ...kept })).toBe(`npm start -- ${meant}`);
});

test("there is no note if npm consumed no option or runs another script", () => {
  expect(intendedCommand(options, ["28010"], npm)).toBeNull();
  expect(intendedCommand(options, [], { npm_lifecycle_event: "test", npm_config_port: "28010" })).toBeNull();
});

test("if npm consumed an option, the usage error shows the corrected npm start command", async () => {
  const said: string[] = [];
  const one = new Command().exitOverride().configureOutput({ writeErr: (text) => void said.push(text) });
  devCommand(one);
  const kept = { ...npm, npm_config_port: "true" };
  const before = { ...process.env };
  Object.assign(process.env, kept);
  try {
    await expect(one.parseAsync(["dev", "28010"], { from: "user" })).rejects.toThrow("too many arguments for 'dev'");
  } finally {
    process.env = before;
  }
  expect(said.join("")).toContain('after "--": npm start -- --port 28010\n');
});
