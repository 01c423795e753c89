/** `kontiki brokers alter`: changes dynamic broker configs, cluster-wide or for one broker. */
import { table } from "../../platform/base/terminal-table.js";
import { valueWithAmount } from "../../platform/format/setting-values-with-units.js";
import { named } from "../../platform/format/lists.js";
import { NOT_DYNAMIC, PER_BROKER_ONLY } from "../../platform/base/stable-error-message-phrases.js";
import { incrementalAlterConfigs } from "../../client/admin/configs.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";
import { lossesByDefaults } from "../apply/confirm-topic-change.js";
import { HIDDEN, scrubbed } from "../bundle/redact-secrets.js";
import { changeableName } from "../cluster-file/parse-settings.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { type SettingChange, settingChanges, type ConfigOptions } from "../common/parse-setting-values.js";
import {
  brokerIds,
  type BrokerSetting,
  readBrokerSettings,
  settingValueText,
  sourceText,
} from "./broker-config-command.js";

const NOTHING = "nothing was changed";

export interface BrokerChange extends ConfigOptions {
  /** If omitted or null, the change is cluster-wide. */
  readonly broker?: number | null;
}

/** Plain data without secrets. */
export interface BrokerChangePlan {
  readonly broker: number | null;
  /** `from` is display text, or null if this user may not describe configs. A null `to` removes the value. */
  readonly changes: readonly { readonly name: string; readonly from: string | null; readonly to: string | null }[];
  /** One sentence per topic that would lose records under a shorter default retention. */
  readonly losses: readonly string[];
  /** Notes about brokers on which the change has no effect. */
  readonly notes: readonly string[];
}

export async function alterBrokersAfterAsking(
  client: KafkaClient,
  change: BrokerChange,
  { dryRun, ask }: { readonly dryRun: boolean; readonly ask: Ask },
): Promise<CommandResult> {
  const { broker, changes, losses, notes } = await planBrokerChange(client, change);
  const remarks = [...losses, ...notes.map((note) => `note: ${note}`)];
  if (dryRun) {
    const rows = changes.map(({ name, from, to }) => [
      name,
      from ?? "?",
      to ? valueWithAmount(name, to) : (to ?? "removed"),
    ]);
    const text = [table(["SETTING", "NOW", "NEW"], rows), ...remarks, `${whom(broker)}: ${NOTHING}`].join("\n");
    return { text, data: { changed: [], broker, changes, losses, notes } };
  }
  if (losses.length > 0 && !(await ask(losses.join("\n"))))
    throw new UserError(`deleting records was not confirmed; ${NOTHING}`);
  const { text, data } = await alterBrokers(client, change);
  return { text: [text, ...remarks].join("\n"), data: { ...data, broker, changes, losses, notes } };
}

/** Validates the change against the cluster without applying it. @throws UserError as `alterBrokers` would */
export function planBrokerChange(client: KafkaClient, change: BrokerChange): Promise<BrokerChangePlan> {
  const { broker = null } = change;
  return withClusterClient(client, async (cluster) => {
    const wanted = await send(cluster, change, { validateOnly: true });
    const mayRead = await client.may("describe-configs");
    const now = mayRead ? await nullOnError(readBrokerSettings(client, { broker, all: true, name: null })) : null;
    const valuesOf = (name: string) => now?.settings.filter((setting) => setting.name === name) ?? [];
    return {
      broker,
      changes: wanted.map(([name, to]) => ({ name, from: presentText(valuesOf(name)), to: to && hidden(name, to) })),
      losses: mayRead ? await lossesByDefaults(cluster, wanted, broker) : [],
      notes: wanted.flatMap((one) => notesOn(one, broker, valuesOf(one[0]))),
    };
  });
}

