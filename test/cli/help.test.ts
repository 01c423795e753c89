/** The help lists every command in a group, and every command has examples that parse. */
import { Command as Commander } from "commander";
import { expect, test } from "vitest";
import type { Command } from "../../src/cli/command.js";
import { splitWords } from "../../src/cli/completion/split-words.js";
import { headingOf } from "../../src/cli/help-groups.js";
import { makeProgram } from "../../src/cli/program.js";

const visible = (command: Command) => command.subcommands().filter((one) => !one.name().startsWith("__"));
const below = (command: Command): readonly Command[] => [command, ...visible(command).flatMap(below)];
const pathOf = (command: Commander): string => `${command.parent ? `${pathOf(command.parent)} ` : ""}${command.name()}`;

function helpOf(command: Command): string {
  let text = "";
  command.configureOutput({ writeOut: (more) => void (text += more), getOutHelpWidth: () => 80 }).outputHelp();
  return text;
}

/** Parses the line with no-op actions. @returns the command that it selects */
async function reached(example: string): Promise<string> {
  const line = /\bkontiki [^]*?(?=\s[|<>#]|\)"$|$)/.exec(example)?.[0] ?? expect.fail("it does not run kontiki");
  const program = makeProgram();
  let path = "";
  for (const command of below(program)) {
    command.exitOverride().configureOutput({ writeOut: () => undefined, writeErr: () => undefined });
    if (command.commands.length === 0) Commander.prototype.action.call(command, () => void (path = pathOf(command)));
  }
  await program.parseAsync(splitWords(line).words.slice(1), { from: "user" }).catch((error: { exitCode?: number }) => {
    if (error.exitCode !== 0) throw error as Error;
    path = "kontiki help";
  });
  return path;
}

test("every command has a group in src/cli/help-groups.ts", () => {
  const names = visible(makeProgram()).map((one) => one.name());
  expect(names.filter((name) => headingOf(name) === null)).toEqual([]);
});

test("the help begins with what a newcomer needs, hides nothing, and fits 80 columns", () => {
  const program = makeProgram();
  const help = helpOf(program);
  expect(help).toMatch(/\nRun nodes:\n {2}dev /);
  for (const one of visible(program)) expect(help).toContain(`\n  ${one.name()} `);
  expect(help).not.toMatch(/Commands:|__complete/);
  expect(help.split("\n").filter((line) => line.length > 80)).toEqual([]);
});

test("a command without a group is listed last", () => {
  const program = makeProgram();
  program.command("novel").summary("New");
  expect(helpOf(program)).toMatch(/\nCommands:\n {2}novel +New\n\nExamples:/);
});

test.each(below(makeProgram()).map((one) => [pathOf(one), one] as const))(
  "%s has examples, and they parse",
  async (path, command) => {
    const examples = command.shownExamples();
    expect(helpOf(command)).toContain(`\nExamples:\n  $ ${examples[0]}`);
    const paths = await Promise.all(examples.map(reached));
    expect(paths.some((one) => `${one} `.startsWith(`${path} `))).toBe(true);
  },
);

test.each(["kontiki topics crate a", "kontiki consume a --max x", "kontiki produce", "kontiki dev --fast"])(
  "a wrong example is noticed: %s",
  (example) => expect(reached(example)).rejects.toThrow(),
);

test("the help of kontiki brokers drain --dry-run mentions both the moves and the usage that it shows", () => {
  const drain = below(makeProgram()).find((one) => pathOf(one) === "kontiki brokers drain");
  expect(drain?.options.find(({ long }) => long === "--dry-run")?.description).toMatch(/moves.*usage/);
});
