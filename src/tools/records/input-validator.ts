/** Detects records that `kontiki produce` would lose or misinterpret, before they are sent. */
import { UserError } from "../../client/cluster/errors.js";
import type { TopicLimits } from "../../client/producer/topic-limit-checks.js";
import { counted } from "../../platform/base/plurals.js";
import type { NewRecord } from "../../protocol/records/build-batch.js";
import { PartitionerCheck } from "./partitioner-check.js";
import type { RecordOptions } from "./line-records.js";
import type { Line, Saved } from "./chunk-sender.js";

/** Compares lines with the schema registry, and reports each problem as text that follows "3 records: ". */
export type SchemaCheck = (lines: readonly Line[], reject: (line: number, problem: string) => void) => Promise<void>;

const TOPICS_MAX = 5;
const UNCOMMITTED =
  "transaction, but would be loaded as committed. Save with --isolation-level read_committed, or use --uncommitted skip or --uncommitted write";

export class InputValidator {
  /** Keyed by the problem's text. There is a fixed number of texts, so the map is bounded. */
  readonly #problems = new Map<string, { count: number; readonly first: number }>();
  readonly #placement: PartitionerCheck;
  readonly #inputTopics = new Set<string>();
  #hasNotedUnknown = false;

  constructor(
    private readonly options: RecordOptions & {
      readonly schemas?: SchemaCheck | undefined;
      readonly note?: (text: string) => void;
    },
    private readonly target: TopicLimits & { readonly partitionCount: number },
  ) {
    this.#placement = new PartitionerCheck(target.partitionCount);
  }

  async add(lines: readonly Line[], nowMs: number): Promise<void> {
    for (const { number, record, saved } of lines) if (record && saved) this.#addSaved(number, record, saved, nowMs);
    await this.options.schemas?.(lines, (line, problem) => this.#reject(line, problem));
  }

  /**
   * @param noun the unit in which the input is numbered, such as "line"
   * @param advice returns text to append to the error
   * @throws UserError listing all problems found so far
   */
  verify(noun: string, advice?: () => string): void {
    const problems = Array.from(
      this.#problems,
      ([text, { count, first }]) =>
        `${counted(count, "record")} (${count > 1 ? "first: " : ""}${noun} ${first}): ${text}`,
    );
    if (this.#isStrict) problems.push(...this.#splitKeys(), ...this.#mergedTopics());
    if (problems.length > 0) throw new UserError(problems.concat(advice?.() ?? []).join("\n  "));
  }

  /** Without compaction, repartitioning and merging topics lose no data and are common for archives, so only warn. */
  warnings(): readonly string[] {
    if (this.#isStrict) return [];
    // LineRecords has already warned about a smaller target.
    return [...(this.#placement.exceedsTarget ? [] : this.#splitKeys()), ...this.#mergedTopics()];
  }

  /** Lines that name no source topic were not saved by a consumer, so their author has chosen the partitions. */
  get #isStrict(): boolean {
    return this.target.needsKeys && this.#inputTopics.size > 0;
  }

  /** Unreadable topic settings cause only a warning, because producing requires just the Write permission. */
  #noteUnknownSettings({ fields, topic }: Saved): void {
    const { options, target } = this;
    const skipped = [
      fields["timestamp"] != null &&
        options.timestamp === undefined &&
        "retention deletes records with the saved timestamps (--timestamp now or keep)",
      topic !== undefined &&
        options.partition === undefined &&
        "the topic is compacted, which requires each key to be in one partition (--partition auto or keep)",
    ].filter((text) => text !== false);
    if (skipped.length === 0) return;
    this.#hasNotedUnknown = true;
    options.note?.(
      `cannot read the settings of ${target.topic}, which requires the DescribeConfigs permission: not checking whether ${skipped.join(", or whether ")}`,
    );
  }

  #addSaved(line: number, { key, timestamp }: NewRecord, saved: Saved, nowMs: number): void {
    const { options, target } = this;
    if (target.isUnknown && !this.#hasNotedUnknown) this.#noteUnknownSettings(saved);
    if (saved.topic !== undefined && this.#inputTopics.size <= TOPICS_MAX) this.#inputTopics.add(saved.topic);
    if (saved.partition !== undefined && options.partition === undefined)
      this.#placement.add(key, saved.partition, saved.isKeyChanged);
    if (saved.transaction !== undefined && options.uncommitted === undefined)
      this.#reject(line, `saved from ${saved.transaction === "aborted" ? "an aborted" : "a pending"} ${UNCOMMITTED}`);
    const isExpired = !target.isLogAppendTime && timestamp >= 0 && nowMs - timestamp > target.retentionMs;
    if (isExpired && options.timestamp === undefined)
      this.#reject(
        line,
        `older than the retention.ms of ${target.topic}, and may be deleted within minutes. Run "kontiki topics alter ${target.topic} --config retention.ms=-1" first, or use --timestamp now; --timestamp keep accepts the deletion`,
      );
  }

  #splitKeys(): readonly string[] {
    const [{ misplaced }, { topic, partitionCount, needsKeys }] = [this.#placement, this.target];
    if (misplaced === 0) return [];
    const effect = needsKeys ? "compaction never replaces the loaded values" : "consumers may read a key out of order";
    return [
      `at least ${counted(misplaced, "record")}: the saved partition is not where producers put that key among the ${partitionCount} partitions of ${topic}, so ${effect}. --partition auto places records by key, as the Java client does; --partition keep accepts the saved partitions`,
    ];
  }

  #mergedTopics(): readonly string[] {
    if (this.#inputTopics.size < 2 || this.options.mergeTopics === true) return [];
    const names = Array.from(this.#inputTopics, (name, i) => (i < TOPICS_MAX ? JSON.stringify(name) : "…")).join(", ");
    const effect = this.target.needsKeys ? ", where equal keys replace each other" : "";
    return [
      `records of several topics (${names}) are all written to ${this.target.topic}${effect}. Use --only-topic NAME to load one topic, or --merge-topics to load all`,
    ];
  }

  #reject(line: number, text: string): void {
    const problem = this.#problems.get(text) ?? { count: 0, first: line };
    problem.count++;
    this.#problems.set(text, problem);
  }
}
