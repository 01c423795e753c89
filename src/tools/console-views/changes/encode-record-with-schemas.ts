/**
 * Encodes a form's JSON key and value with their schemas, and checks raw keys and values against the topic's subjects.
 */
import { within } from "../../../platform/world/promise-timeout.js";
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/console-change-forms.js";
import { readFramed, type RecordPart, type SchemaId } from "../../../protocol/schemas/schema-id-framing.js";
import { nullOnError, UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { hasRegistry } from "../../../client/schemas/cluster-transport.js";
import { unlessMissing } from "../../../client/schemas/errors.js";
import type { RegistryClient } from "../../../client/schemas/registry-client.js";
import { subjectAndVersion } from "../../common/parse-schema-subjects.js";
import { BadLine } from "../../records/parse-json-record.js";
import { type Decoded, RecordDecoder } from "../../schemas/record-decoder.js";
import { type PartEncoder, partEncoder, recordEncoder } from "../../schemas/record-encoder.js";
import { typed } from "../form-parsing-helpers.js";
import { SCHEMA_TIMES } from "../records/schema-decoder.js";
import { withClusterRegistry } from "../subjects.js";
import { sentence } from "./preview.js";
import { recordOf, type RecordParts, sourceRecord } from "./parse-produce-form.js";

const PARTS = ["key", "value"] as const;

export interface EncodedRecord {
  readonly record: RecordParts;
  /** With `options`, this input makes `kontiki produce` write the same record. */
  readonly input: RecordParts;
  readonly options: readonly (readonly [option: string, value: string | null])[];
  readonly encoders: { readonly [part in RecordPart]: PartEncoder | null };
  readonly notes: readonly string[];
  /** Whether the edited record's original has data that its JSON form omits. */
  readonly dropsData: boolean;
}

/** @throws UserError */
export async function encodedRecord(client: KafkaClient, topic: string, form: ProduceRecord): Promise<EncodedRecord> {
  const input = { ...(await recordOf(client, form)) };
  const parts = PARTS.filter((part) => form[part].as === "schema" && input[part] !== null);
  const source = parts.length > 0 && form.source !== null ? await sourceRecord(client, form) : null;
  const encoders: Record<RecordPart, PartEncoder | null> = { key: null, value: null };
  const options: [string, string | null][] = [];
  const notes: string[] = [];
  const warn = (text: string) => void notes.push(sentence(text));
  let dropsData = false;
  await withClusterRegistry(client, async (registry) => {
    const decoder = new RecordDecoder(registry, client.connectOptions.clock);
    for (const part of parts) {
      const usual = `${topic}-${part}`;
      const named = typed(`${part} subject`, form[part].subject ?? "", subjectAndVersion);
      const message = typed(`${part} message`, form[part].message ?? "", String) ?? undefined;
      const read = source && (await decoder.decode(part, source[part], source.headers, { topic: form.source?.topic }));
      if (read?.kind === "unread" && read.cause === "unavailable") throw new UserError(read.reason);
      const original = read?.kind === "decoded" ? read : null;
      // An unedited key or value keeps its original bytes. Re-encoding could change them, which would make it a
      // different key.
      if (source !== null && original !== null && named === null && isUnedited(form[part], original)) {
        input[part] = source[part];
        continue;
      }
      if (original?.incomplete !== undefined) {
        dropsData = true;
        warn(`the new ${part} omits data from the original record: ${original.incomplete}`);
      }
      const { subject, version } =
        named ??
        (original === null ? { subject: usual, version: null } : await versionWithId(registry, original.id, usual));
      encoders[part] = await partEncoder(registry, { subject, version, message, usual, warn });
      const prefix = part === "key" ? "--key-" : "--";
      options.push([`${prefix}schema`, `${subject}:${version ?? "latest"}`], [`${prefix}message`, message ?? null]);
    }
  });
  return { record: encode(input, encoders), input, options, encoders, notes, dropsData };
}

function encode(input: RecordParts, encoders: EncodedRecord["encoders"]): RecordParts {
  try {
    const { key = null, value, headers = [] } = recordEncoder(encoders).encode(input);
    return { key, value, headers };
  } catch (error) {
    throw error instanceof BadLine ? new UsageError(`the record ${error.message}`) : error;
  }
}

/** Compares JSON tokens, because the console page adds whitespace between them. */
function isUnedited({ text, message = "" }: TypedBytes, original: Extract<Decoded, { kind: "decoded" }>): boolean {
  const tokens = (json: string) => json.match(/"[^"\\]*(?:\\[^][^"\\]*)*"?|[{}[\],:]|[^\s"{}[\],:]+/g)?.join(" ");
  return message.trim() === (original.message ?? "") && tokens(text) === tokens(original.json);
}

/** An edited record keeps its schema, because the latest version may have other fields. @throws UserError */
async function versionWithId(registry: RegistryClient, id: SchemaId, preferred: string) {
  const all = await versionsWithId(registry, id, preferred);
  const found = all.find(({ subject }) => subject === preferred) ?? all[0];
  if (found === undefined) throw new UserError(`no subject was found for the record's schema ${id}: specify a subject`);
  return found;
}

/** The registry cannot list versions by GUID, so a GUID is looked up only in `subject`. */
async function versionsWithId(registry: RegistryClient, id: SchemaId, subject: string) {
  if (typeof id === "number") return (await unlessMissing(registry.versionsOfId(id))) ?? [];
  const schema = await unlessMissing(registry.schemaByGuid(id));
  const found = schema && (await registry.lookUp(subject, schema));
  return found === null ? [] : [{ subject, version: found.version }];
}

/**
 * Warns if the topic has a subject that the key or value does not conform to. An unavailable registry does not block
 * the write.
 */
export async function subjectWarnings(
  client: KafkaClient,
  topic: string,
  record: RecordParts,
): Promise<readonly string[]> {
  if (!hasRegistry(client)) return [];
  const { clock } = client.connectOptions;
  const check = async (registry: RegistryClient) => {
    const warnings: string[] = [];
    for (const part of PARTS) {
      const [bytes, subject] = [record[part], `${topic}-${part}`];
      if (bytes === null || (await unlessMissing(registry.versions(subject))) === null) continue;
      const id = readFramed(part, bytes, record.headers)?.id;
      const about = `Topic ${topic} has the subject ${subject}, but this ${part}`;
      if (id === undefined) {
        warnings.push(
          `${about} has no schema: consumers that expect one will fail on it. Choose Schema to encode JSON.`,
        );
        continue;
      }
      const read = await new RecordDecoder(registry, clock).decode(part, bytes, record.headers, { topic });
      if (read.kind === "unread") warnings.push(`${about} cannot be decoded: ${read.reason}.`);
      else if (!(await versionsWithId(registry, id, subject)).some((version) => version.subject === subject))
        warnings.push(`${about} uses schema ${id}, which is not a version of that subject.`);
    }
    return warnings;
  };
  const warnings = await withClusterRegistry(client, (registry) =>
    within(clock, SCHEMA_TIMES.registryMs, nullOnError(check(registry)), null),
  );
  return (
    warnings ?? ["The schema registry did not respond, so the record was not checked against the topic's subjects."]
  );
}
