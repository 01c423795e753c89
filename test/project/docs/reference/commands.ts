/** Writes docs/reference/commands.md from the definitions that `kontiki --help` shows. */
import { Command, Option } from "../../../../src/cli/command.js";
import { makeProgram } from "../../../../src/cli/program.js";
import { code, fenced, linkTo, page, plain, table } from "./markdown.js";

const INTRODUCTION = `This page gives the purpose and syntax of every command. A command's \`--help\` adds the meaning
and default of each option, and examples.

Options that select data are repeatable: every \`--where\` must match, and other values add to the selection. If a command
takes only one value, a note names those that it ignores. For all other options, the last value applies.`;

const EXIT_CODES = `A command exits with 0 on success, 1 if the cluster rejects the request or does not respond, and 2 if the command line
is invalid. \`status\`, \`check\` and other commands that check health exit with 2 if something is unhealthy: see their descriptions.`;

/** Options that many commands have. They are described once. */
const SHARED = /^--(bootstrap|command-config|profile|json|s3-.*)$/;
const SHARED_HEADING = "Shared options";
const SYNOPSIS_WIDTH = 80;
const OPTION_COLUMNS = ["Option", "Meaning", "Default"];

export function commandsPage(): string {
  const program = makeProgram();
  const help = program.createHelp();
  const groups = [...help.groupItems([], [...subcommandsOf(program)], () => "Commands:")].map(
    ([heading, commands]) => ({ title: heading.replace(/:$/, ""), commands }),
  );
  const shared = sharedRows(everyCommand(program));
  return page("Commands", "the definitions in src/cli", [
    INTRODUCTION,
    table(
      ["For", "Commands"],
      groups.map(({ title, commands }) => [
        linkTo(title, title),
        commands.map((command) => linkTo(pathOf(command), code(command.name()))).join(", "),
      ]),
    ),
    EXIT_CODES,
    `## ${SHARED_HEADING}`,
    "The syntax below omits these options. A command's `--help` shows which of them it accepts.",
    table(OPTION_COLUMNS, [...shared.values()]),
    ...groups.flatMap(({ title, commands }) => [
      `## ${title}`,
      ...commands.flatMap((command) => commandBlocks(command, 3, shared)),
    ]),
  ]);
}

/** Returns every command that the help lists, including nested subcommands. */
export function everyCommand(parent: Command): readonly Command[] {
  return subcommandsOf(parent).flatMap((command) => [command, ...everyCommand(command)]);
}

export const optionsOf = (command: Command): readonly Option[] => command.options.filter((option) => !option.hidden);

function subcommandsOf(parent: Command): readonly Command[] {
  const visible = parent.createHelp().visibleCommands(parent);
  return parent.subcommands().filter((command) => visible.includes(command));
}

export function pathOf(command: Command): string {
  return command.parent instanceof Command ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

type Row = readonly string[];

/**
 * Returns the option rows that at least three commands share, keyed by their text. A command that describes an option
 * differently keeps its own row.
 */
function sharedRows(commands: readonly Command[]): ReadonlyMap<string, Row> {
  const rows = commands.flatMap((command) =>
    optionsOf(command)
      .filter((option) => SHARED.test(option.long ?? ""))
      .map((option) => optionRow(command, option)),
  );
  const common = rows.filter((row) => rows.filter((other) => other.join() === row.join()).length >= 3);
  return new Map(common.toSorted((a, b) => (String(a) < String(b) ? -1 : 1)).map((row) => [row.join(), row]));
}

function commandBlocks(command: Command, depth: number, shared: ReadonlyMap<string, Row>): readonly string[] {
  const opening = [`${"#".repeat(depth)} ${pathOf(command)}`, ...paragraphs(command.description())];
  const subcommands = subcommandsOf(command);
  if (subcommands.length > 0)
    return [
      ...opening,
      defaultSubcommand(command),
      ...subcommands.flatMap((subcommand) => commandBlocks(subcommand, depth + 1, shared)),
    ];
  const isShared = (option: Option) => shared.has(optionRow(command, option).join());
  const own = optionsOf(command).filter((option) => !isShared(option));
  const refersToExamples = command.description().includes("the example");
  const usage = [pathOf(command), command.usage().replace("[options]", "").trim(), ...own.map(syntaxOf)];
  return [
    ...opening,
    ...paragraphs(textAfterHelp(command)),
    fenced("text", synopsis(usage)),
    refersToExamples ? fenced("sh", command.shownExamples().join("\n")) : "",
  ];
}

function syntaxOf(option: Option): string {
  const flags = option.flags.replace(", -", "|-");
  return option.mandatory ? flags : `[${flags}]`;
}

/** Breaks lines only between options. */
function synopsis([command = "", ...parts]: readonly string[]): string {
  let text = command;
  for (const part of parts.filter((one) => one !== "")) {
    const column = text.length - text.lastIndexOf("\n");
    text += column + part.length > SYNOPSIS_WIDTH ? `\n    ${part}` : ` ${part}`;
  }
  return text;
}

function defaultSubcommand(command: Command): string {
  const name: unknown = Reflect.get(command, "_defaultCommandName"); // commander has no getter for it
  return typeof name === "string" ? `The default subcommand is ${code(name)}.` : "";
}

/** The help text that follows a command's options, without the examples. */
function textAfterHelp(command: Command): string {
  let printed = "";
  command.configureOutput({ writeOut: (text) => (printed += text) }).outputHelp();
  return printed.slice(command.helpInformation().length).replace(/^Examples:\n( .*\n)*/m, "");
}

/** Indented lines of a description are laid out by hand, and stay as they are. */
function paragraphs(text: string): readonly string[] {
  return text
    .split(/\n{2,}|(?<=^\S.*)\n(?= )/m)
    .map((paragraph) => (paragraph.startsWith(" ") ? fenced("text", paragraph) : plain(paragraph.trim())));
}

function optionRow(command: Command, option: Option): Row {
  const withoutVariable = Object.assign(new Option(option.flags), option, { envVar: undefined });
  const [meaning, usual] = meaningAndDefault(command.createHelp().optionDescription(withoutVariable));
  const variable = option.envVar === undefined ? "" : code(option.envVar);
  const fallback = option.mandatory ? "required" : usual;
  const names = option.flags
    .split(/, (?=-)/)
    .map(code)
    .join(", ");
  return [names, meaning, [variable, fallback].filter((part) => part !== "").join(", else ")];
}

function meaningAndDefault(description: string): readonly [meaning: string, usual: string] {
  const [found = "", afterChoices, usual = ""] = /(?: \(|(, ))default: ([^()]*)\)/.exec(description) ?? [];
  const meaning = description.replace(found, afterChoices === undefined ? "" : ")");
  return [plain(meaning), plain(usual.replace(/^"(.*)"$/, "$1"))];
}
