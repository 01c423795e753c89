/** The group coordinator's API for streams groups. Each request is routed to its group's shard. */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { OnDemandFeatureUpgrade } from "../../../controller/coordination/on-demand-feature-upgrade.js";
import type { CoordinatorRuntime, Outcome } from "../../shards/coordinator-runtime.js";
import type { World } from "../../../platform/world/world.js";
import type { GroupCoordinatorShard } from "../group-coordinator-shard.js";
import { NO_LONGER_HERE, NO_MEMORY, NO_MEMORY_DELAY_MS, NOT_HERE, reject } from "../member.js";
import type { StreamsGroupDescription } from "./describe.js";
import type { Heartbeat } from "./heartbeat.js";
import { InternalTopics } from "./internal-topics.js";
import type { HeartbeatResponse } from "./streams-groups.js";

export class StreamsGroupService {
  readonly internalTopics: InternalTopics;
  readonly #features: OnDemandFeatureUpgrade;
  readonly #runtime: CoordinatorRuntime<GroupCoordinatorShard>;

  constructor(world: World, runtime: CoordinatorRuntime<GroupCoordinatorShard>, coordination: Coordination) {
    this.internalTopics = new InternalTopics(world, coordination);
    this.#features = new OnDemandFeatureUpgrade(world, coordination, "streams groups");
    this.#runtime = runtime;
  }

  async heartbeat(groupId: string, request: Heartbeat): Promise<HeartbeatResponse> {
    const found = this.#runtime.find(groupId);
    if (!found.ok) return reject(found.error, NOT_HERE);
    const missing = request.epoch === 0 ? this.#features.missing() : null; // Only a join can create a group.
    if (missing !== null) return reject("COORDINATOR_NOT_AVAILABLE", missing);
    const { streams } = found.context.shard;
    const response = await new Promise<HeartbeatResponse>((resolve) => streams.heartbeat(groupId, request, resolve));
    if (response === NO_MEMORY) await this.#runtime.world.clock.sleep(NO_MEMORY_DELAY_MS);
    const error = await this.#runtime.confirmLeadership(found.context);
    return error === null ? response : reject(error, NO_LONGER_HERE);
  }

  /** Null for a group that does not exist, or is of another kind. */
  async describe(groupId: string): Promise<Outcome<StreamsGroupDescription | null>> {
    return await this.#runtime.read(groupId, ({ streams }) => streams.describe(groupId));
  }
}
