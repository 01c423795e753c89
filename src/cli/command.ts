/** Infrastructure shared by all commands: common options, help layout and exit codes. */
import { Command as CommanderCommand, type ErrorOptions, Help, InvalidArgumentError, Option } from "commander";
import { assert } from "../platform/base/assert.js";
import { isError } from "../platform/base/cross-realm-type-checks.js";
import { environment, exit, printError } from "../platform/host/process/args-env-stdio.js";
import type { KafkaClient } from "../client/cluster/kafka-client.js";
import { isDenied, rejectionIn, traceOf, UsageError } from "../client/cluster/errors.js";
import { containerBroker } from "./connect/container-default-broker.js";
import { applyProfile } from "./connect/select-profile.js";
import { duration } from "./option-value-parsers.js";
import {
  addresses,
  byteCount,
  INT16_MAX,
  INT32_MAX,
  type Reader,
  wholeNumber,
} from "../tools/common/parse-option-values.js";
import { note, takesOneValue } from "./output/stderr-messages.js";
import { aimSuggestions } from "./output/suggested-command-bootstrap-flag.js";
import { filterMessage, setMessageFilter } from "../platform/host/process/output-text-filter.js";
import type { CommandResult } from "../tools/common/command-result.js";
import type { ClusterOptions, QuorumNeed } from "./run-cluster-command.js";

export { Option };
export type { Argument } from "commander";

/** The exit code for a usage error, so that scripts can distinguish it from a cluster error. */
export const USAGE = 2;
/** The exit code for a usage error in commands where 2 means that the cluster is unhealthy. */
const USAGE_OF_CHECKS = 1;

/** Wraps a value parser for Commander, so that its error messages begin with the option's name. */
export function parsed<T>(read: Reader<T>): Reader<T> {
  const parse = (text: string) => {
    try {
      return read(text);
    } catch (error) {
      throw error instanceof UsageError ? new InvalidArgumentError(error.message) : error;
    }
  };
  return offering(read.words, parse);
}

/** Attaches shell completion candidates to a parser. The parser may also accept other values. */
export const offering = <Parse extends (text: string) => unknown>(words: readonly string[] | undefined, parse: Parse) =>
  Object.assign(parse, { words });

export const integerBetween = (min: number, max: number) => parsed((text) => wholeNumber(text, [min, max]));
export const count = integerBetween(1, INT32_MAX);
export const replicaCount = integerBetween(1, INT16_MAX);
export const numberFromZero = integerBetween(0, INT32_MAX); // for partition numbers and node ids

/** For an option that may be repeated. */
export const repeated =
  <T>(read: (text: string) => T) =>
  (text: string, before: readonly T[] = []): readonly T[] => [...before, read(text)];
export const repeatable = repeated((text) => text);

/** For a repeatable option whose values are lists, or must not occur twice. */
export const union =
  <T>(read: (text: string) => readonly T[]) =>
  (text: string, before: readonly T[] = []): readonly T[] => [...new Set([...before, ...read(text)])];
export const distinct = union((text) => [text]);

/**
 * Prints an error and exits. User errors get a one-line message, and all other errors a stack trace.
 * @param usage the exit code for a usage error, for commands in which 2 has another meaning
 */
export function fail(error: unknown, usage = USAGE): never {
  const isKnown = isError(error) && KNOWN.test(error.name);
  printError(`kontiki: ${isKnown ? filterMessage(error.message + generalAdvice(error)) : traceOf(error)}\n`);
  return exit(error instanceof UsageError ? usage : 1);
}

/** The names of the errors that a user can fix. */
const KNOWN =
  /^(UserError|UsageError|SettingsError|IdentityError|LogDirectoryRefused|TakeoverRefused|NetworkFault|DiskFault)$/;

/** Returns generic advice for an authorization error that does not name the missing permission. */
function generalAdvice(error: Error): string {
  const isUnnamed = isDenied(error) && rejectionIn(error)?.right === null;
  return isUnnamed ? '; an administrator can grant the permission with "kontiki acls add"' : "";
}

