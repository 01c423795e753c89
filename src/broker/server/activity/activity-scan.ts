/**
 * One request's scan of topics, replicas and groups. It filters by the client's permissions, and yields so that other
 * clients are served.
 */
import type { MetadataImage, TopicImage } from "../../../controller/metadata/image-interfaces.js";
import type { Slice } from "../../../platform/world/time-slices.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

export class ActivityScan {
  readonly image: MetadataImage;
  readonly nowMs: number;
  visited = 0;
  readonly #slice: Slice;

  /** @param names topic names, or null for all topics */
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

  /** The requested topics that exist and that the client may describe. */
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
