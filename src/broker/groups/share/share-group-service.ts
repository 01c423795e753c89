/** The group coordinator's API for share groups. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { OnDemandFeatureUpgrade } from "../../../controller/coordination/on-demand-feature-upgrade.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { CoordinatorRuntime } from "../../shards/coordinator-runtime.js";
import type { Persister } from "../../share/persister.js";
import type { GroupCoordinatorShard } from "../group-coordinator-shard.js";
import {
  NO_LONGER_HERE,
  NO_MEMORY,
  NO_MEMORY_DELAY_MS,
  NOT_HERE,
  reject,
  type Charged,
  type Rejection,
} from "../member.js";
import type { TopicPartitions } from "../read-offsets.js";
import type { ShareGroupDescription } from "./describe.js";
import { JOINS, type ShareHeartbeat, type ShareHeartbeatResponse } from "./heartbeat.js";
import { ShareStateLifecycle, type Outcomes, type StartOffset } from "./share-state-lifecycle.js";
import { readShareOffsets, type EndOffsetSource, type ShareTopicOffsets } from "./describe-group-offsets.js";

export interface ShareParts {
  readonly coordination: Coordination;
  readonly persister: Pick<Persister, "initialize" | "delete" | "readSummary">;
  readonly endOffsets: EndOffsetSource;
}

export class ShareGroupService {
  readonly #runtime: CoordinatorRuntime<GroupCoordinatorShard>;
  readonly #parts: ShareParts;
  readonly #lifecycle: ShareStateLifecycle;
  /** Only requests that create a group raise the feature level. Below that level, no share group can exist. */
  readonly #features: OnDemandFeatureUpgrade;

  constructor(runtime: CoordinatorRuntime<GroupCoordinatorShard>, parts: ShareParts) {
    this.#runtime = runtime;
    this.#parts = parts;
    this.#lifecycle = new ShareStateLifecycle(runtime, parts.persister);
    this.#features = new OnDemandFeatureUpgrade(runtime.world, parts.coordination, "share groups");
  }

  /** Handles ShareGroupHeartbeat. */
  async heartbeat(groupId: string, request: ShareHeartbeat): Promise<ShareHeartbeatResponse> {
    const found = this.#runtime.find(groupId);
    if (!found.ok) return reject(found.error, NOT_HERE);
    if (request.epoch === JOINS) {
      const missing = this.#features.missing();
      if (missing !== null) return reject("COORDINATOR_NOT_AVAILABLE", missing);
      if (this.#lifecycle.isAdministered(groupId))
        return reject("COORDINATOR_LOAD_IN_PROGRESS", "The offsets of the group are being altered or deleted.");
    }
    const { context } = found;
    const response = await new Promise<ShareHeartbeatResponse>((resolve) =>
      context.shard.share.heartbeat(groupId, request, resolve),
    );
    if (response.ok && response.lacksState) this.#lifecycle.beginInitialization(groupId, request);
    if (response === NO_MEMORY) await this.#runtime.world.clock.sleep(NO_MEMORY_DELAY_MS);
    // An error needs full confirmation, because it may be based on an uncommitted record.
    const error = await (response.ok ? this.#runtime.confirmLeadership(context) : this.#runtime.confirm(context));
    return error === null ? response : reject(error, NO_LONGER_HERE);
  }

  async describe(groupId: string): Promise<Rejection | ({ readonly ok: true } & ShareGroupDescription)> {
    const read = await this.#runtime.read(groupId, ({ share }) => share.describe(groupId));
    return read.ok ? read.value : reject(read.error, NOT_HERE);
  }

  /** Returns no offsets for an unknown group. @param topics null for all of the group's topics */
  async describeOffsets(
    groupId: string,
    topics: readonly TopicPartitions[] | null,
  ): Promise<Rejection | { readonly ok: true; readonly topics: readonly ShareTopicOffsets[] }> {
    const read = await this.#runtime.read(groupId, ({ share }) => share.statePartitions(groupId));
    if (!read.ok) return reject(read.error, NOT_HERE);
    const { coordination, persister, endOffsets } = this.#parts;
    const sources = { image: coordination.image, persister, endOffsets };
    return { ok: true, topics: await readShareOffsets({ groupId, state: read.value }, topics, sources) };
  }

  /** Sets the start offsets of an empty or new group. @param offsets at most one per partition */
  async alterOffsets(groupId: string, offsets: readonly StartOffset[], charged: Charged = {}): Promise<Outcomes> {
    const missing = offsets.length === 0 ? null : this.#features.missing();
    if (missing !== null) return reject("COORDINATOR_NOT_AVAILABLE", missing);
    return await this.#lifecycle.alter(groupId, offsets, charged);
  }

  /** Deletes an empty group's offsets for these topics. */
  async deleteOffsets(groupId: string, topicIds: readonly Uuid[]): Promise<Outcomes> {
    return await this.#lifecycle.deleteOffsets(groupId, topicIds);
  }

  /** Deletes a group without members, with its state. */
  async delete(groupId: string): Promise<ErrorName> {
    return await this.#lifecycle.deleteGroup(groupId);
  }
}
