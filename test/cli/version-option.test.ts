/** `-V` prints the version and exits with code 0, so a value that resembles it must never be parsed as that option. */
import { expect, test } from "vitest";
import type { Command } from "../../src/cli/command.js";
import { inOurWords } from "../../src/cli/kafka-tool-compat/translate.js";
import { makeProgram } from "../../src/cli/program.js";

const descendants = (command: Command): readonly Command[] => [command, ...command.subcommands().flatMap(descendants)];

/** Parses a command line without running it. @returns the command's options, or the code of Commander's exit */
function parse(line: string): unknown {
  const program = makeProgram();
  let result: unknown = null;
  for (const command of descendants(program)) {
    command.configureOutput({ writeOut: () => undefined, writeErr: () => undefined }).exitOverride(({ code }) => {
      throw new Error(code);
    });
  }
  program.hook("preAction", (_, command) => {
    result = command.opts();
    throw new Error("parsed");
  });
  try {
    program.parse(inOurWords(program, line.split(" ")), { from: "user" });
  } catch (error) {
    return result ?? (error as Error).message;
  }
  return result;
}

test.each(["-V", "--version", "-Vbx23-RrqUEGZj5Yr-USQ"])("%s is a valid value of an option", (value) => {
  expect(parse(`restore --from backups --cluster ${value}`)).toMatchObject({ cluster: value });
  expect(parse(`produce orders --key ${value}`)).toMatchObject({ key: value });
});

test("a name that begins with -V is an unknown option", () => {
  expect(parse("topics delete -Vorders")).toBe("commander.unknownOption");
});

const everyCommand = descendants(makeProgram()).map((command) => command.path().replace(/^kontiki ?/, ""));

test.each(["-V", "--version"])("%s prints the version after any command", (flag) => {
  const lines = [...everyCommand, "topics list --json", "help"].map((words) => `${words} ${flag}`.trim());
  expect(lines.filter((line) => parse(line) !== "commander.version")).toEqual([]);
});