/** Applies the change without asking for confirmation. @throws UserError */
export async function alterBrokers(client: KafkaClient, change: BrokerChange) {
  const made = await withClusterClient(client, (cluster) => send(cluster, change, { validateOnly: false }));
  const line = (shown: (name: string, value: string) => string) =>
    made.map(([name, value]) =>
      value === null ? `${name} reset to its default` : `${name}=${shown(name, hidden(name, value))}`,
    );
  const text = `${whom(change.broker ?? null)}: ${line(valueWithAmount).join(", ")}`;
  return { text, data: { changed: line((_, value) => value) } };
}

const whom = (broker: number | null): string => (broker === null ? "all brokers" : `broker ${broker}`);

const hidden = (name: string, value: string): string =>
  scrubbed(`${name}=x`) === `${name}=x` ? scrubbed(value) : HIDDEN;

/** Apache Kafka accepts a per-broker config change only on that broker. */
async function send(cluster: ClusterClient, change: BrokerChange, options: { readonly validateOnly: boolean }) {
  const { broker = null } = change;
  const configs = settingChanges(change);
  if (configs.length === 0)
    throw new UserError("nothing to change: specify --config name=value or --remove-config name");
  const request = (at: KafkaClient) =>
    incrementalAlterConfigs(at, [{ type: "broker", name: String(broker ?? ""), configs }], options);
  if (broker !== null) await brokerIds(cluster, broker);
  const [result] =
    (broker === null ? null : await cluster.tryBroker(broker, request)) ?? (await request(cluster.first));
  if (hasFailed(result)) throw alterError(cluster, broker, configs, result);
  return configs;
}

/**
 * Adds advice to the errors for per-broker and non-dynamic settings. Kontiki's messages for them begin like Kafka's.
 */
function alterError(cluster: ClusterClient, broker: number | null, configs: readonly SettingChange[], result: Result) {
  const what = `cannot change the settings of ${broker === null ? "the brokers" : whom(broker)}`;
  const plain = rejectionOf(what, result, permissionOn(cluster, "cluster", "alter-configs"));
  const message = result.message ?? "";
  const words = message.split(/[^\w.-]+/);
  const [name, value] = configs.find(([key]) => words.includes(key)) ?? [];
  const reworded = (why: string) => new UserError(`${what}: ${why}; ${NOTHING}`, plain.fault);
  if (name === undefined) return plain;
  if (message.includes(PER_BROKER_ONLY)) return reworded(`${name} is a per-broker setting: add --broker ID`);
  if (!message.includes(NOT_DYNAMIC)) return plain;
  const live = changeableName(name);
  if (live !== name && /^\d+$/.test(value ?? ""))
    return reworded(
      `${name} requires a restart, but the equivalent --config ${live}=${value}${name.endsWith(".hours") ? "h" : "min"} takes effect immediately`,
    );
  const file =
    broker === null
      ? "each node's configuration file, and perform a rolling restart"
      : "the node's configuration file, and restart the node";
  return reworded(`${name} cannot be changed at runtime: set it in ${file}`);
}

function presentText(values: readonly BrokerSetting[]): string | null {
  const texts = values.map(
    (one) =>
      `${settingValueText(one)}, ${sourceText(one.source)}${values.length > 1 ? ` on ${one.brokers.join(",")}` : ""}`,
  );
  return texts.length === 0 ? null : texts.join("; ");
}

/** A per-broker value overrides the cluster-wide value, which overrides the node's configuration file. */
function notesOn(
  [name, value]: SettingChange,
  broker: number | null,
  now: readonly BrokerSetting[],
): readonly string[] {
  const from = (source: BrokerSetting["source"]) => now.flatMap((one) => (one.source === source ? one.brokers : []));
  const own = broker === null ? from("broker") : [];
  const stays = (where: string) => `${name} is unchanged, because it is set ${where}`;
  return [
    ...own.map(
      (id) =>
        `broker ${id} keeps its own value of ${name}; "kontiki brokers alter --broker ${id} --remove-config ${name}" removes the override`,
    ),
    ...(value === null && from("file").length > 0
      ? [stays(`in the configuration file of ${named("node", from("file"))}`)]
      : []),
    ...(value === null && broker !== null && from("cluster").length > 0 ? [stays("cluster-wide")] : []),
  ];
}
