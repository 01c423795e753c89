/** Runs `kontiki consume`: record formatting, output and shutdown. */
import { visible, visibleBytes } from "../../platform/base/escape-control-characters.js";
import {
  exit,
  isReaderGone,
  onStopSignal,
  printFully,
  terminalColumns,
} from "../../platform/host/process/args-env-stdio.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { MapEntries } from "../../protocol/schemas/schema-format-interface.js";
import { UserError } from "../../client/cluster/errors.js";
import { consume, type ConsumeOptions, jsonOf, textOf } from "../../tools/records/consume.js";
import {
  decodedIn,
  formatLine,
  jsonOrBytes,
  type LineFormat,
  type Printed,
} from "../../tools/records/consume-format-string.js";
import type { Select } from "../../tools/records/fetch-records.js";
import type { ConsumeFilter } from "../../tools/records/where/consume-filter.js";
import { idleTimeout } from "../../tools/records/idle-timeout.js";
import { OutputWarnings } from "../../tools/records/output-warnings.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import type { RegistryOptions } from "../commands/schema-registry-options.js";
import { withRegistryIfAny } from "../connect/open-schema-registry.js";
import { note, printLine } from "../output/stderr-messages.js";
import { type ClusterOptions, inWorld, withCluster } from "../run-cluster-command.js";

export interface LineOptions {
  readonly json?: boolean;
  readonly format?: LineFormat;
  readonly keySeparator?: string;
  readonly nullMarker?: string;
  readonly raw?: boolean;
  readonly decode?: boolean;
}

export type Given = ClusterOptions &
  ConsumeOptions &
  LineOptions &
  RegistryOptions & {
    readonly key?: string | readonly string[];
    readonly where?: string | readonly string[];
    readonly mapEntries?: MapEntries;
    readonly isLevelNamed?: boolean;
    /** Ends the command once no record has arrived for this long. */
    readonly idleMs?: number;
  };

/** The conventional exit code after Ctrl-C. */
const STOPPED = 130;

/** Thrown when the process that reads the output, such as `head`, has exited. */
class OutputClosed extends Error {}

export async function runConsume(topics: readonly string[], options: Given): Promise<void> {
  const where = options.where === undefined ? null : await parseFilter([options.where].flat());
  const isFiltered = where !== null || options.key !== undefined;
  const keys = [options.key]
    .flat()
    .map((key) => JSON.stringify(key))
    .join(" or ");
  const lineOf = linesFor(options, terminalColumns() !== null);
  const parts = decodedParts(options);
  const isPlain = !options.json && !options.raw && options.format === undefined && terminalColumns() === null;
  const decoded = (["key", "value"] as const).filter((part) => parts[part]);
  const notes = new OutputWarnings(
    { isLevelNamed: options.isLevelNamed ?? false, decoded, lines: isPlain ? options : null },
    note,
  );
  const isBounded = !options.follow || options.until !== undefined;
  let printed = 0;
  const show = (records: readonly Printed[]) => {
    for (const record of records) notes.add(record);
    printed += records.length;
    return printFully(Buffer.concat(records.map(lineOf))).catch((error: unknown) => {
      throw isReaderGone(error)
        ? new OutputClosed()
        : new UserError(`cannot write the records: ${errorMessage(error)}`);
    });
  };
  // A group member commits its offsets and leaves the group before exiting. A second signal exits immediately.
  let onSignal: () => void = () => {
    where?.report();
    if (isBounded) printLine("stopped before the end: the output is incomplete");
    exit(isBounded ? STOPPED : 0);
  };
  onStopSignal(() => onSignal());
  const untilSignal = () =>
    new Promise<void>((resolve) => {
      onSignal = () => {
        onSignal = () => exit(1);
        resolve();
      };
    });
  try {
    await withCluster(
      options,
      isBounded ? "read" : "leaders",
      (client) => {
        const idle = options.idleMs === undefined ? null : idleTimeout(client.connectOptions.clock, options.idleMs);
        const stop = Promise.race([
          ...(idle ? [idle.expired] : []),
          ...(options.group === undefined ? [] : [untilSignal()]),
        ]);
        const read = async (shown: typeof show, registry: RegistryClient | null = null) => {
          let hasSkipped = false;
          const select = isFiltered
            ? await selection(client, registry, where, options, () => (hasSkipped = true))
            : undefined;
          await consume(
            client,
            topics,
            { ...options, stop, select },
            { show: idle?.watch(shown) ?? shown, note: printLine },
          );
          where?.finish();
          if (hasSkipped) throw new UserError("--key has skipped records: the output may be incomplete");
          if (isFiltered && printed === 0) note(`found no record ${where ? "that matches" : `with the key ${keys}`}`);
        };
        if (decoded.length === 0 && (!isFiltered || options.decode === false)) return read(show);
        return withRegistryIfAny(client, options, async (registry) => {
          if (registry === null) return read(show);
          const { decoding } = await import("../../tools/schemas/decode-consumed-records.js");
          return read(decoding(registry, client.connectOptions.clock, parts, { show, note }, options), registry);
        });
      },
      inWorld,
    );
  } catch (error) {
    where?.report();
    if (!(error instanceof OutputClosed)) throw error;
  }
  exit(0);
}

