/** Converts the console's produce form to a record's key, value and headers. */
import type { NewRecord } from "../../../protocol/records/build-batch.js";
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/console-change-forms.js";
import type { ShownBytes } from "../../../protocol/reports/record-view-types.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { wholeRecord } from "../records-step.js";

export type RecordParts = Required<Pick<NewRecord, "key" | "value" | "headers">>;

/**
 * A key or value that uses a schema is left as JSON. The source record is fetched only for unchanged parts.
 * @throws UserError
 */
export async function recordOf(client: KafkaClient, form: ProduceRecord): Promise<RecordParts> {
  let source: RecordParts | undefined;
  const same = async () => (source ??= await sourceRecord(client, form));
  const part = async (name: "key" | "value") =>
    form[name].as === "same"
      ? (await same())[name]
      : form[name].as === "schema"
        ? Buffer.from(form[name].text)
        : typedBytes(name, form[name]);
  const key = ["text", "schema"].includes(form.key.as) && form.key.text === "" ? null : await part("key");
  const headers =
    form.headers?.map(({ name, value }, i) => ({ key: name, value: typedBytes(`header ${i + 1}`, value) })) ??
    (await same()).headers;
  return { key, value: await part("value"), headers };
}

export async function sourceRecord(client: KafkaClient, { source }: ProduceRecord): Promise<RecordParts> {
  if (source === null) throw new UsageError("source is missing");
  const record = await wholeRecord(client, source.topic, source.partition, source.offset);
  if (record.isCut) throw new UserError(`the record at offset ${source.offset} has too many headers for the console`);
  const headers = record.headers.map((one) => ({ key: one.key, value: shownBytes(one.value) }));
  return { key: shownBytes(record.key), value: shownBytes(record.value), headers };
}

function typedBytes(field: string, { as, text }: TypedBytes): Uint8Array | null {
  if (as === "null") return null;
  if (as === "text") return Buffer.from(text);
  if (as === "schema") throw new UsageError(`${field}: cannot have a schema`);
  const groups = text.split(/[\s,:]+/).map((group) => group.replace(/^0x/i, ""));
  if (as !== "hex" || groups.some((group) => group.length % 2 === 1 || /[^0-9a-f]/i.test(group)))
    throw new UsageError(`${field}: must be pairs of hex digits, such as 00 2a ff`);
  return Buffer.from(groups.join(""), "hex");
}

function shownBytes(part: ShownBytes | null): Uint8Array | null {
  if (part === null) return null;
  return typeof part.data === "string" ? Buffer.from(part.data) : Buffer.from(part.data.base64, "base64");
}
