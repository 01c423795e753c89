/** Finds settings in a broker's configuration file that have no effect, because a dynamic value overrides them. */
import type { Config } from "../../client/admin/configs.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import type { Adviser } from "../common/suggested-commands.js";
import { sharedLines } from "./broker-reported-problems.js";

export interface OverriddenSetting {
  readonly broker: number;
  /** The dynamic setting that is in effect. */
  readonly name: string;
  readonly value: string;
  readonly scope: "broker" | "cluster";
  /** The file may use a synonym, such as `log.retention.hours` for `log.retention.ms`. */
  readonly fileName: string;
  readonly fileValue: string;
}

export const MIN_ISR = "min.insync.replicas";
/** The unit suffixes of duration settings, in order of precedence. */
const UNITS = [
  [".ms", 1],
  [".minutes", 60_000],
  [".hours", 3_600_000],
] as const;

/** @param configs all settings of the broker, with their synonyms */
export function overriddenSettings(broker: number, configs: readonly Config[]): readonly OverriddenSetting[] {
  const inFiles = configs.flatMap(({ synonyms }) => synonyms.filter(({ source }) => source === "file"));
  const file = new Map(inFiles.map(({ name, value }) => [name, value]));
  return configs.flatMap(({ name, value, source: scope }) => {
    if (value === null || (scope !== "broker" && scope !== "cluster")) return [];
    const names = UNITS.map(([suffix, unitMs]) => ({ name: name.replace(/\.ms$/, suffix), unitMs }));
    const given = names.find((synonym) => file.has(synonym.name));
    const fileValue = given && file.get(given.name);
    if (given === undefined || fileValue == null) return [];
    const converted = given.name === name ? fileValue : String(Math.max(-1, Number(fileValue) * given.unitMs));
    return converted === value ? [] : { broker, name, value, scope, fileName: given.name, fileValue };
  });
}

export function overriddenNotes(overridden: readonly OverriddenSetting[], { offer }: Adviser): readonly string[] {
  return sharedLines(
    overridden.map(({ broker: id, name, value, scope, fileName, fileValue }) => {
      const command = offer(
        `kontiki brokers alter ${scope === "broker" ? `--broker ${id} ` : ""}--remove-config ${quoted(name)}`,
      );
      const text = `${fileName}=${fileValue} in the configuration file has no effect, because the cluster stores ${name}=${value}. Run ${command}, or correct the file`;
      return { id, text };
    }),
  );
}
