/**
 * `kontiki groups alter`: changes the configs of a group, which need not exist yet. Values are parsed as in a cluster
 * file.
 */
import { table } from "../../platform/base/terminal-table.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { readSetting } from "../cluster-file/parse-settings.js";
import { amountText } from "../../platform/format/setting-values-with-units.js";
import { attempt, Mistake } from "../cluster-file/yaml.js";
import type { CommandResult } from "../common/command-result.js";
import { changeSettings, ownSettings } from "./settings.js";

export interface AlterGroupOptions {
  readonly config?: readonly (readonly [name: string, value: string])[];
  readonly removeConfig?: readonly string[];
}

/** Returns the group's resulting config overrides, even if nothing changed. */
export async function alterGroup(
  client: KafkaClient,
  group: string,
  { config = [], removeConfig = [] }: AlterGroupOptions,
): Promise<CommandResult> {
  const changes = [...config, ...removeConfig.map((name) => [name, "default"] as const)].map(([key, text]) => {
    const setting = attempt(() => readSetting("group", { line: 1, key, value: { kind: "text", line: 1, text } }));
    if (setting instanceof Mistake) throw new UsageError(setting.message);
    return [setting.name, setting.value] as const;
  });
  const { settings, rejected } = await ownSettings(client, [group]);
  for (const rejection of rejected.values()) throw rejection;
  const rejection = await changeSettings(client, group, changes);
  if (rejection !== null) throw rejection;
  return settingsResult(group, new Map([...(settings.get(group) ?? []), ...changes]));
}

/** @param settings a null value means that the setting is unset */
export function settingsResult(group: string, settings: ReadonlyMap<string, string | null>) {
  const own = [...settings]
    .flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const rows = own.map(([name, value]) => [name, amountText(name, value)]);
  const text = own.length === 0 ? `group ${group} has no configuration overrides` : table(["SETTING", "VALUE"], rows);
  return { text, data: { group, config: Object.fromEntries(own) } };
}
