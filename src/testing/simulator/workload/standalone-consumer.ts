/**
 * A standalone consumer that reads all partitions of a topic from the beginning and follows new records. It also sends
 * periodic ListOffsets requests.
 */
import type { FinalPosition } from "../oracle/client-operation-history.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { Fetcher, type FetcherOptions } from "./fetcher.js";
import { listOffset } from "./list-offset.js";

const LIST_EVERY_MS = 2_500;
const RETRY_MS = 200;

export class StandaloneConsumer implements Actor {
  readonly fetcher: Fetcher;
  readonly view: MetadataCache;

  /** @param habits overrides the randomly chosen fetch options */
  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"reader">,
    habits: Partial<FetcherOptions> = {},
  ) {
    const draws = body.draws.fork("habits");
    this.view = new MetadataCache(body, [plan.topic]);
    this.fetcher = new Fetcher(body, this.view, {
      maxWaitMs: plan.maxWaitMs,
      maxBytes: draws.pick([2_000, 50_000, 1_000_000]),
      pauseMs: draws.pick([20, 100, 300]),
      sessions: draws.chance(0.6),
      readCommitted: plan.isolation === "read-committed",
      rack: plan.rack,
      ...habits,
    });
  }

  async run(): Promise<void> {
    const { world, draws } = this.body;
    await this.view.learn();
    for (const partition of this.view.partitions(this.plan.topic)) {
      const begin = async () => {
        for (;;) {
          const start = await listOffset(this.body, this.view, partition, "earliest");
          if (start !== null) return this.fetcher.add(partition, start);
          await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
        }
      };
      world.own(begin(), "where to begin to read");
    }
    world.own(this.#ask(), "asking for offsets");
    if (this.plan.replayEveryMs !== undefined) world.own(this.#restart(this.plan.replayEveryMs), "replaying");
    await this.fetcher.run();
  }

  async #restart(afterMs: number): Promise<void> {
    const { world, draws, context } = this.body;
    await world.clock.sleep(draws.between(afterMs / 2, afterMs));
    if (context.site.inFaults) this.body.crash();
  }

  async #ask(): Promise<void> {
    const { world, draws } = this.body;
    const partitions = this.view.partitions(this.plan.topic);
    for (;;) {
      await world.clock.sleep(draws.around(LIST_EVERY_MS));
      const what = draws.pick(["latest", "latest", "earliest", "time"] as const);
      await listOffset(
        this.body,
        this.view,
        draws.pick(partitions),
        what === "time" ? { sinceMs: world.clock.wallMs() - Math.floor(draws.between(0, 30_000)) } : what,
      );
    }
  }

  died(): void {
    this.fetcher.stop();
  }

  get positions(): readonly FinalPosition[] {
    const { name: reader } = this.body;
    return [...this.fetcher.positions.values()].map(({ partition, at }) => ({ reader, partition, position: at }));
  }
}
