/** Collects the inputs of the client history (requests, logs and topics) since the cluster's start or last restore. */
import { offset } from "../../platform/base/branded-id-types.js";
import { effectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import type { BrokerNumberName } from "../../controller/metadata/broker-settings.js";
import { leaderOf, readAll } from "./read-partitions.js";
import type { Evidence, Exchange, PartitionContent, PartitionLog, TopicFacts } from "./recorded-traffic-types.js";
import { partitionsOf } from "./wait-until-stable.js";
import type { SimulatedNodes } from "./simulated-nodes.js";

const READ_BYTES = 16 * 1024 * 1024;
/** The interval for checking whether `advance` has reached its target time. */
const ADVANCE_CHECK_MS = 5;

export class HistoryCollector {
  /**
   * Requests from before this recording began: clients queued during a restore are served before `restore` resolves.
   */
  readonly #underWay: readonly Exchange[];
  readonly #beganMs: number;
  readonly #endsBefore: Evidence["endsBefore"];
  readonly #advances: Evidence["advances"][number][] = [];

  constructor(
    private readonly nodes: SimulatedNodes,
    private readonly before: readonly PartitionContent[],
  ) {
    this.#underWay = sinceLastStarts(nodes);
    nodes.wire.forget();
    for (const { config } of nodes.all.slice(0, 1)) nodes.seen.begin(nodes.image, config);
    this.#beganMs = Math.min(nodes.clock.wallMs(), nodes.runner.real.wallMs());
    this.#endsBefore = [...partitionsOf(nodes.image)].map(({ partition }) => ({
      topicId: partition.topicId,
      partition: partition.index,
      end: leaderOf(nodes, partition)?.replica.log.end ?? Infinity,
    }));
  }

  /** Records the start of an `advance` and watches for its end. Clients keep running while the clock moves in steps. */
  noteAdvance(byMs: number): void {
    const { clock, runner } = this.nodes;
    const advance = { atMs: runner.real.nowMs(), untilMs: Infinity, byMs };
    const targetMs = clock.nowMs() + byMs;
    const check = () => {
      if (clock.nowMs() < targetMs) runner.real.after(ADVANCE_CHECK_MS, check);
      else advance.untilMs = runner.real.nowMs();
    };
    this.#advances.push(advance);
    check();
  }

  async evidence(): Promise<Evidence> {
    const { nodes } = this;
    // Clients keep running, so the order matters: the logs then contain every write acknowledged by `nowMs`, and the
    // exchanges contain every write in the logs.
    const nowMs = nodes.runner.real.nowMs();
    const after = (await readAll(nodes)).flatMap((content) => wholeLog(nodes, content) ?? []);
    const exchanges = [...this.#underWay, ...nodes.wire.exchanges()].map((exchange) => ({ ...exchange }));
    const setting = (name: BrokerNumberName) =>
      Math.min(...nodes.all.map(({ broker, config }) => (broker?.services.settings ?? config.settings).number(name)));
    return {
      exchanges,
      before: this.before,
      endsBefore: this.#endsBefore,
      after,
      topics: nodes.seen.topics.map((topic) => (lingers(nodes, topic) ? { ...topic, deletedMs: nowMs } : topic)),
      retained: retained(nodes, this.#beganMs),
      advances: this.#advances,
      producerExpirationMs: setting("producer.id.expiration.ms"),
      offsetsRetentionMs: setting("offsets.retention.minutes") * 60_000,
      nowMs,
    };
  }
}

function sinceLastStarts({ all, wire }: SimulatedNodes): readonly Exchange[] {
  try {
    return wire.exchanges().filter(({ broker }) => broker.start === all[broker.id - 1]?.machine.starts);
  } catch {
    return []; // the previous history was too long to be kept
  }
}

/** Whether a frozen or isolated broker still has this deleted topic in its metadata, and may serve it by name. */
function lingers({ all }: SimulatedNodes, { id, deletedMs }: TopicFacts): boolean {
  return deletedMs < Infinity && all.some(({ metadata }) => (metadata?.image.topicById(id) ?? null) !== null);
}

/** Returns the topics that have no size limit and whose retention time exceeds the length of the history. */
function retained({ clock, image, runner, running }: SimulatedNodes, beganMs: number): Evidence["retained"] {
  const defaults = running.find(({ broker }) => broker !== null)?.broker?.services.settings.defaults;
  if (defaults === undefined) return [];
  const wallMs = Math.max(clock.wallMs(), runner.real.wallMs() + clock.aheadMs);
  return [...image.topics()].flatMap(({ id, name }) => {
    const settings = effectiveTopicSettings(image, name, defaults);
    const sinceMs = wallMs - settings.number("retention.ms");
    return settings.number("retention.bytes") < 0 && sinceMs < beganMs ? [{ topicId: id, sinceMs }] : [];
  });
}

/** Adds the batches above the high watermark. Returns null if the leader has changed since `content` was read. */
function wholeLog(nodes: SimulatedNodes, content: PartitionContent): PartitionLog | null {
  const replica = leaderOf(nodes, { topicId: content.topicId, index: content.partition })?.replica;
  if (replica?.epoch !== content.leaderEpoch || replica.log.start > content.end) return null;
  const { log } = replica;
  const uncommitted: Uint8Array[] = [];
  for (let next = offset(content.end); next < log.writtenEnd;) {
    const plan = log.plan(next, { maxBytes: READ_BYTES, upTo: log.writtenEnd, wholeFirstBatch: true });
    if (plan.bytes === 0) break;
    const read = log.readNow(plan);
    uncommitted.push(Buffer.concat(read.parts));
    read.release();
    next = plan.next;
  }
  return { ...content, uncommitted };
}
