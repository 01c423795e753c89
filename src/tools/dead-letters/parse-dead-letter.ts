/** Parses a dead-letter record. Any authorized producer can write to the topic, so every header is validated. */

import { LETTER_HEADERS } from "../../protocol/records/dead-letter-headers.js";
import type { RecordView } from "../../protocol/records/record-reader.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Letter {
  /** The partition of the dead-letter topic. */
  readonly partition: number;
  readonly record: RecordView;
  readonly source: TopicPartition & { readonly offset: number };
  readonly deliveryCount: number | null;
  readonly message: string | null;
  readonly reason: string | null;
  readonly notCopied: string | null;
}

/** Returns null if the record is not a valid dead letter of this group. */
export function letterOf(group: string, partition: number, record: RecordView): Letter | null {
  const text = (name: keyof typeof LETTER_HEADERS) => headerText(record, LETTER_HEADERS[name]);
  const number = (name: keyof typeof LETTER_HEADERS) =>
    /^\d{1,15}$/.test(text(name) ?? "") ? Number(text(name)) : null;
  if (text("group") !== group) return null;
  const [topic, index, offset] = [text("topic"), number("partition"), number("offset")];
  if (topic === null || !/^[\w.-]{1,249}$/.test(topic) || index === null || offset === null) return null;
  return {
    partition,
    record,
    source: { topic, partition: index, offset },
    deliveryCount: number("deliveryCount"),
    message: text("message"),
    reason: text("reason"),
    notCopied: text("notCopied"),
  };
}

export function hasCopy({ record }: Letter): boolean {
  return record.key !== null || record.value !== null;
}

export function headerText({ headers }: RecordView, name: string): string | null {
  const value = headers.findLast(({ key }) => key === name)?.value ?? null;
  return value && Buffer.from(value).toString("utf8");
}
