/** Changes a setting of a topic, or adds partitions, as `kontiki topics alter` does. */
import { counted } from "../../../platform/base/plurals.js";
import { valueWithAmount, withoutUnit } from "../../../platform/format/setting-values-with-units.js";
import type {
  AddPartitions,
  Applied,
  ConfigureTopic,
  Preview,
} from "../../../protocol/reports/console-change-forms.js";
import { describeConfigs } from "../../../client/admin/configs.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { alterAfterAsking } from "../../apply/confirm-topic-change.js";
import { type AlterOptions, alterTopic } from "../../cluster/topics.js";
import { INT32_MAX, wholeNumber } from "../../common/parse-option-values.js";
import { typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows, SCHEMAS_CONSENT, sentence } from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";

export async function previewConfigure(client: KafkaClient, form: ConfigureTopic): Promise<Preview> {
  const { topic, name } = form;
  const { now, value, losses, schemaLoss, plan } = await settingPlan(client, form);
  const isSame = now.source === "topic" ? now.value === value : value === null;
  const shown = (text: string | null) => (text ? valueWithAmount(name, text) : "empty");
  const becomes = value === null ? "be reset to the cluster's default" : `be ${shown(value)}`;
  return {
    summary: isSame
      ? `Topic ${topic} already has this value of ${name}.`
      : `In topic ${topic}, ${name} will ${becomes}.`,
    columns: ["Now", "Afterwards"],
    ...firstRows(isSame ? [] : [[shown(now.value), value === null ? "the default" : shown(value)]]),
    notes: losses.map(sentence),
    command: commandText("topics alter", topic, [
      value === null ? ["--remove-config", name] : ["--config", `${name}=${form.value?.trim()}`],
      ["--delete-schemas", schemaLoss === undefined ? null : true],
    ]),
    plan: isSame ? null : digestOf(plan),
    ...(losses.length > 0 && { confirm: schemaLoss === undefined ? topic : SCHEMAS_CONSENT }),
  };
}

export async function applyConfigure(client: KafkaClient, form: ConfigureTopic, previewed: string): Promise<Applied> {
  const { topic, name } = form;
  const { value, options, plan } = await settingPlan(client, form);
  checkPreviewed(plan, previewed, `topic ${topic} has`);
  await alterTopic(client, topic, options);
  const state = value === null ? "uses the cluster's default" : `is ${valueWithAmount(name, value) || "empty"}`;
  return { summary: `In topic ${topic}, ${name} ${state} now.` };
}

/**
 * The plan records whether records would be deleted but not how many, because the count grows as more records expire.
 */
async function settingPlan(client: KafkaClient, { topic, name, value: given }: ConfigureTopic) {
  const { id } = await permittedTopic(client, topic, "alter-configs", "change the settings of");
  const value = given === null ? null : withoutUnit(name, given.trim());
  const options: AlterOptions = value === null ? { removeConfig: [name] } : { config: [[name, value]] };
  const { losses, schemaLoss } = await dryRun(client, topic, options);
  const [{ configs }] = await describeConfigs(client, "topic", [topic], { keys: [name] });
  const now = configs.find((one) => one.name === name);
  if (now === undefined) throw new UserError(`topic ${topic} has no setting ${name}`);
  return { now, value, options, losses, schemaLoss, plan: [id, name, now.source, now.value, value, losses.length] };
}

export async function previewAddPartitions(client: KafkaClient, form: AddPartitions): Promise<Preview> {
  const plan = await partitionsPlan(client, form);
  const { from, to } = plan;
  return {
    summary: `Topic ${form.topic} will get ${counted(to - from, "new partition")}, for a total of ${to}.`,
    columns: [],
    ...firstRows([]),
    notes: [
      "Partitions cannot be removed later.",
      "Existing records are not moved. New records with the same key may be written to another partition, and be read before older records.",
    ],
    command: commandText("topics alter", form.topic, [["--partitions", to]]),
    plan: digestOf(plan),
  };
}

export async function applyAddPartitions(
  client: KafkaClient,
  form: AddPartitions,
  previewed: string,
): Promise<Applied> {
  const plan = await partitionsPlan(client, form);
  checkPreviewed(plan, previewed, `the partitions of ${form.topic} have`);
  await alterTopic(client, form.topic, { partitions: plan.to });
  return { summary: `Topic ${form.topic} has ${counted(plan.to, "partition")} now.` };
}

async function partitionsPlan(client: KafkaClient, { topic, partitions: given }: AddPartitions) {
  const { id, partitions, isInternal } = await permittedTopic(client, topic, "alter", "add partitions to");
  if (isInternal) throw new UserError(`cannot add partitions to topic ${topic}: it is an internal topic`);
  const [from, to] = [partitions.length, typed("partitions", given, (text) => wholeNumber(text, [1, INT32_MAX]))];
  if (to === null || to <= from) throw new UsageError(`partitions: must be more than the current ${from}`);
  await dryRun(client, topic, { partitions: to });
  return { id, from, to };
}

/** Validates the change with the controller. @returns descriptions of the records that it would delete */
async function dryRun(client: KafkaClient, topic: string, options: AlterOptions) {
  const { data } = await alterAfterAsking(client, topic, options, {
    dryRun: true,
    deleteSchemas: true,
    ask: () => Promise.resolve(false),
  });
  return data as { readonly losses: readonly string[]; readonly schemaLoss?: string }; // The stable `--json` format.
}
