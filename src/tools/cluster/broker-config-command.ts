/** `kontiki brokers config`: lists broker settings with their values and sources. */
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { valueWithAmount } from "../../platform/format/setting-values-with-units.js";
import { named } from "../../platform/format/lists.js";
import { type Config, type ConfigSource, describeConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import { HIDDEN, shownValue } from "../bundle/redact-secrets.js";
import type { CommandResult } from "../common/command-result.js";

/** Longer values are printed on a separate line, so that they do not push the other columns off the screen. */
const VALUE_WIDTH_MAX = 48;

export interface SettingsChoice {
  /** Null selects all brokers. */
  readonly broker: number | null;
  /** Whether to include settings that have their default value. */
  readonly all: boolean;
  /** Selects the settings whose name contains any of these texts, ignoring case, even with a default value. */
  readonly name: string | readonly string[] | null;
}

/** One value of a setting, with the brokers that have it from the same source. */
export interface BrokerSetting {
  readonly name: string;
  /** Null if the setting is sensitive or unset. */
  readonly value: string | null;
  readonly source: ConfigSource;
  readonly isSecret: boolean;
  /** Whether the setting is read only at startup. */
  readonly needsRestart: boolean;
  readonly brokers: readonly number[];
}

export interface BrokerSettings {
  /** The brokers that responded. `silent` lists those that did not. */
  readonly brokers: readonly number[];
  readonly silent: readonly number[];
  /** Sorted by name. A setting that differs between brokers appears once per value. */
  readonly settings: readonly BrokerSetting[];
}

const SOURCE_TEXTS: { readonly [source in ConfigSource]?: string } = {
  broker: "this broker",
  cluster: "cluster-wide",
  file: "node's file",
};

export const sourceText = (source: ConfigSource): string => SOURCE_TEXTS[source] ?? source;

/** @throws UserError */
export function readBrokerSettings(client: KafkaClient, choice: SettingsChoice): Promise<BrokerSettings> {
  const parts = [choice.name ?? []].flat().map((text) => text.trim().toLowerCase().replaceAll("_", "."));
  const isWanted = ({ name, source }: Config) =>
    parts.length === 0
      ? choice.all || source !== "default"
      : parts.some((part) => name.replaceAll("_", ".").includes(part));
  return withClusterClient(client, async (cluster) => {
    const ids = await brokerIds(cluster, choice.broker);
    const responses = await concurrentFlatMap(ids, async (id) => {
      const configs = await cluster.tryBroker(id, (broker) => configsOf(broker, id));
      return configs === null ? [] : [{ id, configs }];
    });
    const brokers = responses.map(({ id }) => id);
    const silent = ids.filter((id) => !brokers.includes(id));
    if (brokers.length === 0)
      throw new UserError(
        `no response from ${named("broker", silent)}, and a broker's settings can only be read from that broker; "kontiki brokers list" shows which brokers are up`,
      );
    const each = responses.flatMap(({ id, configs }) => configs.filter(isWanted).map((one) => ({ id, ...shown(one) })));
    const alike = groupBy(each, ({ name, value, source }) => JSON.stringify([name, value, source]));
    const settings = [...alike.values()].flatMap((same) =>
      same.slice(0, 1).map(({ name, value, source, isSecret, needsRestart }) => {
        return { name, value, source, isSecret, needsRestart, brokers: same.map(({ id }) => id) };
      }),
    );
    return { brokers, silent, settings: settings.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name)) };
  });
}

/** Returns `wanted`, or all registered broker ids if it is null. @throws UserError if there is no such broker */
export async function brokerIds(cluster: ClusterClient, wanted: number | null): Promise<readonly number[]> {
  const described = await cluster.describe(0);
  const ids = described.cluster.brokers.map(({ brokerId }) => brokerId).sort((a, b) => a - b);
  if (wanted === null) return ids;
  if (ids.includes(wanted)) return [wanted];
  const lacks = described.listsAll
    ? "does not exist; the brokers are"
    : "is down or does not exist; the live brokers are";
  throw new UserError(`broker ${wanted} ${lacks} ${ids.join(", ")}`);
}

async function configsOf(broker: KafkaClient, id: number): Promise<readonly Config[]> {
  const [described] = await describeConfigs(broker, "broker", [String(id)]);
  if (!hasFailed(described)) return described.configs;
  throw rejectionOf(
    `cannot read the settings of broker ${id}`,
    described,
    permissionFor(broker, "DescribeClusterConfigs"),
  );
}

/** Also redacts secrets that the broker does not mark as sensitive, such as a password in a URL. */
function shown(config: Config): Omit<BrokerSetting, "brokers"> {
  const { name, source, isReadOnly: needsRestart } = config;
  const text = shownValue(config);
  const isSecret = text === HIDDEN;
  return { name, value: isSecret || config.value === null ? null : text, source, isSecret, needsRestart };
}

export function settingValueText({ name, value, source, isSecret }: Omit<BrokerSetting, "brokers">): string {
  if (isSecret && source !== "default") return HIDDEN;
  return value === null || value === "" ? "-" : valueWithAmount(name, value);
}

export async function showBrokerSettings(client: KafkaClient, choice: SettingsChoice): Promise<CommandResult> {
  const data = await readBrokerSettings(client, choice);
  const notes = data.silent.length === 0 ? [] : [`note: ${named("broker", data.silent)} omitted: no response`];
  const none =
    choice.name === null
      ? "all settings have their defaults; --all shows them"
      : `no setting has ${[choice.name].flat().join(" or ")} in its name; --all shows all settings`;
  return { text: [data.settings.length === 0 ? none : settingsTable(data), ...notes].join("\n"), data };
}

function settingsTable({ brokers, silent, settings }: BrokerSettings): string {
  const several = brokers.length + silent.length > 1;
  const values = settings.map(settingValueText);
  const rows = settings.map((setting, i) => [
    setting.name,
    (values[i]?.length ?? 0) > VALUE_WIDTH_MAX ? "(below)" : (values[i] ?? ""),
    sourceText(setting.source),
    setting.needsRestart ? "restart" : "live",
    ...(several ? [setting.brokers.length === brokers.length + silent.length ? "all" : setting.brokers.join(",")] : []),
  ]);
  const [head = "", ...lines] = table(
    ["SETTING", "VALUE", "FROM", "CHANGE", ...(several ? ["BROKERS"] : [])],
    rows,
  ).split("\n");
  const withLong = lines.map((line, i) =>
    (values[i]?.length ?? 0) > VALUE_WIDTH_MAX ? `${line}\n  ${values[i]}` : line,
  );
  return [head, ...withLong].join("\n");
}
