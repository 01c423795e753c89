/**
 * An admin client that removes a random voter, possibly the leader, from the quorum, and adds it again after a delay.
 * After the fault phase, it only restores missing voters. It ignores a node that rejoins by itself with a new disk.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "../../../protocol/wire/messages/55-describe-quorum.js";
import { AddRaftVoterRequest, AddRaftVoterResponse } from "../../../protocol/wire/messages/80-add-raft-voter.js";
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from "../../../protocol/wire/messages/81-remove-raft-voter.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import type { Removals } from "../run-types.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { outcomeIn } from "./broker-link.js";

const POLL_MS = 5_000;
const ADD_MS = 4_000;
const REMOVE_MS = 12_000;
/** A removal that got no response may still take effect within this time. */
const LATE_MS = 25_000;
const RETRY_MS = 500;

interface Member {
  readonly id: number;
  readonly directoryId: Uuid;
  readonly listeners: readonly { readonly name: string; readonly host: string; readonly port: number }[];
}

export class VoterAdmin implements Actor {
  readonly #view: MetadataCache;
  /** Each voter whose removal was ever requested → the time until which the removal may still take effect. */
  readonly #asked = new Map<number, number>();
  /** The number of consecutive polls that listed all voters. A single response may come from a deposed leader. */
  #whole = 0;
  /** A description of the current operation, or null between voter changes. */
  pending: string | null = null;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"voter-admin">,
    readonly removals: Removals,
  ) {
    this.#view = new MetadataCache(body);
  }

  async run(): Promise<void> {
    const { world, draws, context } = this.body;
    while (!context.stopping) {
      const isOut = await this.#turn(() => this.#putBack());
      await world.clock.sleep(isOut ? RETRY_MS : draws.around(this.plan.everyMs, this.plan.everyMs * 4));
      if (isOut || !context.mayDisrupt) continue;
      await this.#turn(() => this.#remove());
      await world.clock.sleep(draws.around(this.plan.everyMs, this.plan.everyMs * 4));
    }
  }

  async #turn<T>(act: () => Promise<T>): Promise<T> {
    this.pending = "a change of voters";
    const result = await act();
    this.pending = null;
    return result;
  }

  async #describeQuorum(): Promise<{
    readonly voters: readonly Member[];
    readonly observers: readonly Member[];
  } | null> {
    const link = await this.#view.any();
    const response = await link?.ask(
      DescribeQuorumRequest,
      DescribeQuorumResponse,
      2,
      { topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] },
      POLL_MS,
    );
    if (response?.ok !== true || response.body.errorCode !== 0) return null;
    const { nodes, topics } = response.body;
    const found = topics[0]?.partitions[0];
    if (found === undefined) return null;
    const members = (replicas: typeof found.currentVoters) =>
      replicas.map(({ replicaId: id, replicaDirectoryId: directoryId }): Member => {
        const listeners = nodes.find((one) => one.nodeId === id)?.listeners ?? [];
        return { id, directoryId, listeners };
      });
    return { voters: members(found.currentVoters), observers: members(found.observers) };
  }

  async #remove(): Promise<void> {
    const { draws, context, world } = this.body;
    const quorum = await this.#describeQuorum();
    if (quorum === null || !context.mayDisrupt) return;
    const { id, directoryId } = draws.pick(quorum.voters);
    const link = await this.#view.any();
    if (link === null || !this.removals.begin(id)) return;
    this.#asked.set(id, Infinity);
    const response = await link.ask(
      RemoveRaftVoterRequest,
      RemoveRaftVoterResponse,
      0,
      { clusterId: null, voterId: id, voterDirectoryId: directoryId },
      REMOVE_MS,
    );
    const { outcome } = outcomeIn(response, "admin", response.ok ? response.body.errorCode : undefined);
    context.tally(outcome);
    this.#asked.set(id, world.clock.nowMs() + (outcome === "info" ? LATE_MS : 0));
  }

  /** Adds removed voters back. @returns whether a voter may still be missing */
  async #putBack(): Promise<boolean> {
    if (this.#asked.size === 0) return false;
    const { world, context, draws } = this.body;
    const quorum = await this.#describeQuorum();
    if (quorum === null) return true;
    const out = [...this.#asked.keys()].filter((id) => !quorum.voters.some((one) => one.id === id));
    this.#whole = out.length > 0 ? 0 : this.#whole + 1;
    for (const id of out) {
      const observer = quorum.observers.find((one) => one.id === id);
      const link = await this.#view.any();
      if (observer === undefined || link === null) continue;
      const response = await link.ask(
        AddRaftVoterRequest,
        AddRaftVoterResponse,
        draws.pick([0, 1]),
        {
          clusterId: null,
          timeoutMs: ADD_MS,
          voterId: id,
          voterDirectoryId: observer.directoryId,
          listeners: observer.listeners,
        },
        2 * ADD_MS,
      );
      context.tally(outcomeIn(response, "admin", response.ok ? response.body.errorCode : undefined).outcome);
    }
    if (this.#whole < 2 || [...this.#asked.values()].some((untilMs) => world.clock.nowMs() < untilMs)) return true;
    for (const id of this.#asked.keys()) this.removals.end(id);
    return false;
  }
}
