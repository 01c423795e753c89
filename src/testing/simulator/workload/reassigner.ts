/** Reassigns partitions while faults are injected, and sometimes cancels a reassignment in progress. */
import { type NodeId, nodeId } from "../../../platform/base/branded-id-types.js";
import { ElectLeadersRequest, ElectLeadersResponse } from "../../../protocol/wire/messages/43-elect-leaders.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../protocol/wire/messages/45-alter-partition-reassignments.js";
import type { AdminOp } from "../oracle/client-operation-history.js";
import { outcomeOf } from "../oracle/error-outcomes.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { type BrokerLink, outcomeIn } from "./broker-link.js";

const ASK_MS = 8_000;

export class Reassigner implements Actor {
  readonly #view: MetadataCache;
  #open: AdminOp | null = null;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"reassigner">,
  ) {
    this.#view = new MetadataCache(
      body,
      plan.topics.map(({ name }) => name),
    );
  }

  async run(): Promise<void> {
    const { world, draws, context } = this.body;
    for (;;) {
      await world.clock.sleep(draws.around(this.plan.everyMs));
      if (!context.mayDisrupt) return;
      await this.#view.refresh();
      await this.#act();
    }
  }

  died(): void {
    if (this.#open !== null) this.body.context.endAdmin(this.#open, "info", "its client died");
  }

  get pending(): string | null {
    return this.#open === null ? null : "a reassignment";
  }

  async #act(): Promise<void> {
    const { draws, context, client } = this.body;
    const topic = draws.pick(this.plan.topics);
    const partitions = this.#view.partitions(topic.name).filter(() => draws.chance(0.5));
    const link = partitions.length === 0 ? null : await this.#view.any();
    if (link === null) return;
    const { elections } = this.plan;
    const indexes = partitions.map(({ index }) => index);
    if (elections !== undefined && draws.chance(elections)) return this.#elect(link, topic.name, indexes);
    const back = draws.chance(0.2);
    const asked = partitions.map(({ index }) => ({
      partitionIndex: index,
      replicas: back ? null : this.#replicas(topic),
    }));
    const op = context.invokeAdmin(client, {
      kind: "reassign",
      topic: topic.name,
      replicas: asked
        .map(({ partitionIndex, replicas }) => `${partitionIndex}: ${replicas?.join(" ") ?? "as before"}`)
        .join(", "),
    });
    this.#open = op;
    const response = await link.ask(
      AlterPartitionReassignmentsRequest,
      AlterPartitionReassignmentsResponse,
      draws.below(2),
      { timeoutMs: ASK_MS, topics: [{ name: topic.name, partitions: asked }] },
      ASK_MS + 2_000,
    );
    this.#open = null;
    const codes = response.ok
      ? response.body.responses.flatMap((one) => one.partitions.map(({ errorCode }) => errorCode))
      : [];
    const worst =
      codes.find((code) => outcomeOf("admin", code) === "info") ??
      codes.find((code) => code !== 0) ??
      (response.ok ? response.body.errorCode : undefined);
    const { outcome, why } = outcomeIn(response, "admin", worst);
    context.endAdmin(op, outcome, why);
  }

  async #elect(link: BrokerLink, topic: string, partitions: readonly number[]): Promise<void> {
    const { context, client } = this.body;
    const op = context.invokeAdmin(client, { kind: "elect", topic });
    this.#open = op;
    const request = { electionType: 0, topicPartitions: [{ topic, partitions }], timeoutMs: ASK_MS };
    const response = await link.ask(ElectLeadersRequest, ElectLeadersResponse, 2, request, ASK_MS + 2_000);
    this.#open = null;
    const { outcome, why } = outcomeIn(response, "admin", response.ok ? response.body.errorCode : undefined);
    context.endAdmin(op, outcome, why);
  }

  #replicas({ least: min, most: max }: ClientPlan<"reassigner">["topics"][number]): readonly NodeId[] {
    const { draws, context } = this.body;
    return draws
      .shuffled(context.nodes)
      .slice(0, min + draws.below(max - min + 1))
      .map(nodeId);
  }
}
