/**
 * The share coordinator (KIP-932), and the entry point of `state/`. For each share partition, it stores the start
 * offset and the states of later records in the partition of `__share_group_state` that the key hashes to. Partition
 * leaders and group coordinators call it through a `Persister`.
 *
 *   request ─▶ state-transitions.ts ─▶ state-records.ts ─▶ log ─▶ committed ─▶ reply
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { SHARE_GROUPS_LEVEL } from "../../../controller/metadata/records.js";
import { SHARE_STATE_TOPIC } from "../../../controller/metadata/topic-name.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { coordinatorPartition } from "../../../protocol/wire/partitioning-hashes.js";
import { coordinatorUnknown, findCoordinator, type CoordinatorLocation } from "../../shards/find-coordinator.js";
import { InternalTopicCreation } from "../../shards/internal-topic-creation.js";
import { CLIENT_ERRORS } from "../../shards/pending-replies.js";
import { CoordinatorRuntime, type CoordinatorReplicas } from "../../shards/coordinator-runtime.js";
import { samples, type Meter } from "../../../platform/world/metrics-interface.js";
import type { World } from "../../../platform/world/world.js";
import { SHARE_COORDINATOR_FULL } from "../../../platform/base/stable-error-message-phrases.js";
import type { SharePartitionKey } from "../persister.js";
import { groupAsClient } from "../session-memory.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import { decide, type StateRequest } from "./state-transitions.js";
import { ShareProgress } from "./share-progress.js";
import { hasPartition, keyText, NO_STATE, type StateView } from "./share-state.js";
import { PRUNE_MIN_BYTES, stateBytes, StateShard } from "./state-shard.js";

/** Leaves space for the batch header below the default `max.message.bytes`. */
const BATCH_MAX_BYTES = 1_000_000;
const NOT_IN_USE = "No share group has been used since this cluster was upgraded.";
const MESSAGES: { readonly [error in ErrorName]?: string } = {
  NOT_COORDINATOR: "This broker does not coordinate the share partition.",
  COORDINATOR_LOAD_IN_PROGRESS: "The share coordinator is loading.",
  COORDINATOR_NOT_AVAILABLE: "The share coordinator cannot confirm its state.",
};

export interface StateRejection {
  readonly ok: false;
  readonly error: ErrorName;
  readonly message: string;
}

/** On success, `value` is the state after the request. */
export type StateOutcome = { readonly ok: true; readonly value: StateView } | StateRejection;

/**
 * A broker of this cluster, with the time at which its connection was accepted (Infinity for this broker), or a client
 * with CLUSTER_ACTION.
 */
export type Sender = { readonly linkedMs: number } | "client";

export interface ShareCoordinatorParts {
  readonly replicas: CoordinatorReplicas;
  readonly coordination: Coordination;
  readonly settings: SettingsReader<"number">;
}

export class ShareCoordinator {
  readonly commitTimeoutMs: number;
  readonly progress: ShareProgress;
  readonly #world: World;
  readonly #coordination: Coordination;
  readonly #runtime: CoordinatorRuntime<StateShard>;
  readonly #topic: InternalTopicCreation;
  readonly #updatesPerSnapshot: number;
  #writes = 0;

