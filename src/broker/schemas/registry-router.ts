/**
 * The entry point of `schemas/`. Routes a call to the leader of the registry's topic, and retries while the leader is
 * loading or changing.
 *
 *   call ─┬─ no topic ──────▶ an empty registry responds; a write creates the topic
 *         ├─ local leader ──▶ confirm leadership ─▶ catch up ─▶ RegistryLeader
 *         └─ remote leader ─▶ CallRegistry ─▶ the same steps on that broker
 */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import type { Epoch, NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import { schemaIdFloor } from "../../controller/metadata/schema-id-reuse-prevention.js";
import {
  registryError,
  type RegistryCall,
  type RegistryResponse,
} from "../../protocol/schemas/registry-request-types.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import { InternalTopicCreation } from "../shards/internal-topic-creation.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { serverInfo } from "./api/server-info.js";
import { createRegistryLeader } from "./leader.js";
import { RegistryMetrics } from "./metrics.js";
import type { RegistryGroups } from "./external-writer-detector.js";
import {
  type CallAudit,
  SCHEMAS_TOPIC,
  type Caller,
  type RegistryLeader,
  type Rights,
  type SchemaRegistry,
} from "./registry-interfaces.js";
import { RegistryShard } from "./registry-shard.js";
import { partitionsFault, schemasTopic } from "./storage-topic-requirements.js";

/** No attempt starts after this time. Failover after a power loss takes much less. */
const RETRY_TIMEOUT_MS = 20_000;
const RETRY_MS = { first: 10, max: 250 };
const CONFIRM_MS = 5_000;
/** How long one attempt waits for the leader to load the topic. */
const CATCH_UP_MS = 2_000;
/** How often a forwarded call checks that its target is still the leader. A hung broker keeps its connections open. */
const WATCH_MS = 250;
const TARGET_MAX_CHARACTERS = 8 * 1024;

const NEEDS_TOPIC = registryError(50004, `The topic ${SCHEMAS_TOPIC} does not exist.`);
const PROBE: RegistryCall = { method: "GET", target: "/schemas/types", body: "" };

/** An attempt without a response. */
export interface Miss {
  /** The reason, as a complete sentence. */
  readonly why: string;
  readonly mayHaveRun: boolean;
}

export type Attempt = RegistryResponse | Miss;

export interface RouterParts {
  readonly nodeId: NodeId;
  readonly softwareVersion: string;
  readonly coordination: Coordination;
  readonly settings: SettingsReader<"number">;
  readonly replicas: Pick<ReplicaManager, "onLeadership" | "leaderLog">;
  /** Until admission is open, this broker's metadata and ACLs may be incomplete. */
  readonly admission: { readonly isOpen: boolean };
  readonly access: {
    /** Runs `handle` with the caller's permissions, and logs any denial or change. */
    check(
      caller: Caller,
      handle: (may: Rights, audit?: CallAudit) => Promise<RegistryResponse>,
    ): Promise<RegistryResponse>;
  };
  readonly peers: {
    forward(to: NodeId, call: RegistryCall, caller: Caller): Promise<Attempt>;
    registryGroups(): Promise<RegistryGroups>;
  };
}

export class RegistryRouter implements SchemaRegistry {
  #shard: RegistryShard | null = null;
  /** Handles calls until the topic exists. Calls share one instance, because each has its own parser thread. */
  #empty: RegistryLeader | null = null;
  #isListening = false;
  #closed = false;
  #creation: InternalTopicCreation | null = null;
  /** Callers share a lease confirmation, but only if it was sent after they arrived. */
  readonly #lease: CoalescedTask<boolean>;
  readonly #metrics: RegistryMetrics;

  constructor(
    readonly world: World,
    readonly parts: RouterParts,
  ) {
    this.#lease = new CoalescedTask(() => parts.coordination.confirmLease(CONFIRM_MS));
    this.#metrics = new RegistryMetrics(world.meter);
  }

  async call(call: RegistryCall, caller: Caller): Promise<RegistryResponse> {
    const response = await this.#insist(call, caller);
    this.#metrics.count(response.status);
    return response;
  }

  /** Makes one attempt to handle the call as the leader. */
  async handleLocally(call: RegistryCall, caller: Caller): Promise<Attempt> {
    const { access, coordination, nodeId } = this.parts;
    // A deposed leader's response would miss writes that its successor has acknowledged.
    if (!coordination.undisputed && !(await this.#lease.run())) return this.#unconfirmed;
    const shard = this.#ownShard();
    if (shard === null) return notRun(`Broker ${nodeId} does not lead the topic ${SCHEMAS_TOPIC}.`);
    if (!(await shard.catchUp(CATCH_UP_MS)))
      return notRun(
        shard.corruption ?? `Broker ${nodeId} is loading the topic ${SCHEMAS_TOPIC}, or waiting for its replicas.`,
      );
    const response = await access.check(caller, (may, audit) => shard.leader.handle(call, may, audit));
    if (!shard.leading) return { why: `The leader of the topic ${SCHEMAS_TOPIC} has changed.`, mayHaveRun: true };
    return response;
  }

  close(): void {
    this.#closed = true;
    this.#dropEmpty();
    this.#dropShard();
  }

  async #insist(call: RegistryCall, caller: Caller): Promise<RegistryResponse> {
    if (call.target.length > TARGET_MAX_CHARACTERS)
      return registryError(414, `The path and the query have more than ${TARGET_MAX_CHARACTERS} characters.`);
    const { clock } = this.world;
    const untilMs = clock.nowMs() + RETRY_TIMEOUT_MS;
    let mayHaveRun = false;
    for (let pauseMs = RETRY_MS.first; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS.max)) {
      const attempt = await this.#attempt(call, caller);
      if ("status" in attempt) return attempt;
      mayHaveRun ||= attempt.mayHaveRun && call.method !== "GET";
      if (this.#closed || clock.nowMs() >= untilMs || (mayHaveRun && !isRepeatable(call)))
        return mayHaveRun
          ? registryError(50003, `${attempt.why} The request may have taken effect.`)
          : registryError(50004, attempt.why);
      await clock.sleep(pauseMs);
    }
  }

  async #attempt(call: RegistryCall, caller: Caller): Promise<Attempt> {
    const { admission, coordination, nodeId, softwareVersion } = this.parts;
    if (!admission.isOpen) return notRun(`Broker ${nodeId} has not joined its cluster.`);
    const info = serverInfo(call, coordination.image.clusterId, softwareVersion);
    if (info !== null) return info;
    // Another broker may have created the topic a moment ago.
    if (this.#topic === null && !this.#closed && !(await this.#lease.run())) return this.#unconfirmed;
    if (this.#closed) return notRun(`Broker ${nodeId} is stopping.`);
    const topic = this.#topic;
    if (topic === null) return await this.#handleWithoutTopic(call, caller);
    this.#dropEmpty();
    const fault = partitionsFault(topic.partitionCount);
    if (fault !== null) return registryError(50001, fault);
    const leader = this.#leader;
    if (leader === null) return notRun(`The topic ${SCHEMAS_TOPIC} has no leader.`);
    if (leader === nodeId) return await this.handleLocally(call, caller);
    if (!isRepeatable(call)) {
      // The call cannot be retried, so first check that the leader is reachable.
      const probe = await this.#forward(leader, PROBE, caller);
      if (!("status" in probe)) return notRun(probe.why);
    }
    return await this.#forward(leader, call, caller);
  }

  async #forward(to: NodeId, call: RegistryCall, caller: Caller): Promise<Attempt> {
    const asking = this.parts.peers.forward(to, call, caller);
    for (;;) {
      const attempt = await within(this.world.clock, WATCH_MS, asking, null);
      if (attempt !== null) return attempt;
      if (this.#leader !== to)
        return { why: `Broker ${to} did not respond, and is no longer the schema registry leader.`, mayHaveRun: true };
    }
  }

  /** Only a write creates the topic, so that `copy` and `restore` can still create it after a read. */
  async #handleWithoutTopic(call: RegistryCall, caller: Caller): Promise<Attempt> {
    const { access, coordination, settings } = this.parts;
    const creation = (this.#creation ??= new InternalTopicCreation(this.world, coordination, schemasTopic(settings)));
    const empty = (this.#empty ??= createRegistryLeader(this.world, {
      replayed: 0,
      bytesMax: Infinity,
      write: () => Promise.resolve(NEEDS_TOPIC),
    }));
    const response = await access.check(caller, async (may, audit = {}) => {
      const result = await empty.handle(call, may, audit);
      audit.written = undefined; // the empty registry has no log
      return result;
    });
    if (this.#empty !== empty) return notRun(`The topic ${SCHEMAS_TOPIC} has just been created.`);
    return response === NEEDS_TOPIC ? notRun(creation.begin()) : response;
  }

  /** The first call in a leader epoch starts loading the shard. */
  #ownShard(): RegistryShard | null {
    const { peers, replicas, settings } = this.parts;
    if (this.#shard?.leading === true) return this.#shard;
    this.#dropShard();
    if (!this.#isListening) replicas.onLeadership(SCHEMAS_TOPIC, () => this.#dropShard());
    this.#isListening = true;
    const epoch = this.#topic?.partition(0)?.leaderEpoch;
    const log = epoch === undefined || this.#closed ? null : replicas.leaderLog(SCHEMAS_TOPIC, 0, epoch as Epoch);
    const idFloorAt = (logStart: number) => schemaIdFloor(this.parts.coordination.image, logStart);
    if (log !== null)
      this.#shard = new RegistryShard(this.world, log, settings, () => peers.registryGroups(), idFloorAt);
    return this.#shard;
  }

  #dropEmpty(): void {
    this.#empty?.close();
    this.#empty = null;
  }

  #dropShard(): void {
    this.#shard?.close();
    this.#shard = null;
  }

  get #topic() {
    return this.parts.coordination.image.topic(SCHEMAS_TOPIC);
  }

  get #leader(): NodeId | null {
    return this.#topic?.partition(0)?.leader ?? null;
  }

  get #unconfirmed(): Miss {
    return notRun(`Broker ${this.parts.nodeId} cannot reach the controller.`);
  }
}

function notRun(why: string): Miss {
  return { why, mayHaveRun: false };
}

/** Registration is idempotent, but repeating a deletion of the latest version would delete another version. */
function isRepeatable({ method }: RegistryCall): boolean {
  return method !== "DELETE";
}
