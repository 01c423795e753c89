/**
 * `kontiki produce`: writes each line, or each file, as a record, exactly once and acknowledged by all in-sync
 * replicas.
 */
import { counted } from "../../platform/base/plurals.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { missingPartition, topicLimits } from "../../client/producer/topic-limit-checks.js";
import { newProducerId } from "../../client/producer/producer.js";
import type { CommandResult } from "../common/command-result.js";
import { asJsonLines } from "./json-to-json-lines.js";
import { BadLine } from "./parse-json-record.js";
import { LineRecords, type RecordOptions } from "./line-records.js";
import { InputValidator, type SchemaCheck } from "./input-validator.js";
import { type Line, ChunkSender } from "./chunk-sender.js";
import { WrittenLines } from "./written-lines.js";
import { readAhead, StopSignal } from "./read-ahead.js";
import { asUtf8Lines, linesOf, LineTooLong } from "./split-input-lines.js";
import { ResumePoint } from "./resume-point.js";

export { keyAndValue, type NullText } from "./line-records.js";

/** The limit for a line that may be larger than its record, because it is JSON or will be compressed. */
const LINE_MAX_BYTES = 256 * 1024 * 1024;

export interface ProduceOptions extends RecordOptions {
  readonly schemas?: SchemaCheck | undefined;
  /**
   * Reopens the input. If set, all JSON input is validated before any is written. Otherwise, each round is validated
   * separately.
   */
  readonly reread?: (() => AsyncIterable<Uint8Array>) | undefined;
  /** A note for the user. */
  readonly note?: (text: string) => void;
  /** Called after each round with the acknowledged records and the bytes of input so far. */
  readonly onProgress?: (records: number, bytes: number) => void;
  /**
   * Resolves when the user stops the command: no more input is read, and batches in flight get a moment to be
   * acknowledged.
   */
  readonly stop?: Promise<void>;
}