  constructor(world: World, { replicas, coordination, settings }: ShareCoordinatorParts) {
    const segmentBytes = settings.number("share.coordinator.state.topic.segment.bytes");
    this.#world = world;
    this.progress = new ShareProgress(world.memoryBudget.shares["group-progress"]);
    this.#coordination = coordination;
    this.#updatesPerSnapshot = settings.number("share.coordinator.snapshot.update.records.per.snapshot");
    this.commitTimeoutMs = settings.number("share.coordinator.write.timeout.ms");
    this.#runtime = new CoordinatorRuntime(world, replicas, coordination, {
      topic: SHARE_STATE_TOPIC,
      spansEpochs: true,
      share: "share-state",
      shard: (memory) => new StateShard(world, coordination, Math.min(PRUNE_MIN_BYTES, segmentBytes), memory),
      loadBytes: settings.number("share.coordinator.load.buffer.size"),
      batchMaxBytes: BATCH_MAX_BYTES,
      commitTimeoutMs: this.commitTimeoutMs,
    });
    this.#topic = new InternalTopicCreation(world, coordination, {
      name: SHARE_STATE_TOPIC,
      contents: "share group state",
      consequence: "share coordinator is unavailable",
      partitions: settings.number("share.coordinator.state.topic.num.partitions"),
      factorSetting: "share.coordinator.state.topic.replication.factor",
      brokerSettings: settings,
      segmentBytes,
      minIsrSetting: "share.coordinator.state.topic.min.isr",
    });
    this.#observe(world.meter);
    coordination.onImage((_image, _previous, { topicsDeleted }) => {
      if (topicsDeleted.size === 0) return;
      for (const { loaded, shard } of this.#runtime.contexts()) if (loaded) shard.dropDeletedTopics();
    });
  }

  /**
   * The coordinator of a share partition, on the listener that the client connected to. The first call creates the
   * topic.
   */
  find(key: SharePartitionKey, listener: string): CoordinatorLocation {
    const coordinator = findCoordinator(this.#coordination.image, SHARE_STATE_TOPIC, keyText(key), listener);
    return coordinator ?? coordinatorUnknown("COORDINATOR_NOT_AVAILABLE", this.#createTopic());
  }

  /** Returns the coordinator's node id, or the reason why there is no coordinator. */
  coordinatorOf(key: SharePartitionKey): NodeId | string {
    const topic = this.#coordination.image.topic(SHARE_STATE_TOPIC);
    if (topic === null) return this.#createTopic();
    const index = coordinatorPartition(keyText(key), topic.partitionCount);
    return topic.partition(index)?.leader ?? `${SHARE_STATE_TOPIC}-${index} has no leader.`;
  }

  /** Processes the request synchronously, and resolves once all records that the result depends on are committed. */
  async serve(key: SharePartitionKey, request: StateRequest, sender: Sender): Promise<StateOutcome> {
    const { image } = this.#coordination;
    const name = keyText(key);
    const found = this.#runtime.find(name);
    if (!found.ok) return rejection(found.error);
    if (image.featureLevel < SHARE_GROUPS_LEVEL) return rejection("COORDINATOR_NOT_AVAILABLE", NOT_IN_USE);
    const { context } = found;
    const { shard } = context;
    // Initialize and delete do not commute. A request that was sent before this broker became the coordinator may since
    // have been retried elsewhere, and superseded by later requests.
    if ((request.kind === "initialize" || request.kind === "delete") && sender !== "client")
      if (sender.linkedMs < shard.loadedMs)
        return rejection(
          "CLUSTER_AUTHORIZATION_FAILED",
          "The request may be stale: its connection was opened before this broker became the share coordinator.",
        );
    const state = shard.state(name);
    const decision = decide(state, request, {
      partition: key.partition,
      exists: hasPartition(image, key),
      isFromBroker: sender !== "client",
      updatesPerSnapshot: this.#updatesPerSnapshot,
      wallMs: this.#world.clock.wallMs(),
    });
    if (decision.do === "reply" || decision.do === "refuse") {
      const error = await this.#runtime.confirm(context);
      if (error !== null) return rejection(error);
      return decision.do === "reply" ? served(state) : rejection(decision.error, decision.message);
    }
    if (state === null && !shard.memory.admit("new", stateBytes(key, null), groupAsClient(key.groupId)))
      return rejection("COORDINATOR_NOT_AVAILABLE", SHARE_COORDINATOR_FULL);
    const error = await new Promise<ErrorName | null>((resolve) => shard.change(name, key, decision, resolve));
    if (error === null && request.kind === "write") this.#writes++;
    if (error === null) this.progress.note(key.groupId, state, decision.next, this.#world.clock.wallMs());
    if (error === null) return served(decision.next);
    const message = `${SHARE_STATE_TOPIC}-${context.partition} has not committed the record: ${error}.`;
    return rejection(CLIENT_ERRORS[error] ?? "COORDINATOR_NOT_AVAILABLE", message);
  }

  /** The states in the loaded partitions, including what is not committed yet. It may be iterated across awaits. */
  *states() {
    for (const { loaded, shard } of this.#runtime.contexts())
      for (const { key, state } of loaded ? shard.entries() : []) {
        const { groupId, topicId, partition } = key;
        const { stateEpoch, startOffset, stateBatches, givenUp } = state;
        yield { groupId, topicId, partition, stateEpoch, startOffset, stateBatches, givenUp, loadedMs: shard.loadedMs };
      }
  }

  /** Returns diagnostic data, including uncommitted state, for each partition that this broker leads. */
  inspect() {
    return this.#runtime.contexts().map(({ partition, loaded, shard }) => ({
      partition,
      loaded,
      loadedMs: shard.loadedMs,
      states: [...shard.entries()].map(({ key, state }) => ({ ...key, ...state })),
    }));
  }

  close(): void {
    this.#runtime.close();
  }

  #observe(meter: Meter): void {
    const prefix = "kafka_server_share_coordinator_metrics";
    const count = (isLoaded: boolean) => this.#runtime.contexts().filter(({ loaded }) => loaded === isLoaded).length;
    meter.observe(`${prefix}_write_total`, "Share state writes committed by this broker.", () => this.#writes);
    meter.observe(`${prefix}_num_partitions`, `Partitions of ${SHARE_STATE_TOPIC} that this broker leads.`, () =>
      samples([
        [{ state: "loading" }, count(false)],
        [{ state: "active" }, count(true)],
      ]),
    );
  }

  #createTopic(): string {
    return this.#coordination.image.featureLevel < SHARE_GROUPS_LEVEL ? NOT_IN_USE : this.#topic.begin();
  }
}

function served(state: StateView | null): StateOutcome {
  if (state === null) return { ok: true, value: NO_STATE };
  return { ok: true, value: state.leaderEpoch < 0 ? { ...state, leaderEpoch: 0 } : state };
}

export function rejection(error: ErrorName, message = MESSAGES[error] ?? error): StateRejection {
  return { ok: false, error, message };
}
