/**
 * Formats the commands that restore messages suggest. Each command is complete, because without --bootstrap it would
 * reach a different cluster.
 */
import { commandOn } from "../../common/suggested-commands.js";
import { quoted } from "../../../platform/format/shell-quoting.js";
import { timeText } from "../../../platform/format/times.js";
import type { Store } from "../store/store.js";
import type { CommandFormatter } from "../../../client/cluster/connection-error-messages.js";
import type { LocatedRestoreOptions, LocationArguments, RestoreOptions } from "./types.js";

/** @returns the flag and its value, or an empty list if there is no value */
export const optionWords = (flag: string, value: string | number | undefined): readonly string[] =>
  value === undefined || value === "" ? [] : [flag, quoted(String(value))];

/** The options that name a store. */
export const storeWords = (store: Pick<Store, "location" | "optionWords">): readonly string[] => [
  ...optionWords("--from", store.location),
  ...(store.optionWords ?? []),
];

/** The user's own command with these changes, in double quotes. It never has --yes. */
export function restoreAgain(given: LocatedRestoreOptions, changes: Partial<RestoreOptions>): string {
  const options = { ...given, ...changes };
  const words = [
    ...given.locationArguments.store,
    ...optionWords("--cluster", options.cluster),
    ...optionWords("--backup", options.backup),
    ...(options.topics ?? []).flatMap((name) => optionWords("--topic", name)),
    ...optionWords("--as", options.as),
    ...optionWords("--until", options.untilMs === undefined ? undefined : timeText(options.untilMs)),
    ...optionWords("--with", options.with?.join(",")),
    ...optionWords("--without", options.without?.join(",")),
    ...optionWords("--replicas", options.replicas),
    ...optionWords("--throttle", options.throttle),
    ...(options.sameRetention === true ? ["--same-retention"] : []),
    ...(options.sizeCheck === false ? ["--no-size-check"] : []),
    ...(options.standby === true ? ["--standby"] : []),
    ...(options.replace === true ? ["--replace"] : []),
    ...(options.replace === true && options.deleteSchemas === true ? ["--delete-schemas"] : []),
    ...(options.acceptSchemaConflicts === true ? ["--accept-schema-conflicts"] : []),
    ...(options.dryRun === true ? ["--dry-run"] : []),
    ...given.locationArguments.cluster,
  ];
  return `"kontiki restore ${words.join(" ")}"`;
}

/** Returns the option changes that restore only this topic, under an unused name. */
export function beside(topic: string, taken: ReadonlySet<string | null>): Partial<RestoreOptions> {
  const nameOf = (n: number) => `${topic.slice(0, 230)}-restored${n === 1 ? "" : `-${n}`}`;
  let n = 1;
  while (taken.has(nameOf(n))) n++;
  return { topics: [topic], as: nameOf(n), with: undefined, replace: false, standby: false };
}

export const alterTopic = ({ cluster }: LocationArguments, topic: string, ...options: readonly string[]): string =>
  `"${commandOn("topics alter", topic, ...options, ...cluster)}"`;

export const alterBrokers = ({ cluster }: LocationArguments, setting: string): string =>
  `"${["kontiki brokers alter", ...optionWords("--config", setting), ...cluster].join(" ")}"`;

export const aimAt =
  ({ cluster }: LocationArguments): CommandFormatter =>
  (command) =>
    [command, ...cluster].join(" ");
