/** An explanation as people get it, in a terminal or in the console: its commands are for the cluster that was asked. */
import type { Explanation, Finding, Subject } from "../../protocol/reports/explanation.js";
import { addressText } from "../../platform/world/address.js";
import { aimedAt, allAimedAt } from "../common/advice.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { reviveAdvice } from "../../cli/dev/revive.js";
import { explainGroup, explainPartition } from "./explain.js";

/** @throws UnknownTopic, UnknownGroup, UserError */
export async function advised(
  client: KafkaClient,
  subject: Subject,
  bootstrap = addressText(client.address),
): Promise<Explanation> {
  const options = { revive: await reviveAdvice(bootstrap) };
  const found = await (subject.kind === "group"
    ? explainGroup(client, subject.group, options)
    : explainPartition(client, subject, options));
  const aimed = <One extends Finding>(finding: One): One => ({
    ...finding,
    remedies: finding.remedies.map(({ text, command }) => ({
      text: allAimedAt(bootstrap, text),
      command: command === null ? null : aimedAt(bootstrap, command),
    })),
  });
  return { ...aimed(found), also: found.also.map(aimed) };
}
