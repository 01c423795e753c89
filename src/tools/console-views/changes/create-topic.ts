/** Creates a topic. For the preview, the controller validates the request and fills in the cluster's defaults. */
import { counted } from "../../../platform/base/plurals.js";
import { withoutUnit } from "../../../platform/format/setting-values-with-units.js";
import type { Applied, CreateTopic, Preview } from "../../../protocol/reports/console-change-forms.js";
import { hasFailed } from "../../../client/admin/results.js";
import { createTopics } from "../../../client/admin/topics.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../../client/cluster/error-responses.js";
import { createTopic } from "../../cluster/topics.js";
import { INT16_MAX, INT32_MAX, wholeNumber } from "../../common/parse-option-values.js";
import { typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "./preview.js";

const DEFAULT = -1;

export async function previewCreate(client: KafkaClient, form: CreateTopic): Promise<Preview> {
  const plan = await planOf(client, form);
  const { name, partitions, replicas, configs } = plan;
  const some = (count: number, noun: string) =>
    count === DEFAULT ? `the default number of ${noun}s` : counted(count, noun);
  return {
    summary: `Topic ${name} will be created with ${some(partitions, "partition")}, ${some(replicas, "replica")} each.`,
    columns: ["Setting", "Value"],
    ...firstRows(configs),
    notes: replicas === 1 ? ["With one replica, a single disk failure loses records."] : [],
    command: commandText("topics create", name, [
      ["--partitions", partitions === DEFAULT ? null : partitions],
      ["--replicas", replicas === DEFAULT ? null : replicas],
      ...configs.map(([key, value]) => ["--config", `${key}=${value}`] as const),
    ]),
    plan: digestOf(plan),
  };
}

export async function applyCreate(client: KafkaClient, form: CreateTopic, previewed: string): Promise<Applied> {
  const plan = await planOf(client, form);
  checkPreviewed(plan, previewed, "the cluster's defaults have");
  await createTopic(client, plan.name, plan);
  return { summary: `Topic ${plan.name} was created.` };
}

async function planOf(client: KafkaClient, form: CreateTopic) {
  const name = form.name.trim();
  if (name === "") throw new UsageError("name: must not be empty");
  const partitions = typed("partitions", form.partitions, (text) => wholeNumber(text, [1, INT32_MAX])) ?? DEFAULT;
  const replicas = typed("replicas", form.replicas, (text) => wholeNumber(text, [1, INT16_MAX])) ?? DEFAULT;
  const configs = form.settings
    .split("\n")
    .flatMap((line) => typed("settings", line, (text) => [settingOf(text)]) ?? []);
  const topic = { name, partitions, replicas, configs };
  const [checked] = await createTopics(client, [topic], { validateOnly: true, timeoutMs: client.timeoutMs });
  if (checked.error === "TOPIC_ALREADY_EXISTS") throw new UserError(`topic ${name} already exists`);
  if (checked.error.startsWith("INVALID_") && checked.message)
    throw new UserError(`cannot create topic ${name}: ${checked.message}`);
  if (hasFailed(checked))
    throw rejectionOf(`cannot create topic ${name}`, checked, permissionFor(client, "CreateTopics", name));
  // The response includes the counts only if the user may describe the topic's configs.
  return {
    ...{ name, configs },
    partitions: Math.max(partitions, checked.partitions),
    replicas: Math.max(replicas, checked.replicas),
  };
}

/** Times and sizes may have units, as for `kontiki apply`. */
function settingOf(line: string): readonly [name: string, value: string] {
  const cut = line.indexOf("=");
  if (cut < 1) throw new UsageError("each line must be name=value, such as retention.ms=7d");
  const [name, value] = [line.slice(0, cut).trim(), line.slice(cut + 1).trim()];
  return [name, withoutUnit(name, value)];
}
