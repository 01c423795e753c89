/** Names and labels of Prometheus for what a client has pushed. Whatever it sends, they are valid, short, and apart from the node's own. */
import { labelText } from "../../../platform/world/meter.js";
import type { Attributes, PushedMetric } from "./otlp.js";

const NAME_MAX_LENGTH = 200;
const VALUE_MAX_LENGTH = 255;
const LABELS_MAX = 16;

/** `org.apache.kafka.producer.record.send.total` is `kafka_client_producer_record_send_total`. Null for a name that is empty or too long. */
export function metricName({ name, isCounter }: PushedMetric): string | null {
  if (name === "" || name.length > NAME_MAX_LENGTH) return null;
  const plain = `kafka_client_${name.replace(/^org\.apache\.kafka\./, "").replace(/\W/g, "_")}`;
  return isCounter && !plain.endsWith("_total") ? `${plain}_total` : plain;
}

/**
 * The same text for the same labels in any order, since Prometheus refuses a series that comes twice; to it an empty value is no label.
 *
 * @param own what the broker says of the client, which no attribute replaces
 * @returns null if there are too many, or a name is too long
 */
export function seriesLabels(own: Attributes, attributes: Attributes): string | null {
  if (attributes.length > LABELS_MAX || attributes.some(([name]) => name.length > NAME_MAX_LENGTH)) return null;
  const labels = new Map([...attributes.map(([name, value]) => [labelName(name), value] as const), ...own]);
  const pairs = [...labels].filter(([, value]) => value !== "").sort(([a], [b]) => (a < b ? -1 : 1));
  const text = labelText(Object.fromEntries(pairs.map(([name, value]) => [name, value.slice(0, VALUE_MAX_LENGTH)])));
  return Buffer.from(text).toString(); // as it will be sent, and a copy: a slice would keep the whole of a long value alive
}

/** Prometheus reserves the names that begin with two underscores. */
function labelName(name: string): string {
  const plain = name.replace(/\W/g, "_");
  return /^[a-zA-Z]/.test(plain) ? plain : `key_${plain}`;
}