async function parseFilter(texts: readonly string[]): Promise<ConsumeFilter> {
  const { ConsumeFilter } = await import("../../tools/records/where/consume-filter.js");
  // Each expression is parsed alone first, so that a syntax error points into the text as it was typed.
  const [first, second] = texts.map((text) => new ConsumeFilter(text, note));
  if (first !== undefined && second === undefined) return first;
  return new ConsumeFilter(texts.map((text) => `(${text}\n)`).join(" && "), note); // the newline ends a comment
}

async function selection(
  { connectOptions: { clock } }: KafkaClient,
  registry: RegistryClient | null,
  where: ConsumeFilter | null,
  { key, mapEntries }: Given,
  onKeySkipped: () => void,
): Promise<Select | undefined> {
  const { keyFilter } = await import("../../tools/records/key-filter.js");
  const { RecordDecoder } = await import("../../tools/schemas/record-decoder.js");
  const decoder = registry && new RecordDecoder(registry, clock);
  const byKey = key === undefined ? undefined : keyFilter(key, decoder, note, mapEntries, onKeySkipped);
  const byFields = where?.select(clock, decoder, mapEntries);
  return byKey && byFields ? async (records) => byFields(await byKey(records)) : (byKey ?? byFields);
}

/**
 * Selects the record parts to decode with their schema. Output that scripts need byte for byte is not decoded: --raw,
 * and all --format tokens except the two for decoded data.
 */
export function decodedParts({ json, format, keySeparator, raw, decode }: LineOptions) {
  if (decode === false) return { key: false, value: false };
  if (json) return { key: true, value: true };
  if (format !== undefined) return decodedIn(format);
  return { key: keySeparator !== undefined, value: raw !== true };
}

/** Returns the record formatter. On a terminal, control characters are escaped unless `raw` is set. */
export function linesFor(options: LineOptions, isTerminal: boolean): (record: Printed) => Uint8Array {
  const { json, format, keySeparator = null, nullMarker, raw = false } = options;
  const isEscaped = isTerminal && !raw;
  const shown = (bytes: Uint8Array) => (isEscaped ? Buffer.from(visibleBytes(bytes)) : bytes);
  if (json && isEscaped) return (record) => Buffer.from(visible(Buffer.from(jsonOf(record.topic, record)).toString()));
  if (json) return (record) => jsonOf(record.topic, record);
  if (format !== undefined) return (record) => formatLine(format, record, nullMarker, shown);
  if (raw && !isTerminal) return ({ value }) => value ?? new Uint8Array(0);
  return (record) => {
    const [key, value] = [
      jsonOrBytes(record.decoded?.key, record.key),
      jsonOrBytes(record.decoded?.value, record.value),
    ];
    return textOf({ key: key && shown(key), value: value && shown(value) }, keySeparator, nullMarker);
  };
}
