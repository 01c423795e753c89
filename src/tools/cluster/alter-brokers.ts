/** `kontiki brokers alter`: the settings that all brokers take while they run. */
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../protocol/wire/messages/44-incremental-alter-configs.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { CommandResult } from "../common/result.js";
import { BROKER, configChanges } from "./settings.js";
import type { AlterOptions } from "./topics.js";

export async function alterBrokers(
  client: KafkaClient,
  { config = [], removeConfig = [] }: Omit<AlterOptions, "partitions">,
): Promise<CommandResult> {
  const changes = [...config, ...removeConfig.map((name) => [name, null] as const)];
  if (changes.length === 0) throw new UserError("nothing to change: give --config name=value or --remove-config name");
  const { responses } = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
    resources: [{ resourceType: BROKER, resourceName: "", configs: configChanges(changes) }],
  });
  const [answer] = responses;
  const what = "cannot change the settings of the brokers";
  if (answer === undefined) throw new UserError(`${what}: no answer`);
  if (answer.errorCode !== 0) throw refusalOf(what, answer, "AlterClientQuotas"); // which needs the same right
  const changed = changes.map(([name, value]) =>
    value === null ? `${name} reset to its default` : `${name}=${value}`,
  );
  return { text: `all brokers: ${changed.join(", ")}`, data: { changed } };
}
