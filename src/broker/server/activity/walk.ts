/** One request's walk over topics, replicas and groups: what its client may see, and pauses in which other clients are served. */
import type { MetadataImage, TopicImage } from "../../../controller/metadata/image.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../services.js";

/** About two milliseconds. */
const PAUSE_AFTER = 2_000;

export class Walk {
  readonly image: MetadataImage;
  readonly nowMs: number;
  visited = 0;
  #pausedAt = 0;

  /** @param names of topics; null: all */
  constructor(
    readonly services: BrokerServices,
    readonly context: RequestContext,
    readonly names: readonly string[] | null,
  ) {
    this.image = services.coordination.image;
    this.nowMs = services.world.clock.wallMs();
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
    return (this.visited += count) - this.#pausedAt >= PAUSE_AFTER;
  }

  pause(): Promise<void> {
    this.#pausedAt = this.visited;
    return this.services.world.clock.yield();
  }
}
