/** Runs `kontiki consume`: its lines, its output, and how it is stopped. */
import { visible, visibleBytes } from "../../platform/base/terminal-text.js";
import { exit, isReaderGone, onStopSignal, printFully, terminalColumns } from "../../platform/host/process/process.js";
import { errorMessage } from "../../platform/base/realm.js";
import { UserError } from "../../client/cluster/errors.js";
import { consume, type Consumed, type ConsumeOptions, jsonOf, textOf } from "../../tools/records/consume.js";
import { formatLine, type LineFormat } from "../../tools/records/line-format.js";
import { printLine } from "../output/note.js";
import { type ClusterOptions, inWorld, withCluster } from "../run-command.js";

export interface LineOptions {
  readonly json?: boolean;
  readonly format?: LineFormat;
  readonly keySeparator?: string;
  readonly nullMarker?: string;
  readonly raw?: boolean;
}

export type Given = ClusterOptions & ConsumeOptions & LineOptions;

/** The reader of our output has ended, such as `head`. */
class OutputClosed extends Error {}

export async function runConsume(topics: readonly string[], options: Given): Promise<void> {
  const lineOf = linesFor(options, terminalColumns() !== null);
  const show = (records: readonly Consumed[]) =>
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
        return consume(client, topics, { ...options, stop }, { show, note: printLine });
      },
      inWorld,
    );
  } catch (error) {
    if (!(error instanceof OutputClosed)) throw error;
  }
  exit(0);
}

/** On a terminal, the control characters of records are shown and not obeyed, unless `raw` is set. */
export function linesFor(options: LineOptions, isTerminal: boolean): (record: Consumed) => Uint8Array {
  const { json, format, keySeparator = null, nullMarker, raw = false } = options;
  const isEscaped = isTerminal && !raw;
  const shown = (bytes: Uint8Array) => (isEscaped ? Buffer.from(visibleBytes(bytes)) : bytes);
  if (json && isEscaped) return (record) => Buffer.from(visible(Buffer.from(jsonOf(record.topic, record)).toString()));
  if (json) return (record) => jsonOf(record.topic, record);
  if (format !== undefined) return (record) => formatLine(format, record, nullMarker, shown);
  if (raw && !isTerminal) return ({ value }) => value ?? new Uint8Array(0);
  return ({ key, value }) => textOf({ key: key && shown(key), value: value && shown(value) }, keySeparator, nullMarker);
}
