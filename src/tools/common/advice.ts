/** Commands that are given as advice, so that they work as they are copied. */
import { isLoopback } from "../../node/addresses.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { addresses } from "./input-values.js";
import { quoted } from "../../platform/format/shell.js";

/** Those of the default of --bootstrap-server. */
export const DEFAULT_PORTS: readonly number[] = [9092, 9093, 9094];

/** Words, of which some parts stand in single quotes, up to a `--` or the end. */
const BEFORE_NAMES = /^(?:'[^']*'|\\.|(?! -- )[^'\\])*/s;

/** A command about one topic, group or transaction. A name that begins with `-` comes last, after `--`. */
export function commandOn(command: string, name: string, ...options: readonly string[]): string {
  const words = name.startsWith("-") ? [...options, "--", quoted(name)] : [quoted(name), ...options];
  return ["kontiki", command, ...words].join(" ");
}

/** Whether the default of --bootstrap reaches the same cluster. */
export const isLocalDefault = (bootstrap: string): boolean =>
  addresses(bootstrap).every(({ host, port }) => isLoopback(host) && DEFAULT_PORTS.includes(port));

/** The command with --bootstrap, unless it has one or finds this cluster without. */
export function aimedAt(bootstrap: string, command: string): string {
  return isLocalDefault(bootstrap) ? command : withBootstrap(bootstrap, command);
}

/** The command with --bootstrap, unless it has that option or --help. */
export function withBootstrap(bootstrap: string, command: string): string {
  const head = BEFORE_NAMES.exec(command)?.[0] ?? command;
  if (/ --(bootstrap|help)\b/.test(head.replaceAll(/\\.|'[^']*'/g, ""))) return command;
  return `${head} --bootstrap ${quoted(bootstrap)}${command.slice(head.length)}`;
}

/** Returns a client on this connection whose error messages include --bootstrap in suggested commands. */
export const withBootstrapAdvice = (client: KafkaClient, bootstrap: string): KafkaClient =>
  client.aiming((command) => aimedAt(bootstrap, command));

/** Words the commands in a sentence of advice, for the place where it is shown. */
export interface Adviser {
  /** The command in double quotes, aimed at the cluster. */
  readonly offer: (command: string) => string;
  /** The same for a command that may lose records. */
  readonly lastResort: (command: string) => string;
}

/**
 * @param bootstrap null leaves commands as they are
 * @param shownIn the console's page offers what stands in straight quotes for copying, so a last resort gets others
 */
export function adviserFor(bootstrap: string | null, shownIn: "terminal" | "console" = "terminal"): Adviser {
  const aimed = (command: string) => (bootstrap === null ? command : aimedAt(bootstrap, command));
  const offer = (command: string) => `"${aimed(command)}"`;
  return { offer, lastResort: shownIn === "console" ? (command) => `“${aimed(command)}”` : offer };
}
