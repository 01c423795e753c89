/** `kontiki produce` on a terminal: reads standard input or files, and shows progress. */
import { exit, onStopSignal, printError } from "../../platform/host/process/args-env-stdio.js";
import { rereadableInput } from "../../platform/host/terminal/stdin-type-detection.js";
import { hasRegistry } from "../../client/schemas/cluster-transport.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { thousands } from "../../platform/base/plurals.js";
import type { Moment } from "../../platform/format/times.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { errorName } from "../../protocol/wire/errors.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { produce, type ProduceOptions } from "../../tools/records/produce.js";
import type { SchemaChoice } from "../../tools/schemas/record-encoder.js";
import type { RegistryOptions } from "../commands/schema-registry-options.js";
import { openInput, readInput } from "../standard-input.js";
import { readFileOf } from "../../tools/common/input-file.js";
import { withProgress } from "../output/live-line.js";
import { note } from "../output/stderr-messages.js";
import type { CommandResult } from "../../tools/common/command-result.js";

const STOPPED = 130; // the conventional exit code after Ctrl-C

/** More than a broker accepts in one request with the default socket.request.max.bytes of 100 MiB. */
const FILE_MAX_BYTES = 256 * 1024 * 1024;

export interface ProduceWords
  extends RegistryOptions, Pick<ProduceOptions, "uncommitted" | "onlyTopic" | "mergeTopics" | "requireKey"> {
  readonly deleteSchemas?: boolean;
  readonly keepBytes?: boolean;
  readonly create?: boolean;
  readonly keySeparator?: string;
  readonly key?: string;
  readonly nullValues?: boolean;
  readonly nullMarker?: string;
  /** Files to send as one record each, instead of the lines of standard input. */
  readonly file?: readonly string[];
  readonly inputFormat?: ProduceOptions["format"];
  readonly header?: ProduceOptions["headers"];
  readonly partition?: ProduceOptions["partition"];
  readonly timestamp?: Moment | "now" | "keep";
  readonly compression?: ProduceOptions["codec"];
  /** `true` selects the topic's default subject. */
  readonly schema?: SchemaChoice | true;
  readonly keySchema?: SchemaChoice | true;
  readonly message?: string;
  readonly keyMessage?: string;
  readonly rawValues?: boolean;
  readonly skipRule?: readonly string[];
  readonly allowIncomplete?: boolean;
}

export async function produceFromInput(
  client: KafkaClient,
  topic: string,
  words: ProduceWords,
): Promise<CommandResult> {
  const { keySeparator = null, key, nullValues: emptyValue = false, nullMarker: marker = null, file: files } = words;
  if (keySeparator?.includes("\n"))
    throw new UsageError("--key-separator: must not contain a line break, because each line is a record");
  const isForLines = keySeparator !== null || emptyValue || marker !== null || files !== undefined;
  if (words.inputFormat === "json" && isForLines)
    throw new UsageError(
      "--input-format json reads keys, values and nulls from the lines of standard input: remove --key-separator, --null-values, --null-marker and --file",
    );
  const timestamp = timestampOf(words.timestamp, client.connectOptions.clock.wallMs());
  // Node replaces invalid UTF-8 in arguments with U+FFFD before the program sees them.
  const texts = [key, ...(words.header ?? []).map(({ value }) => value && Buffer.from(value).toString())];
  if (texts.some((text) => text?.includes("\ufffd")))
    throw new UsageError(
      'bytes in --key and --header that are not UTF-8 would be stored as U+FFFD: use --input-format json with {"base64": "…"}',
    );
  if (topic === SCHEMAS_TOPIC && words.deleteSchemas !== true) {
    const { requireSchemaConsent, schemaLossByWriting } =
      await import("../../tools/common/schemas-topic-deletion-guard.js");
    requireSchemaConsent(await schemaLossByWriting(client, topic), words);
  }
  const encoder = await encoderOf(client, topic, words);
  const input = files === undefined ? openInput() : null;
  if (words.create === true) await createIfMissing(client, topic, words.inputFormat === "json");
  const typed = input?.kind === "typed";
  if (typed) printError("Type one record per line; Ctrl-D ends the input\n");
  const stop = new Promise<void>((resolve) => {
    let asked = false;
    onStopSignal(() => {
      if (asked) exit(STOPPED);
      asked = true;
      resolve();
    });
  });
  const file = words.inputFormat === "json" ? rereadableInput() : null;
  const { uncommitted, onlyTopic, requireKey } = words;
  const mergeTopics = words.mergeTopics === true || [onlyTopic].flat().length > 1;
  return withProgress((line) =>
    withSchemaCheck(client, topic, words, line.warn, (schemas) =>
      produce(client, topic, (file ?? input)?.bytes ?? wholeFiles(files ?? []), {
        ...{ uncommitted, onlyTopic, mergeTopics, requireKey, schemas, reread: file?.reread },
        keySeparator,
        key: key === undefined ? undefined : Buffer.from(key),
        nulls: emptyValue || marker !== null ? { emptyValue, marker } : undefined,
        whole: files !== undefined,
        format: words.inputFormat,
        headers: words.header,
        partition: words.partition,
        timestamp,
        codec: words.compression,
        encoder,
        note: line.warn,
        stop,
        onProgress(lines, size) {
          if (!typed) line.show(() => `${thousands(lines)} records acknowledged, ${(size / 1e6).toFixed(1)} MB`);
        },
      }),
    ),
  );
}

