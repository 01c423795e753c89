/** Runs `kontiki consume`: its lines, its output, and how it is stopped. */
import { visible, visibleBytes } from "../../platform/base/terminal-text.js";
import { exit, isReaderGone, onStopSignal, printFully, terminalColumns } from "../../platform/host/process/process.js";
import { errorMessage } from "../../platform/base/realm.js";
import { UserError } from "../../client/cluster/errors.js";
import { consume, type ConsumeOptions, jsonOf, textOf } from "../../tools/records/consume.js";
import { decodedIn, formatLine, jsonOrBytes, type LineFormat, type Printed } from "../../tools/records/line-format.js";
import type { RegistryOptions } from "../commands/registry-options.js";
import { withRegistryIfAny } from "../connect/registry.js";
import { note, printLine } from "../output/note.js";
import { type ClusterOptions, inWorld, withCluster } from "../run-command.js";

export interface LineOptions {
  readonly json?: boolean;
  readonly format?: LineFormat;
  readonly keySeparator?: string;
  readonly nullMarker?: string;
  readonly raw?: boolean;
  readonly decode?: boolean;
}

export type Given = ClusterOptions & ConsumeOptions & LineOptions & RegistryOptions;

/** The reader of our output has ended, such as `head`. */
class OutputClosed extends Error {}

export async function runConsume(topics: readonly string[], options: Given): Promise<void> {
  const lineOf = linesFor(options, terminalColumns() !== null);
  const show = (records: readonly Printed[]) =>
    printFully(Buffer.concat(records.map(lineOf))).catch((error: unknown) => {
      throw isReaderGone(error)
        ? new OutputClosed()
        : new UserError(`cannot write the records: ${errorMessage(error)}`);
    });
  // A member of a group commits and leaves first. A second signal does not wait for that.
  let onSignal: () => void = () => exit(0);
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
      "leaders",
      (client) => {
        const stop = options.group === undefined ? undefined : untilSignal();
        const read = (shown: typeof show) =>
          consume(client, topics, { ...options, stop }, { show: shown, note: printLine });
        const parts = decodedParts(options);
        if (!parts.key && !parts.value) return read(show);
        return withRegistryIfAny(client, options, async (registry) => {
          if (registry === null) return read(show);
          const { decoding } = await import("../../tools/schemas/decoding-output.js");
          return read(decoding(registry, client.reach.clock, parts, { show, note }));
        });
      },
      inWorld,
    );
  } catch (error) {
    if (!(error instanceof OutputClosed)) throw error;
  }
  exit(0);
}

/** What a script may rely on byte for byte is not decoded: --raw, and all tokens of --format but two. */
export function decodedParts({ json, format, keySeparator, raw, decode }: LineOptions) {
  if (decode === false) return { key: false, value: false };
  if (json) return { key: true, value: true };
  if (format !== undefined) return decodedIn(format);
  return { key: keySeparator !== undefined, value: raw !== true };
}

/** On a terminal, the control characters of records are shown and not obeyed, unless `raw` is set. */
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
