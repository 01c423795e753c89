/** The schema registry's requests to other brokers. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { asBuffer } from "../../../protocol/records/batch.js";
import type { RegistryCall } from "../../../protocol/schemas/registry-request-types.js";
import { messagesOf } from "../../../protocol/wire/supported-apis.js";
import { errorName } from "../../../protocol/wire/errors.js";
import type { Clock } from "../../../platform/world/clock.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { GroupCoordinator } from "../../groups/coordinator.js";
import { OFFSETS_TOPIC } from "../../groups/offsets-topic.js";
import type { RegistryGroups } from "../../schemas/external-writer-detector.js";
import type { Caller } from "../../schemas/registry-interfaces.js";
import type { Attempt } from "../../schemas/registry-router.js";
import type { PeerLinks } from "../peers/peer-links.js";

/** Longer than the leader takes for any call. */
const FORWARD_MS = 40_000;
const LIST_MS = 1_000;
const LIST_GROUPS_VERSION = 5;
const WITH_MEMBERS = { states: ["PreparingRebalance", "CompletingRebalance", "Stable"], types: ["classic"] };

export interface PeerRegistryParts {
  readonly nodeId: NodeId;
  readonly coordination: Pick<Coordination, "image">;
  readonly links: Pick<PeerLinks, "ask" | "renew">;
  readonly groups: Pick<GroupCoordinator, "list">;
}

type Listed = readonly { readonly groupId: string; readonly protocolType: string }[];

/** Responses arrive in order, so lookups use a separate link, on which no request waits for parsing or disk I/O. */
export function purposeOf({ method, target }: Pick<RegistryCall, "method" | "target">): "schemas" | "registrations" {
  const query = new URLSearchParams(target.replace(/^[^?]*/, ""));
  const format = query.get("format")?.toLowerCase();
  return method === "GET" && format !== "serialized" && format !== "resolved" ? "schemas" : "registrations";
}

export class PeerRegistry {
  constructor(
    readonly clock: Clock,
    readonly parts: PeerRegistryParts,
  ) {}

  async forward(to: NodeId, { method, target, body }: RegistryCall, caller: Caller): Promise<Attempt> {
    const { principal, host, clientId = "", browser = "" } = caller;
    const { links } = this.parts;
    const purpose = purposeOf({ method, target });
    const { type: principalType, name: principalName, formerName = null } = principal;
    const forwarded = [
      { principalType, principalName, formerName, host },
      { principalType: "Client", principalName: clientId, host: browser },
    ];
    const value = { method, target, body: Buffer.from(body), forwarded };
    const question = { ...messagesOf("CallRegistry"), version: 0, value, keepsFrame: true };
    const response = await links.ask(to, purpose, question, FORWARD_MS);
    if (response === null)
      return {
        why: `Broker ${to}, the schema registry leader, did not respond: it is down or runs an older build.`,
        mayHaveRun: true,
      };
    const error = errorName(response.errorCode);
    if (error === "NONE") return { status: response.status, body: asBuffer(response.body).toString() };
    // The leader may not have known this broker's registration when the link was opened.
    if (error === "CLUSTER_AUTHORIZATION_FAILED") links.renew(to, purpose);
    return { why: response.errorMessage ?? error, mayHaveRun: error === "REQUEST_TIMED_OUT" };
  }

  async registryGroups(): Promise<RegistryGroups> {
    const topic = this.parts.coordination.image.topic(OFFSETS_TOPIC);
    const leaders = Array.from({ length: topic?.partitionCount ?? 0 }, (_, i) => topic?.partition(i)?.leader ?? null);
    const lists = await Promise.all(
      [...new Set(leaders)].map(async (id) => (id === null ? null : within(this.clock, LIST_MS, this.#list(id), null))),
    );
    const groups = lists.flatMap((list) => list ?? []).filter(({ protocolType }) => protocolType === "sr");
    return { names: groups.map(({ groupId }) => groupId), isComplete: !lists.includes(null) };
  }

  async #list(at: NodeId): Promise<Listed | null> {
    const { groups, links, nodeId } = this.parts;
    if (at === nodeId) {
      const listed = await groups.list(WITH_MEMBERS);
      return listed.ok ? listed.value : null;
    }
    const value = { statesFilter: WITH_MEMBERS.states, typesFilter: WITH_MEMBERS.types };
    const question = { ...messagesOf("ListGroups"), version: LIST_GROUPS_VERSION, value };
    const response = await links.ask(at, "registries", question, LIST_MS);
    return response?.errorCode === 0 ? response.groups : null;
  }
}
