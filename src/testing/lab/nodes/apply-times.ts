/**
 * Records when this node applied metadata changes. The times are queried later, so reporting does not affect timing.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage, ImageChanges } from "../../../controller/metadata/image-interfaces.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";

/** The name prefix of the topics whose apply times are recorded. */
export const PROBE = "probe-";
/** The maximum number of applied batches whose times are kept. */
const MOMENTS_MAX = 100_000;
/** The maximum number of partition epochs recorded per probe topic. */
const STATES_MAX = 1_000;

export class ApplyTimes {
  readonly #probes = new Map<string, number>();
  /** The partition epochs of each probe topic's first partition, with their apply times, in order. */
  readonly #states = new Map<string, { readonly atMs: number; readonly epoch: number }[]>();
  #counts: { readonly atMs: number; readonly topics: number }[] = [];
  readonly #more: Signal;

  constructor(
    readonly world: World,
    readonly nowMs: () => number,
  ) {
    this.#more = new Signal(world);
  }

  note(
    image: Pick<MetadataImage, "topicById" | "topicCount">,
    { topicsCreated, partitions }: Pick<ImageChanges, "topicsCreated" | "partitions">,
  ): void {
    const atMs = this.nowMs();
    for (const id of partitions.keys()) this.#noteState(image, id, atMs);
    if (topicsCreated.size === 0) return this.#more.notify();
    for (const id of topicsCreated) {
      const name = image.topicById(id)?.name ?? "";
      if (name.startsWith(PROBE)) this.#probes.set(name, atMs);
    }
    if (this.#counts.length >= MOMENTS_MAX) this.#counts = this.#counts.slice(MOMENTS_MAX / 2);
    this.#counts.push({ atMs, topics: image.topicCount });
    this.#more.notify();
  }

  #noteState(image: Pick<MetadataImage, "topicById">, id: Uuid, atMs: number): void {
    const topic = image.topicById(id);
    if (topic?.name.startsWith(PROBE) !== true) return;
    const epoch = topic.partition(0)?.partitionEpoch ?? 0;
    const states = this.#states.get(topic.name);
    if (states === undefined) this.#states.set(topic.name, [{ atMs, epoch }]);
    else if (states.length < STATES_MAX) states.push({ atMs, epoch });
  }

  partition(name: string, epoch: number, withinMs: number): Promise<number | null> {
    return this.#await(withinMs, () => this.#states.get(name)?.find((one) => one.epoch >= epoch)?.atMs);
  }

  topic(name: string, withinMs: number): Promise<number | null> {
    return this.#await(withinMs, () => this.#probes.get(name));
  }

  count(topics: number, withinMs: number): Promise<number | null> {
    return this.#await(withinMs, () => this.#counts.find((one) => one.topics >= topics)?.atMs);
  }

  /** Returns the time of the first applied batch after which `isDone` holds. */
  when(isDone: () => boolean, withinMs: number): Promise<number | null> {
    return this.#await(withinMs, () => (isDone() ? this.nowMs() : undefined));
  }

  async #await(withinMs: number, find: () => number | undefined): Promise<number | null> {
    const untilMs = this.world.clock.nowMs() + withinMs;
    for (;;) {
      const found = find();
      if (found !== undefined) return found;
      const leftMs = untilMs - this.world.clock.nowMs();
      if (leftMs <= 0) return null;
      await this.#more.wait(leftMs);
    }
  }
}
