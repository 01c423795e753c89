/** Creates a topic. The controller checks the request for the preview, and fills in the cluster's defaults. */
import { counted } from "../../../platform/base/counted.js";
import { amountOf } from "../../cluster-file/units.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../protocol/wire/messages/19-create-topics.js";
import type { Applied, CreateTopic, Preview } from "../../../protocol/reports/changes.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { accepted, createTopic } from "../../cluster/topics.js";
import { UserError, UsageError } from "../../../client/cluster/errors.js";
import { INT16_MOST, INT32_MOST, wholeNumber } from "../../common/input-values.js";
import { typed } from "../typed.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "./preview.js";

const DEFAULT = -1;

export async function previewCreate(client: KafkaClient, form: CreateTopic): Promise<Preview> {
  const plan = await planOf(client, form);
  const { name, partitions, replicas, configs } = plan;
  const some = (count: number, noun: string) =>
    count === DEFAULT ? `the default number of ${noun}s` : counted(count, noun);
  return {
    summary: `Topic ${name} is going to be created with ${some(partitions, "partition")}, ${some(replicas, "replica")} each.`,
    columns: ["Setting", "Value"],
    ...firstRows(configs),
    notes: replicas === 1 ? ["With one replica, its records are lost with one disk."] : [],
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
  const partitions = typed("partitions", form.partitions, (text) => wholeNumber(text, [1, INT32_MOST])) ?? DEFAULT;
  const replicas = typed("replicas", form.replicas, (text) => wholeNumber(text, [1, INT16_MOST])) ?? DEFAULT;
  const configs = form.settings
    .split("\n")
    .flatMap((line) => typed("settings", line, (text) => [settingOf(text)]) ?? []);
  const settings = configs.map(([key, value]) => ({ name: key, value }));
  const { topics } = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
    topics: [{ name, numPartitions: partitions, replicationFactor: replicas, configs: settings }],
    timeoutMs: client.timeoutMs,
    validateOnly: true,
  });
  if (errorName(topics[0]?.errorCode ?? 0) === "TOPIC_ALREADY_EXISTS")
    throw new UserError(`topic ${name} exists already`);
  const { errorCode = 0, errorMessage = null } = topics[0] ?? {};
  if (errorName(errorCode).startsWith("INVALID_") && errorMessage)
    throw new UserError(`cannot create topic ${name}: ${errorMessage}`);
  const checked = await accepted(client, name, `cannot create topic ${name}`, topics[0], "CreateTopics");
  // The answer has the counts only for users who may describe the topic's settings.
  return {
    ...{ name, configs },
    partitions: Math.max(partitions, checked.numPartitions),
    replicas: Math.max(replicas, checked.replicationFactor),
  };
}

/** Times and sizes may have units, as for `kontiki apply`. */
function settingOf(line: string): readonly [name: string, value: string] {
  const cut = line.indexOf("=");
  if (cut < 1) throw new UsageError("each line must be name=value, such as retention.ms=7d");
  const [name, value] = [line.slice(0, cut).trim(), line.slice(cut + 1).trim()];
  return [name, amountOf(name, value) ?? value];
}
