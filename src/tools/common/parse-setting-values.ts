/** Converts user-entered settings, which may have unit suffixes, to the values that brokers accept. */
import { withoutUnit } from "../../platform/format/setting-values-with-units.js";

/** The values of the `--config` and `--remove-config` options. */
export interface ConfigOptions {
  readonly config?: readonly (readonly [name: string, value: string])[];
  readonly removeConfig?: readonly string[];
}

/** A null value removes the setting. */
export type SettingChange = readonly [name: string, value: string | null];

export function settingChanges({ config = [], removeConfig = [] }: ConfigOptions): readonly SettingChange[] {
  return [
    ...config.map(([name, value]) => [name, withoutUnit(name, value)] as const),
    ...removeConfig.map((name) => [name, null] as const),
  ];
}
