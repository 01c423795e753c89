/** `-V` and `-h` print a text and exit with code 0, so a similar value must never be parsed as one of them. */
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
    command
      .configureOutput({ writeOut: () => undefined, writeErr: () => undefined })
      .exitOverride(({ code, exitCode }) => {
        throw new Error(exitCode === 0 ? code : `error: ${code}`);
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

test.each(["-V", "--version", "-Vbx23-RrqUEGZj5Yr-USQ", "-h", "--help"])(
  "%s is a valid value of an option",
  (value) => {
    expect(parse(`restore --from backups --cluster ${value}`)).toMatchObject({ cluster: value });
    expect(parse(`produce orders --key ${value}`)).toMatchObject({ key: value });
    expect(parse(`produce orders -Zk ${value}`)).toMatchObject({ key: value });
    expect(parse(`-P -t orders -k ${value}`)).toMatchObject({ key: value });
    expect(parse(`--profile ${value} topics list`)).toMatchObject({ profile: value });
    expect(parse(`backup --to ${value}`)).toMatchObject({ to: value });
  },
);

test.each(["topics delete -Vorders", "--cluster -Vbx23 restore --from backups"])("%s has an unknown option", (line) => {
  expect(parse(line)).toBe("error: commander.unknownOption");
});

test.each(["help --help", "help -h topics", "help -- topics", "help --bootstrap kafka:9092"])(
  "%s prints help",
  (line) => {
    expect(parse(line)).toBe("commander.help");
  },
);

test("a name that begins with -V is an argument after --", () => {
  expect(parse("topics delete --yes -- -Vorders")).toMatchObject({ yes: true });
});

const everyCommand = descendants(makeProgram()).map((command) => command.path().replace(/^kontiki ?/, ""));

test.each(["-V", "--version"])("%s prints the version after any command", (flag) => {
  const others = [
    "topics list --json",
    "topics --bootstrap-server kafka:9092",
    "produce orders -Zkx",
    "help",
    "help topics",
  ];
  const lines = [...everyCommand, ...others].map((words) => `${words} ${flag}`.trim());
  expect(lines.filter((line) => parse(line) !== "commander.version")).toEqual([]);
});
