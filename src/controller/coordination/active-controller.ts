/**
 * The active controller: brokers' requests are decided on the newest image, committed, and replayed. Whatever keeps
 * the metadata is behind the decision log: our own quorum (quorum/), or the nodes of ZooKeeper
 * (zookeeper/coordination/).
 *
 *   broker ──session──▶ decide(newest image) ──records──▶ decision log ──commit──▶ replay ──▶ feed ──▶ brokers
 */
import type { Logger } from "../../platform/world/logger.js";
import type { World } from "../../platform/world/world.js";
import type { ClusterImage } from "../metadata/cluster-image.js";
import type { ImageChanges } from "../metadata/image.js";
import type { DecideContext } from "./decide/context.js";
import { BrokerLifecycle } from "./lifecycle/broker-lifecycle.js";
import { FeatureUpgrade } from "./lifecycle/feature-upgrade.js";
import { LeaderRebalance, type RebalanceSettings } from "./lifecycle/leader-rebalance.js";
import { BrokerSessions, type SessionHost, type SessionParts } from "./sessions.js";
import { ShutdownQueue, type StopFacts } from "./shutdown/shutdown-queue.js";

export interface ActiveControllerParts {
  readonly log: SessionParts["log"];
  readonly context: DecideContext;
  readonly settings: RebalanceSettings;
  readonly host: SessionHost;
  readonly facts: Omit<StopFacts, "image" | "moving">;
  /** Partitions that are decided at once, when a broker comes or goes that has many. */
  readonly blockPartitions?: number;
}

/**
 * A block takes some ten milliseconds, with its record, its replay and its commit, and fits into one transaction of
 * ZooKeeper.
 */
const BLOCK_PARTITIONS = 1_500;

export class ActiveController {
  readonly sessions: BrokerSessions;
  readonly lifecycle: BrokerLifecycle;
  /** Which nodes may stop, and when. */
  readonly stops: ShutdownQueue;
  readonly #rebalance: LeaderRebalance;
  readonly #upgrade: FeatureUpgrade;

  constructor(world: World, parts: ActiveControllerParts) {
    const { log, context, host } = parts;
    const lifecycle = new BrokerLifecycle(world, log, context, parts.blockPartitions ?? BLOCK_PARTITIONS, {
      onFenced: (id, epoch, position) => this.sessions.onFenced(id, epoch, position),
      onUnfenced: (id, epoch) => {
        host.onAlive(id, epoch, null); // the broker may have waited for its turn, and had no lease to lose until now
        this.#rebalance.onUnfenced(id, epoch);
      },
    });
    this.lifecycle = lifecycle;
    this.stops = new ShutdownQueue(world, context, {
      ...parts.facts,
      image: () => log.newest ?? log.image,
      moving: () => lifecycle.inspect().fencing,
    });
    this.sessions = new BrokerSessions(world, { log, context, lifecycle, stops: this.stops, host });
    this.#rebalance = new LeaderRebalance(world, log, context, parts.settings, (from, to) =>
      this.sessions.cannotConnect(from, to),
    );
    this.#upgrade = new FeatureUpgrade(world, log, context);
  }

  /** This controller has been elected, and has the metadata. */
  begin(): void {
    this.sessions.begin();
    this.lifecycle.begin();
    this.stops.begin();
    this.#rebalance.begin();
    this.#upgrade.begin();
  }

  /** Another controller takes over. */
  end(): void {
    this.lifecycle.end();
    this.stops.end();
    this.#rebalance.end();
    this.#upgrade.end();
    this.sessions.end();
  }

  /** Plain data for simulators and tests; no effects. */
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
