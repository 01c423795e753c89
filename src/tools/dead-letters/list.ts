/** `kontiki dead-letters list`. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { commandOn } from "../common/suggested-commands.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { timeText } from "../../platform/format/times.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { textOrBase64 } from "../records/consume.js";
import type { Letter } from "./parse-dead-letter.js";
import { lettersIn, withDeadLetterTopic } from "./dead-letter-topic.js";

/** The maximum length of a reason or value in the table. */
const REASON_MAX = 80;

export interface ListOptions {
  readonly from?: string;
  /** Whether to include dead letters that were already redriven. */
  readonly all?: boolean;
  readonly max: number;
}

export async function listLetters(
  client: KafkaClient,
  group: string,
  options: ListOptions,
  line: Pick<ProgressLine, "show">,
  registry: RegistryClient | null = null,
): Promise<CommandResult> {
  const { from, all = false } = options;
  const data = await waitingLetters(client, group, options, line);
  const { topic, total, letters } = data;
  if (total === 0)
    return { text: `no dead letters of group ${group} ${all ? "are" : "are pending"} in ${topic}`, data };
  const read =
    registry &&
    (await (await import("./decode-with-schemas.js")).decodeLetters(registry, client.connectOptions.clock, data));
  const head = [
    "TIME",
    "TOPIC",
    "PARTITION",
    "OFFSET",
    "DELIVERIES",
    ...(all ? ["STATE"] : []),
    "REASON",
    ...(read ? ["VALUE"] : []),
  ];
  const rows = letters.map(({ timestamp, source, deliveryCount, redriven, reason, message }, i) => [
    timeText(timestamp),
    source.topic,
    source.partition,
    source.offset,
    deliveryCount ?? "-",
    ...(all ? [redriven ? "redriven" : "waiting"] : []),
    shortened(reason ?? message ?? "-"),
    ...(read ? [shortened(read.values[i] ?? "-")] : []),
  ]);
  const more = total > letters.length ? `, of which the oldest ${thousands(letters.length)} are shown (--max)` : "";
  const advice = all
    ? ""
    : `; "${commandOn("dead-letters redrive", group, ...(from === undefined ? [] : ["--from", from]))}" republishes them`;
  const records = table(head, rows);
  const text = `${records}\n\n${counted(total, "dead letter")} in ${topic}${more}${advice}`;
  return { text, recordsLength: records.length, data, ...(read && { json: read.json }) };
}

/** Counts the group's dead letters, and returns the oldest `max` of them. */
export function waitingLetters(
  client: KafkaClient,
  group: string,
  { from, all = false, max }: ListOptions,
  line: Pick<ProgressLine, "show">,
) {
  return withDeadLetterTopic(client, { group, from }, async (box) => {
    const { topic } = box;
    const letters: Shown[] = [];
    let total = 0;
    for (const range of box.ranges) {
      let taken = 0;
      for await (const letter of lettersIn(box, all ? { ...range, offset: range.start } : range)) {
        total++;
        line.show(() => `${counted(total, "dead letter")} read`);
        if (taken++ < max) letters.push(shown(letter, letter.record.offset < range.offset));
      }
      letters.sort((a, b) => a.timestamp - b.timestamp).splice(max);
    }
    return { group, topic, total, letters };
  });
}

type Shown = ReturnType<typeof shown>;

function shown({ partition, record, ...told }: Letter, redriven: boolean) {
  const { offset, timestamp, key, value } = record;
  return { partition, offset, timestamp, ...told, redriven, key: textOrBase64(key), value: textOrBase64(value) };
}

function shortened(text: string): string {
  const letters = [...text.replaceAll(/\s+/g, " ")];
  return letters.length <= REASON_MAX ? letters.join("") : `${letters.slice(0, REASON_MAX - 1).join("")}…`;
}
