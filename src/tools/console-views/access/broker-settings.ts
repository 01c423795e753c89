/** The console's view for listing and changing broker settings. It neither shows nor accepts secrets. */
import { valueWithAmount } from "../../../platform/format/setting-values-with-units.js";
import { named } from "../../../platform/format/lists.js";
import type {
  BrokerSettingRow,
  BrokerSettingsView,
  ConfigureBrokers,
} from "../../../protocol/reports/users-acls-quotas.js";
import type { Applied, Preview } from "../../../protocol/reports/console-change-forms.js";
import type { ListQuery } from "../../../protocol/reports/common-view-types.js";
import { UsageError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { HIDDEN, scrubbed } from "../../bundle/redact-secrets.js";
import { alterBrokers, type BrokerChange, planBrokerChange } from "../../cluster/broker-alter.js";
import { readBrokerSettings, sourceText } from "../../cluster/broker-config-command.js";
import { INT32_MAX, wholeNumber } from "../../common/parse-option-values.js";
import { checkPreviewed, commandText, digestOf, firstRows, sentence } from "../changes/preview.js";
import { typed } from "../form-parsing-helpers.js";
import { checkMayChange, CONFIG_RIGHTS, restricted } from "./cluster-permissions.js";

/** Matches the settings that control which clients can connect. */
const OF_CONNECTIONS = /^(max\.connection|(advertised\.)?listener|ssl\.|sasl\.|principal\.)/;

export interface BrokerSettingsQuery extends ListQuery<string> {
  /** Null selects all brokers. */
  readonly broker: number | null;
  /** Whether to include settings that have their default value. A search always includes them. */
  readonly all: boolean;
}

export async function brokerSettingsView(client: KafkaClient, query: BrokerSettingsQuery): Promise<BrokerSettingsView> {
  const gaps: string[] = [];
  const read = async (): Promise<readonly BrokerSettingRow[]> => {
    const choice = { broker: query.broker, all: query.all, name: query.search?.trim() || null };
    const { brokers, silent, settings } = await readBrokerSettings(client, choice);
    if (silent.length > 0) gaps.push(`${named("broker", silent)} omitted: no response`);
    const liveFirst = settings.toSorted((a, b) => Number(a.needsRestart) - Number(b.needsRestart));
    return liveFirst.map(({ source, value, ...setting }) => ({
      ...setting,
      value,
      isSecret: setting.isSecret || value?.includes(HIDDEN) === true,
      source: sourceText(source),
      setFor: source === "broker" || source === "cluster" ? source : null,
      brokers: setting.brokers.length === brokers.length ? null : setting.brokers,
    }));
  };
  return { ...(await restricted(client, CONFIG_RIGHTS, query, read, () => true)), gaps };
}

export async function previewConfigureBrokers(client: KafkaClient, form: ConfigureBrokers): Promise<Preview> {
  const { name, value, plan } = await planOf(client, form);
  const { broker, changes, losses, notes } = plan;
  const lockOut =
    "This setting controls who can connect: a wrong value can lock out clients, other brokers and this console.";
  return {
    summary: `${name} will be ${value === null ? "reset" : "changed"} for ${whom(broker)}.`,
    columns: ["Now", "New"],
    ...firstRows(
      changes.map(({ from, to }) => [from ?? "unknown", to === null ? "not set here" : valueWithAmount(name, to)]),
    ),
    notes: [...[...losses, ...notes].map(sentence), ...(OF_CONNECTIONS.test(name) ? [lockOut] : [])],
    command: commandText("brokers", "alter", [
      ["--broker", broker],
      value === null ? ["--remove-config", name] : ["--config", `${name}=${value}`],
    ]),
    plan: digestOf(comparable(plan)),
    ...(losses.length > 0 && { confirm: name }),
  };
}

export async function applyConfigureBrokers(
  client: KafkaClient,
  form: ConfigureBrokers,
  previewed: string,
): Promise<Applied> {
  const { name, value, change, plan } = await planOf(client, form);
  checkPreviewed(comparable(plan), previewed, "the setting or the records that it would delete have");
  await alterBrokers(client, change);
  return { summary: `${name} was ${value === null ? "reset" : "changed"} for ${whom(plan.broker)}.` };
}

async function planOf(client: KafkaClient, form: ConfigureBrokers) {
  await checkMayChange(client, CONFIG_RIGHTS, "brokers' settings");
  const broker = typed("broker", form.broker, (text) => wholeNumber(text, [0, INT32_MAX]));
  const [name, value] = [form.name, form.value?.trim() ?? null];
  if (!/^[\w.-]+$/.test(name)) throw new UsageError("name: must be a setting name, such as log.retention.ms");
  if (value !== null && (await isSecret(client, name, value)))
    throw new UsageError(`secrets cannot be set in the console: set ${name} with "kontiki brokers alter"`);
  const change: BrokerChange = value === null ? { broker, removeConfig: [name] } : { broker, config: [[name, value]] };
  return { name, value, change, plan: await planBrokerChange(client, change) };
}

async function isSecret(client: KafkaClient, name: string, value: string): Promise<boolean> {
  if (scrubbed(`${name}=${value}`) !== `${name}=${value}`) return true;
  // A per-listener setting is sensitive if the unprefixed setting is.
  const general = name.replace(/^listener\.name\.[^.]+\./, "");
  const { settings } = await readBrokerSettings(client, { broker: null, all: true, name: general });
  return settings.some((one) => one.isSecret && one.name === general);
}

/**
 * The parts of a plan that must match the preview. Record counts are excluded, because they grow while producers write.
 */
const comparable = ({ broker, changes, losses }: Awaited<ReturnType<typeof planBrokerChange>>) => [
  broker,
  changes,
  losses.length,
];

const whom = (broker: number | null): string => (broker === null ? "all brokers" : `broker ${broker}`);