/** Lists all three nodes of `npm start`, so that commands work while any of them is down. */
const LOCAL = "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094";
const CONTAINER_BROKER = containerBroker();
export const bootstrapOption = () =>
  new Option("--bootstrap-server, --bootstrap <host:port,...>", "Brokers for the initial connection to the cluster")
    .env("KONTIKI_BOOTSTRAP")
    .default(CONTAINER_BROKER ?? LOCAL, CONTAINER_BROKER ?? "ports 9092 to 9094 on localhost")
    .argParser(parsed((text) => addresses(text) && text));

const commandConfigOption = () =>
  new Option(
    "--command-config <file>",
    "Brokers, authentication and TLS settings: a Kafka client's or kcat's properties file, or a node's configuration file",
  ).env("KONTIKI_COMMAND_CONFIG");

const profileOption = () =>
  new Option("--profile <profile>", 'A saved cluster, or "none" (default: the current profile)').env("KONTIKI_PROFILE");

export const throttleOption = () =>
  new Option(
    "--throttle <size>",
    "Limit on reassignment traffic per broker, in bytes per second, such as 50MiB (default: no limit)",
  ).argParser(parsed(byteCount));

/** @param usual the default value in command-line syntax, such as "5m" */
export const timeOption = (flags: string, description: string, usual: string, read = duration) =>
  new Option(flags, description).argParser(parsed(read)).default(read(usual), usual);

export const waitForNodesOption = () =>
  timeOption("--wait <time>", "Maximum time to wait for nodes to start, such as 90s or 5m", "5m");

type Action = Parameters<CommanderCommand["action"]>[0];

/** One command of the program, or a group of them. */
export class Command extends CommanderCommand {
  #usage = USAGE;
  #examples: readonly string[] = [];
  #onUnknown: (word: string) => string | null = () => null;

  constructor(name?: string) {
    super(name);
    this.addHelpText("after", () => {
      const lines = this.shownExamples();
      return lines.length === 0 ? "" : `\nExamples:\n${lines.map((line) => `  $ ${line}`).join("\n")}`;
    });
  }

  subcommands(): readonly Command[] {
    return this.commands.filter((one) => one instanceof Command);
  }

  /** Returns the subcommand that runs if none is specified. Commander has no public getter for it. */
  defaultSubcommand(): Command | null {
    return this.subcommands().find((one) => one.name() === Reflect.get(this, "_defaultCommandName")) ?? null;
  }

  /** Returns the full command name, such as `kontiki topics list`. */
  path(): string {
    return this.parent instanceof Command ? `${this.parent.path()} ${this.name()}` : this.name();
  }

  override createCommand(name?: string): Command {
    return new Command(name);
  }

  /** Registers the command's action. If the action throws, the process prints the error and exits. */
  override action(run: Action): this {
    return super.action(async (...given: unknown[]) => {
      try {
        if (this.readsVariable("KONTIKI_BOOTSTRAP")) await this.#selectCluster();
        await run.apply(this, given);
      } catch (error) {
        fail(error, this.#usage);
      }
    });
  }

  async #selectCluster(): Promise<void> {
    if (this.readsVariable("KONTIKI_PROFILE")) await applyProfile(this);
    const { commandConfig, clientFile } = this.opts<ClusterOptions>();
    if (commandConfig !== undefined)
      (await import("./connect/apply-client-config-file.js")).applyClientFile(this, commandConfig, clientFile);
    this.aimSuggestionsAt(this.opts<ClusterOptions>().bootstrap);
  }

  readsVariable(name: string): boolean {
    return this.options.some(({ envVar }) => envVar === name);
  }

  /** Whether the subcommand selected by these arguments accepts --bootstrap. */
  takesBootstrap([word, ...rest]: readonly string[]): boolean {
    const next = this.subcommands().find((one) => one.name() === word) ?? this.defaultSubcommand();
    return next?.takesBootstrap(rest) ?? this.readsVariable("KONTIKI_BOOTSTRAP");
  }

