/** Formats the commands that messages suggest, so that they work when copied and pasted. */
import { commandTarget } from "../../platform/host/process/command-target.js";
import { isLoopback } from "../../node/parse-addresses.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { addresses } from "./parse-option-values.js";
import { quoted } from "../../platform/format/shell-quoting.js";

/** The ports in the default value of --bootstrap-server. */
export const DEFAULT_PORTS: readonly number[] = [9092, 9093, 9094];

/** Matches a command line up to the first unquoted ` -- `, or to its end. */
const BEFORE_NAMES = /^(?:'[^']*'|\\.|(?! -- )[^'\\])*/s;

/** Builds a command for one topic, group or transaction. A name that begins with `-` is placed last, after `--`. */
export function commandOn(command: string, name: string, ...options: readonly string[]): string {
  const words = name.startsWith("-") ? [...options, "--", quoted(name)] : [quoted(name), ...options];
  return ["kontiki", command, ...words].join(" ");
}

/** Whether the default of --bootstrap reaches the same cluster. */
export const isLocalDefault = (bootstrap: string): boolean =>
  commandTarget().optionsFor(bootstrap) === null &&
  addresses(bootstrap).every(({ host, port }) => isLoopback(host) && DEFAULT_PORTS.includes(port));

/** Adds --bootstrap to a command, unless it is already present or the default reaches this cluster. */
export function aimedAt(bootstrap: string, command: string): string {
  return isLocalDefault(bootstrap) ? command : withBootstrap(bootstrap, command);
}

/** Adds --bootstrap or --profile to a command, unless the command has one of them or --help. */
export function withBootstrap(bootstrap: string, command: string): string {
  const head = BEFORE_NAMES.exec(command)?.[0] ?? command;
  if (/ --(bootstrap|profile|help)\b/.test(head.replaceAll(/\\.|'[^']*'/g, ""))) return command;
  // `kontiki revive` acts on this machine, and has no --profile. `acls add` is advice for an administrator, and would
  // fail with the denied user's profile.
  const options = /^kontiki (revive|acls add)/.test(head) ? null : commandTarget().optionsFor(bootstrap);
  return `${head} ${options ?? `--bootstrap ${quoted(bootstrap)}`}${command.slice(head.length)}`;
}

/** Returns a client on this connection whose error messages include --bootstrap in suggested commands. */
export const withBootstrapAdvice = (client: KafkaClient, bootstrap: string): KafkaClient =>
  client.aiming((command) => aimedAt(bootstrap, command));

/** Formats suggested commands for the terminal or the web console. */
export interface Adviser {
  /** Returns the command in double quotes, with --bootstrap if needed. */
  readonly offer: (command: string) => string;
  /** Like `offer`, for a command that may lose records. */
  readonly lastResort: (command: string) => string;
}

/**
 * @param bootstrap if null, --bootstrap is never added
 * @param shownIn the console makes text in straight quotes copyable, so there `lastResort` uses curly quotes
 */
export function adviserFor(bootstrap: string | null, shownIn: "terminal" | "console" = "terminal"): Adviser {
  const aimed = (command: string) => (bootstrap === null ? command : aimedAt(bootstrap, command));
  const offer = (command: string) => `"${aimed(command)}"`;
  return { offer, lastResort: shownIn === "console" ? (command) => `“${aimed(command)}”` : offer };
}
