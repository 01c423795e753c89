/** One request's walk over topics, replicas and groups: what its client may see, and pauses in which other clients are served. */
import type { MetadataImage, TopicImage } from "../../../controller/metadata/image.js";
import type { Slice } from "../../../platform/world/slices.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../services.js";

export class Walk {
  readonly image: MetadataImage;
  readonly nowMs: number;
  visited = 0;
  readonly #slice: Slice;

  /** @param names of topics; null: all */
  constructor(
    readonly services: BrokerServices,
    readonly context: RequestContext,
    readonly names: readonly string[] | null,
  ) {
    this.image = services.coordination.image;
    this.nowMs = services.world.clock.wallMs();
    this.#slice = services.world.slices.task("DescribeActivity");
  }

  shows(topic: string): boolean {
    return this.context.could("describe", "topic", topic);
  }

  /** Those that were asked for, exist, and may be shown. */
  topics(): readonly TopicImage[] {
    const { image, names } = this;
    const asked = names === null ? [...image.topics()] : [...new Set(names)].flatMap((name) => image.topic(name) ?? []);
    return asked.filter(({ name }) => this.shows(name));
  }

  /** @returns whether it is time to `pause` */
  visit(count = 1): boolean {
    this.visited += count;
    return this.#slice.isOver(count);
  }

  pause(): Promise<void> {
    return this.#slice.next();
  }
}