async function withSchemaCheck<T>(
  client: KafkaClient,
  topic: string,
  words: ProduceWords,
  warn: (text: string) => void,
  run: (check: ProduceOptions["schemas"]) => Promise<T>,
): Promise<T> {
  const isRegistryKnown = hasRegistry(client) || (words.registry ?? "") !== "";
  if (words.keepBytes === true || (!isRegistryKnown && words.inputFormat !== "json")) return run(undefined);
  const { schemaCheck } = await import("../../tools/records/schema-check.js");
  const encoded = { key: words.keySchema, value: words.schema };
  const parts = (["key", "value"] as const).filter((part) => encoded[part] === undefined);
  const runWith = (registry: RegistryClient | null) =>
    run(schemaCheck(registry, client.connectOptions.clock, { topic, parts, note: warn }));
  if (!isRegistryKnown) return runWith(null);
  return (await import("../connect/open-schema-registry.js")).withRegistryOf(client, words, runWith);
}

async function encoderOf(client: KafkaClient, topic: string, words: ProduceWords): Promise<ProduceOptions["encoder"]> {
  const { schema, keySchema, message, keyMessage, rawValues, skipRule: skipRules, allowIncomplete } = words;
  if (message !== undefined && schema === undefined) throw new UsageError("--message requires --schema");
  if (keyMessage !== undefined && keySchema === undefined) throw new UsageError("--key-message requires --key-schema");
  if (keySchema !== undefined && (words.key ?? words.keySeparator) === undefined && words.inputFormat !== "json")
    throw new UsageError("--key-schema requires keys: use --key-separator, --key or --input-format json");
  if (schema === undefined && keySchema === undefined) return undefined;
  const { withRegistryOf } = await import("../connect/open-schema-registry.js");
  const { partEncoder, recordEncoder } = await import("../../tools/schemas/record-encoder.js");
  return withRegistryOf(client, words, async (registry) => {
    const encoderFor = (part: string, given: SchemaChoice | true | undefined, name: string | undefined) => {
      const usual = `${topic}-${part}`;
      const choice = given === true ? { subject: usual, version: null } : given;
      return choice === undefined
        ? null
        : partEncoder(registry, { ...choice, message: name, usual, rawValues, skipRules, allowIncomplete, warn: note });
    };
    return recordEncoder({
      key: await encoderFor("key", keySchema, keyMessage),
      value: await encoderFor("value", schema, message),
    });
  });
}

/** @throws UsageError */
function timestampOf(given: ProduceWords["timestamp"], nowMs: number): ProduceOptions["timestamp"] {
  if (typeof given !== "object") return given;
  const timestamp = Math.round("agoMs" in given ? nowMs - given.agoMs : given.sinceMs);
  if (timestamp < 0) throw new UsageError("--timestamp: must not be before 1970");
  return timestamp;
}

async function createIfMissing(client: KafkaClient, topic: string, isLoad: boolean): Promise<void> {
  const [known] = (await client.metadata([topic])).topics;
  if (errorName(known?.errorCode ?? 0) !== "UNKNOWN_TOPIC_OR_PARTITION") return;
  const { createTopic, TopicExists } = await import("../../tools/cluster/topics.js");
  try {
    note((await createTopic(client, topic, { partitions: -1, replicas: -1, configs: [] })).text);
    if (isLoad)
      note(
        `${topic} has the cluster's default retention and cleanup policy, which may differ from the exported topic's`,
      );
  } catch (error) {
    if (!(error instanceof TopicExists)) throw error; // another client may have just created the topic
  }
}

/** Reads the files one at a time, to limit memory use. @param paths `-` is standard input @throws UsageError */
async function* wholeFiles(paths: readonly string[]): AsyncGenerator<Uint8Array, void, void> {
  for (const path of paths)
    yield path === "-" ? await readInput(FILE_MAX_BYTES) : readFileOf("--file", path, FILE_MAX_BYTES);
}