  #root(): Command {
    return this.parent instanceof Command ? this.parent.#root() : this;
  }

  /** Makes commands suggested in messages target the given cluster. @param bootstrap null leaves them unchanged */
  aimSuggestionsAt(bootstrap: string | null): void {
    if (bootstrap === null) return setMessageFilter(null);
    const { KONTIKI_BOOTSTRAP, KONTIKI_COMMAND_CONFIG } = environment();
    const implicit = KONTIKI_BOOTSTRAP || (KONTIKI_COMMAND_CONFIG ? "" : CONTAINER_BROKER);
    const takesBootstrap = (words: readonly string[]) => this.#root().takesBootstrap(words);
    setMessageFilter((text) => aimSuggestions(text, { bootstrap, implicit, takesBootstrap }));
  }

  /** For a command whose exit code is 2 when the cluster is not healthy. */
  checksHealth(): this {
    this.#usage = USAGE_OF_CHECKS;
    return this.exitOverride(({ exitCode }) => exit(exitCode === 0 ? 0 : USAGE_OF_CHECKS));
  }

  /** @param advice returns advice for an unknown subcommand, or null to suggest a similarly named subcommand */
  adviseOnUnknown(advice: (word: string) => string | null): this {
    this.#onUnknown = advice;
    return this;
  }

  override error(message: string, options?: ErrorOptions): never {
    return super.error(this.#withAdvice(message, options?.code), options);
  }

  #withAdvice(message: string, code: string | undefined): string {
    const [word = ""] = this.args;
    if (code === "commander.unknownOption" && !message.includes("Did you mean"))
      return `${message}: "${this.path()} --help" lists the options`;
    const group = this.parent instanceof Command && this.parent.args[0] !== this.name() ? this.parent : null;
    const hasUnknownWord = /^\w/.test(word) && this.registeredArguments.length === 0;
    const isOptionError = code === "commander.missingMandatoryOptionValue" && hasUnknownWord;
    if ((code === "commander.excessArguments" || isOptionError) && group?.defaultSubcommand() === this) {
      const names = group.subcommands().map((one) => one.name());
      return `error: unknown command '${word}': the subcommands of "${group.path()}" are ${names.join(", ")}`;
    }
    const greedy = this.options.find(
      (one) =>
        one.optional &&
        this.getOptionValueSource(one.attributeName()) === "cli" &&
        this.getOptionValue(one.attributeName()) !== true,
    );
    if (code === "commander.missingArgument" && greedy !== undefined)
      return `${message}: the word after ${greedy.long} was parsed as the option's value; put the argument before the option`;
    if (code === "commander.excessArguments" || code === "commander.missingArgument") {
      const examples = this.#examples.slice(0, 2).map((line) => `\n  ${line}`);
      const problem = message.replace(/(?<=but got \d+): .*|\.$/s, ""); // an excess word may be a password
      return `${problem}. "${this.path()} --help" shows examples and options${examples.length > 0 ? ":" : ""}${examples.join("")}`;
    }
    const advice = code === "commander.unknownCommand" ? this.#onUnknown(word) : null;
    return advice === null ? message : `error: unknown command '${word}': ${advice}`;
  }

  /**
   * Adds examples to the help. They are prefixed with `$`, so that scripts do not parse them as commands or options.
   */
  examples(...lines: readonly string[]): this {
    this.#examples = [...this.#examples, ...lines];
    return this;
  }

  /** Returns the command's examples or, if it has none, the first example of each subcommand. */
  shownExamples(): readonly string[] {
    if (this.#examples.length > 0) return this.#examples;
    return this.subcommands().flatMap((one) => one.shownExamples().slice(0, 1));
  }

  /**
   * Prints a note if options have no effect together with `flag`. The combination is not rejected, because released
   * versions accepted it.
   *
   * @param flag an option such as `--cancel`
   * @param others the options that `flag` overrides
   */
  overrides(flag: string, ...others: readonly string[]): this {
    const named = (name: string): Option => {
      const found = this.options.find((one) => one.long === name);
      assert(found !== undefined, `${this.name()} has an option ${name}`);
      return found;
    };
    const [decides, unused] = [named(flag), others.map(named)];
    return this.hook("preAction", (_, given) => {
      const isGiven = (one: Option) => given.getOptionValueSource(one.attributeName()) === "cli";
      if (!isGiven(decides)) return;
      for (const one of unused.filter(isGiven)) note(`${one.long} has no effect with ${flag}`);
    });
  }

  /**
   * Marks options that select data, but whose values cannot be combined. The last value applies, as in released
   * versions, and a note names the others.
   */
  takesOne(...flags: readonly string[]): this {
    for (const flag of flags) {
      const option = this.options.find((one) => one.long === flag);
      assert(option !== undefined, `${this.name()} has an option ${flag}`);
      let previous: string | undefined;
      this.on(`option:${option.name()}`, (value: string) => {
        if (previous !== undefined && previous !== value) note(`ignoring ${flag} ${previous}: ${takesOneValue(flag)}`);
        previous = value;
      });
    }
    return this;
  }

  /** Adds --bootstrap-server, --command-config and --profile, and also --json unless the command defines it. */
  clusterOptions(): this {
    this.addOption(bootstrapOption()).addOption(commandConfigOption()).addOption(profileOption());
    return this.options.some((one) => one.long === "--json") ? this : this.json();
  }

  json(): this {
    return this.option("--json", "Print the result as JSON");
  }

  /** Runs the command against a cluster, with its arguments and options, and shows the result. */
  onCluster<Given extends unknown[]>(
    needs: QuorumNeed,
    run: (client: KafkaClient, ...given: Given) => Promise<CommandResult>,
  ): this {
    return this.preparedOnCluster(
      needs,
      (...given: Given) =>
        (client) =>
          run(client, ...given),
    );
  }

  /** Like `onCluster`, but `prepare` can reject an invalid command line before a connection is opened. */
  preparedOnCluster<Given extends unknown[]>(
    needs: QuorumNeed,
    prepare: (...given: Given) => (client: KafkaClient) => Promise<CommandResult>,
  ): this {
    return this.clusterOptions().action((...given: Given) =>
      runOnCluster(this.opts<ClusterOptions>(), needs, prepare(...given)),
    );
  }
}

