/** The bytes of a record that a form describes. */
import type { NewRecord } from "../../../protocol/records/builder.js";
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/changes.js";
import type { ShownBytes, ShownRecord } from "../../../protocol/reports/records.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { wholeRecord } from "../records.js";

export type RecordParts = Required<Pick<NewRecord, "key" | "value" | "headers">>;

/** Reads the form's source only if a part is to be as it is there. @throws UserError */
export async function recordOf(client: KafkaClient, form: ProduceRecord): Promise<RecordParts> {
  let source: ShownRecord | undefined;
  const same = async () => (source ??= await sourceOf(client, form));
  const part = async (name: "key" | "value") =>
    form[name].as === "same" ? shownBytes((await same())[name]) : typedBytes(name, form[name]);
  const key = form.key.as === "text" && form.key.text === "" ? null : await part("key");
  const headers =
    form.headers?.map(({ name, value }, i) => ({ key: name, value: typedBytes(`header ${i + 1}`, value) })) ??
    (await same()).headers.map((one) => ({ key: one.key, value: shownBytes(one.value) }));
  return { key, value: await part("value"), headers };
}

async function sourceOf(client: KafkaClient, { source }: ProduceRecord): Promise<ShownRecord> {
  if (source === null) throw new UsageError("source is missing");
  const record = await wholeRecord(client, source.topic, source.partition, source.offset);
  if (record.isCut) throw new UserError(`the record at offset ${source.offset} has too many headers for the console`);
  return record;
}

function typedBytes(field: string, { as, text }: TypedBytes): Uint8Array | null {
  if (as === "null") return null;
  if (as === "text") return Buffer.from(text);
  const groups = text.split(/[\s,:]+/).map((group) => group.replace(/^0x/i, ""));
  if (as !== "hex" || groups.some((group) => group.length % 2 === 1 || /[^0-9a-f]/i.test(group)))
    throw new UsageError(`${field}: must be pairs of hex digits, such as 00 2a ff`);
  return Buffer.from(groups.join(""), "hex");
}

function shownBytes(part: ShownBytes | null): Uint8Array | null {
  if (part === null) return null;
  return typeof part.data === "string" ? Buffer.from(part.data) : Buffer.from(part.data.base64, "base64");
}