export async function produce(
  client: KafkaClient,
  topic: string,
  input: AsyncIterable<Uint8Array>,
  options: ProduceOptions,
): Promise<CommandResult> {
  const { keySeparator, partition, codec = "none", note = () => undefined, stop } = options;
  const leaders = new TopicLeaders(client, topic, "Produce");
  const tally = new WrittenLines(options.whole === true ? "file" : "line");
  const stopping = new StopSignal(stop);
  try {
    const { target, id } = await stopping.during(async () => {
      if (codec === "zstd") await initCodecs();
      await leaders.refresh();
      const partitionCount = leaders.partitions.length;
      const missing = typeof partition === "number" ? missingPartition(topic, partition, partitionCount) : null;
      if (missing !== null) throw new UserError(missing);
      return { target: { ...(await topicLimits(client, leaders)), partitionCount }, id: await newProducerId(leaders) };
    }, `stopped\n  ${tally.text()}`);
    const rounds = new ChunkSender(leaders, id, { maxBytes: target.maxBytes, codec, tally, note, stop });
    const reader = new LineRecords(options, target, note);
    const isVerbatim = codec === "none" && options.format !== "json" && options.encoder === undefined;
    const lineMaxBytes = isVerbatim ? target.maxBytes + Buffer.byteLength(keySeparator ?? "") : LINE_MAX_BYTES;
    const chunksOf = (source: AsyncIterable<Uint8Array>, onNote: typeof note) => {
      if (options.whole) return eachAlone(untilStopped(source, stopping));
      const text = asUtf8Lines(untilStopped(readAhead(source), stopping), onNote);
      return linesOf(options.format === "json" ? asJsonLines(text, () => (tally.noun = "object")) : text, lineMaxBytes);
    };
    const { clock } = client.connectOptions;
    const check = new InputValidator(options, target);
    const resume = new ResumePoint();
    const reread = options.format === "json" ? options.reread : undefined;
    let [records, bytes, linesRead] = [0, 0, 0];
    const read = async (by: LineRecords, chunk: readonly Uint8Array[], isChecked: boolean) => {
      const { lines, fault } = readUntilFault(by, chunk, linesRead + 1, clock.wallMs());
      linesRead += lines.length;
      if (!isChecked) await stopping.during(() => check.add(lines, clock.wallMs()));
      return { lines, fault: fault?.prepend(`${tally.noun} ${linesRead + 1} `) ?? null };
    };
    try {
      if (reread !== undefined) {
        const silent = new LineRecords(options, target, () => undefined);
        for await (const chunk of chunksOf(input, () => undefined)) {
          const { fault } = await read(silent, chunk, false);
          if (fault !== null) throw fault;
        }
        check.verify(tally.noun);
        linesRead = 0;
      }
      for await (const chunk of chunksOf(reread?.() ?? input, note)) {
        const { lines, fault } = await read(reader, chunk, reread !== undefined);
        check.verify(tally.noun, records > 0 ? () => resume.advice(tally) : undefined);
        await rounds.send(lines);
        records += lines.filter(({ record }) => record !== null).length;
        if (fault !== null) throw fault;
        if (options.format === "json" && reread === undefined) resume.add(lines);
        bytes += chunk.reduce((sum, line) => sum + line.length, 0);
        options.onProgress?.(records, bytes);
      }
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      // A pipe from a consumer that follows its topic always ends here, by Ctrl-C.
      if (records > 0) for (const warning of check.warnings()) note(warning);
      const limit = isVerbatim
        ? `${topic} accepts at most ${target.maxBytes} bytes (max.message.bytes, segment.bytes)`
        : "a line may have at most 256 MiB";
      const text =
        error instanceof LineTooLong ? `${tally.noun} ${linesRead + 1} is too large: ${limit}` : error.message;
      throw new UserError(`${text}\n  ${tally.text()}`, error.fault);
    }
    if (records === 0 && reader.counts.otherTopics > 0 && reader.counts.uncommitted === 0)
      throw new UserError(
        `--only-topic: no record of the input was saved from ${[options.onlyTopic].flat().join(" or ")}`,
      );
    for (const text of [...check.warnings(), ...countNotes(reader.counts, records, keySeparator)]) note(text);
    return { text: `${counted(records, "record")} acknowledged`, data: { topic, records } };
  } finally {
    leaders.close();
  }
}

function* countNotes(counts: LineRecords["counts"], records: number, keySeparator: string | null): Generator<string> {
  const { uncommitted, otherTopics, unseparated } = counts;
  if (uncommitted > 0) yield `skipped ${counted(uncommitted, "record")} of aborted or pending transactions`;
  if (otherTopics > 0) yield `skipped ${counted(otherTopics, "record")} of other topics`;
  if (unseparated === 0) return;
  const separator = `the key separator ${JSON.stringify(keySeparator)}`;
  yield unseparated === records
    ? `no line contains ${separator}: the records have no keys`
    : `${counted(unseparated, "line")} did not contain ${separator}, and got a null key: --require-key rejects such lines`;
}

/** @param first the number of the chunk's first line */
function readUntilFault(reader: LineRecords, chunk: readonly Uint8Array[], first: number, nowMs: number) {
  const lines: Line[] = [];
  try {
    for (const bytes of chunk) lines.push(reader.read(bytes, first + lines.length, nowMs));
    return { lines, fault: null };
  } catch (fault) {
    if (!(fault instanceof BadLine)) throw fault;
    return { lines, fault };
  }
}

/** Sends each file in a separate round, because files may be large. */
async function* eachAlone(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<readonly Uint8Array[], void, void> {
  for await (const chunk of chunks) yield [chunk];
}

/** Throws when stopped, so that a partial line is not mistaken for the last line. */
async function* untilStopped(
  input: AsyncIterable<Uint8Array>,
  stopping: StopSignal,
): AsyncGenerator<Uint8Array, void, void> {
  const chunks = input[Symbol.asyncIterator]();
  for (;;) {
    const next = await stopping.during(() => chunks.next());
    if (next.done === true) return;
    yield next.value;
  }
}
