/** Suggests existing names for one that does not exist. */
import { didYouMean } from "../../platform/base/similar-names.js";
import type { KafkaClient } from "./kafka-client.js";

/** Suggests a similar topic that the user may describe, as a suffix for "X does not exist". */
export async function didYouMeanTopic(client: KafkaClient, name: string): Promise<string> {
  const others = (await visibleTopics(client)).filter((topic) => topic !== name);
  return didYouMean(name, others);
}

export async function visibleTopics(client: KafkaClient): Promise<readonly string[]> {
  return (await client.metadata(null)).topics.map((topic) => topic.name ?? "");
}