/** Loads the client only when a command needs it. */
export async function runOnCluster(
  options: ClusterOptions,
  needs: QuorumNeed,
  run: (client: KafkaClient) => Promise<CommandResult>,
): Promise<void> {
  const { show, withCluster } = await import("./run-cluster-command.js");
  await show(options, await withCluster(options, needs, run));
}

/** Options that come first in the help. */
const FIRST: readonly string[] = ["profile", "commandConfig", "bootstrap"];

/** Options up to this width have their description on the same line, and longer options on the next. */
const TERM_WIDTH = 26;

/** Aligns the help of a command and its subcommands within 80 columns. */
export function configureHelp(command: Command): Command {
  const plain = new Help();
  return command.helpOption("-h, --help", "Show this help").configureHelp({
    minWidthToWrap: 30,
    visibleOptions: (one) =>
      plain.visibleOptions(one).sort((a, b) => FIRST.indexOf(b.attributeName()) - FIRST.indexOf(a.attributeName())),
    subcommandTerm: (one) => plain.subcommandTerm(one).replace(" [options]", ""),
    padWidth: (one, helper) => Math.min(TERM_WIDTH, plain.padWidth.call(helper, one, helper)),
    formatItem(term, termWidth, description, helper) {
      const beside = (text: string) => plain.formatItem.call(helper, text, termWidth, description, helper);
      return term.length <= termWidth ? beside(term) : `  ${term}\n${beside("")}`;
    },
  });
}
