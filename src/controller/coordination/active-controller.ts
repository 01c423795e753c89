/**
 * The active controller evaluates brokers' requests against the newest metadata image, and commits the resulting
 * records. `DecisionLog` hides where the metadata is stored: in the Raft quorum (quorum/), or in znodes
 * (zookeeper/coordination/).
 *
 *   broker ──session──▶ decide(newest image) ──records──▶ decision log ──commit──▶ replay ──▶ feed ──▶ brokers
 */
import type { Logger } from "../../platform/world/logger.js";
import type { World } from "../../platform/world/world.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { ImageChanges } from "../metadata/image-interfaces.js";
import type { DecideContext } from "./decide/context.js";
import { BrokerLifecycle } from "./lifecycle/broker-lifecycle.js";
import { FeatureUpgrade } from "./lifecycle/feature-upgrade.js";
import { LeaderRebalance, type RebalanceSettings } from "./lifecycle/leader-rebalance.js";
import { LogComparisons } from "./lifecycle/log-comparisons.js";
import { MinIsrUpdates } from "./lifecycle/min-isr-updates.js";
import { BrokerSessionServer, type SessionHost, type SessionParts } from "./broker-session-server.js";
import { ShutdownQueue, type StopFacts } from "./shutdown/shutdown-queue.js";

export interface ActiveControllerParts {
  readonly log: SessionParts["log"];
  readonly context: DecideContext;
  readonly settings: RebalanceSettings;
  readonly host: SessionHost;
  readonly facts: Omit<StopFacts, "image" | "moving">;
  /** The maximum number of partitions to update in one metadata batch when a broker joins or leaves. */
  readonly blockPartitions?: number;
}

/**
 * A block of this many partitions takes tens of milliseconds to build, replay and commit, and fits into one ZooKeeper
 * transaction.
 */
const BLOCK_PARTITIONS = 1_500;

export class ActiveController {
  readonly sessions: BrokerSessionServer;
  readonly lifecycle: BrokerLifecycle;
  /** Approves controlled shutdowns. */
  readonly stops: ShutdownQueue;
  readonly minIsr: MinIsrUpdates;
  readonly #rebalance: LeaderRebalance;
  readonly #upgrade: FeatureUpgrade;
  readonly #comparisons: LogComparisons;

  constructor(world: World, parts: ActiveControllerParts) {
    const { log, host } = parts;
    const context: DecideContext = { ...parts.context, isHeard: (id) => this.sessions.isHeard(id) };
    const lifecycle = new BrokerLifecycle(world, log, context, parts.blockPartitions ?? BLOCK_PARTITIONS, {
      onFenced: (id, epoch, position) => this.sessions.onFenced(id, epoch, position),
      onUnfenced: (id, epoch) => {
        host.onAlive(id, epoch, null); // Restart the lease, since the unfencing may have been queued for a while.
        this.#rebalance.onUnfenced(id, epoch);
        this.#comparisons.reconsider();
      },
    });
    this.lifecycle = lifecycle;
    const comparisons = (this.#comparisons = new LogComparisons(lifecycle, (id, questions) =>
      this.sessions.send(id, { kind: "compare", questions }),
    ));
    this.stops = new ShutdownQueue(world, context, {
      ...parts.facts,
      image: () => log.newest ?? log.image,
      moving: () => lifecycle.inspect().fencing,
    });
    this.sessions = new BrokerSessionServer(world, { log, context, lifecycle, stops: this.stops, host, comparisons });
    this.minIsr = new MinIsrUpdates(world, log, context);
    this.#rebalance = new LeaderRebalance(
      world,
      log,
      context,
      parts.settings,
      (from, to) => this.sessions.cannotConnect(from, to),
      this.sessions.planned,
    );
    this.#upgrade = new FeatureUpgrade(world, log, context);
  }

  /** Called when this controller has been elected and has loaded the metadata. */
  begin(): void {
    this.lifecycle.begin();
    this.stops.begin();
    this.minIsr.begin();
    this.#rebalance.begin();
    this.#upgrade.begin();
  }

  /** Called when this controller is no longer active. */
  end(): void {
    this.lifecycle.end();
    this.stops.end();
    this.minIsr.end();
    this.#rebalance.end();
    this.#upgrade.end();
    this.#comparisons.end();
    this.sessions.end();
  }

  /** Returns internal state for simulators and tests, without side effects. */
  inspect() {
    return { ...this.sessions.inspect(), ...this.lifecycle.inspect() };
  }
}

/** Logs topics that were created and deleted. */
export function logTopics(logger: Logger, image: ClusterImage, changes: ImageChanges): void {
  for (const id of changes.topicsCreated) {
    const topic = image.topicById(id);
    logger.info({ event: "topic-created", topic: topic?.name, partitions: topic?.partitionCount }, "topic created");
  }
  for (const [, name] of changes.topicsDeleted) logger.info({ event: "topic-deleted", topic: name }, "topic deleted");
}
