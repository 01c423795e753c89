/**
 * Collects the events of all nodes. The broker queries each node directly, so it needs neither a quorum nor a
 * controller session. The way a request fails distinguishes killed, frozen and partitioned nodes.
 *
 *   client ──DescribeEvents──▶ broker ─┬─ DescribeEvents (`ownOnly`) ─▶ each other broker's inter-broker listener
 *                                      └─ Events ─────────────────────▶ each controller's port
 */
import { asBuffer } from "../../../platform/base/bytes.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { ControllerAddress } from "../../../controller/coordination/broker-controller-messages.js";
import type { BrokerImage } from "../../../controller/metadata/image-interfaces.js";
import { DescribeEventsRequest, DescribeEventsResponse } from "../../../protocol/wire/internal/describe-events.js";
import type { EventSource, EventsView, Reachability } from "../../../platform/base/cluster-event-types.js";
import { dialOnce, type DialEnd } from "../../../platform/world/tcp-port-probe.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { World } from "../../../platform/world/world.js";
import type { PeerLinks } from "../peers/peer-links.js";
import { askController } from "./controller-events-rpc.js";
import type { Report } from "./merge.js";
import { select, type EventQuery, type Selection } from "./filter-by-query.js";
import { RESPONSE_TIMEOUT_MS, ReadThrottle } from "./read-throttle.js";

/** If a node has not responded after this time, its port is probed for the rest of the timeout. */
const DOUBT_MS = 400;
const GATHERINGS_MAX = 64;

export interface ClusterEventsParts {
  readonly nodeId: NodeId;
  readonly coordination: Pick<Coordination, "image" | "quorum" | "awaits" | "controller" | "onSession">;
  readonly links: Pick<PeerLinks, "ask">;
}

type NodeResponse = Selection & Required<Pick<EventSource, "state">>;

export class ClusterEvents {
  readonly #startedMs: number;
  readonly #turns: ReadThrottle;
  #gatherings = 0;
  #lostMs: number | null = null;

  constructor(
    readonly world: World,
    readonly parts: ClusterEventsParts,
  ) {
    const { clock, events } = world;
    const { coordination } = parts;
    this.#startedMs = clock.wallMs();
    this.#turns = new ReadThrottle(clock);
    coordination.onSession((state) => {
      if (state === "lost" && this.#lostMs === null) {
        this.#lostMs = clock.nowMs();
        events.note({ kind: "controller-lost" });
      } else if ((state === "fenced" || state === "active") && this.#lostMs !== null) {
        const afterMs = Math.round(clock.nowMs() - this.#lostMs);
        this.#lostMs = null;
        events.note({ kind: "controller-found", controller: coordination.controller, afterMs });
      }
    });
  }

  /** This broker's own events, or null if there are too many concurrent requests. */
  async own(query: EventQuery): Promise<readonly Report[] | null> {
    const { nodeId: node, coordination } = this.parts;
    const selection = await this.#turns.take(() => select(this.world.events, node, query));
    if (selection === null) return null;
    const diskSilentMs = Math.round(this.world.disk.silentMs);
    const state = { startedMs: this.#startedMs, awaits: coordination.awaits, diskSilentMs };
    return [{ source: { node, role: "broker", reach: "answered", state }, ...selection }];
  }

  /** All nodes' events, brokers first and sorted by id, or null if there are too many concurrent requests. */
  async gather(query: EventQuery): Promise<readonly Report[] | null> {
    const own = await this.own(query);
    if (own === null || this.#gatherings >= GATHERINGS_MAX) return null;
    const { nodeId, coordination } = this.parts;
    const others = coordination.image.brokers().filter((one) => one.id !== nodeId && one.unregistered !== true);
    this.#gatherings++;
    const reports = await Promise.all([
      ...others.map((one) => this.#report(one.id, "broker", one.nodePort, () => this.#askBroker(one, query))),
      ...(coordination.quorum?.controllers() ?? []).map((one) =>
        this.#report(one.id, "controller", one, () => this.#askController(one, query)),
      ),
    ]);
    this.#gatherings--;
    const rank = ({ source }: Report) => (source.role === "broker" ? 0 : 1);
    return [...own, ...reports].sort((a, b) => rank(a) - rank(b) || a.source.node - b.source.node);
  }

  async #askBroker({ id }: BrokerImage, query: EventQuery): Promise<NodeResponse | null> {
    const value = { ...query, sinceMs: BigInt(query.sinceMs), ownOnly: true };
    const question = { request: DescribeEventsRequest, response: DescribeEventsResponse, version: 0, value };
    const response = await this.parts.links.ask(id, "events", { ...question, keepsFrame: true }, RESPONSE_TIMEOUT_MS);
    const view = response?.errorCode === 0 ? viewIn(response.json) : null;
    if (view === null) return null;
    const { by, events, changes, hasMore, sources } = view;
    const state = sources[0]?.state; // missing if the peer did not recognize this node as a broker
    if (by !== id || state === undefined) return null;
    return { noted: events.concat(changes ?? []).map((event) => ({ event, batch: null })), hasMore, state };
  }

  async #askController(controller: ControllerAddress, query: EventQuery): Promise<NodeResponse | null> {
    const { clusterId } = this.parts.coordination.image;
    const { id, host, port } = controller;
    const response = await askController(this.world, { host, port }, { ...query, clusterId }, RESPONSE_TIMEOUT_MS);
    return response?.node === id ? response : null;
  }

  async #report(node: NodeId, role: EventSource["role"], at: RpcAddress, ask: () => Promise<NodeResponse | null>) {
    const { clock, network } = this.world;
    const beganMs = clock.nowMs();
    // Retry once, because an earlier request's timeout may just have closed the connection.
    const asked = ask().then((response) => response ?? (clock.nowMs() - beganMs < RESPONSE_TIMEOUT_MS ? ask() : null));
    const reportOf = ({ state, ...selection }: NodeResponse): Report => ({
      source: { node, role, reach: "answered", state },
      ...selection,
    });
    const early = await within(clock, DOUBT_MS, asked, null);
    if (early !== null) return reportOf(early);
    const leftMs = RESPONSE_TIMEOUT_MS - DOUBT_MS;
    const dialled = within(clock, leftMs, dialOnce(network, at, leftMs), "timed-out" as const);
    const late = await within(clock, leftMs, asked, "late" as const);
    const hasWaited = late === "late" || clock.nowMs() - beganMs >= RESPONSE_TIMEOUT_MS;
    if (late !== null && late !== "late") return reportOf(late);
    return { source: { node, role, reach: reachabilityOf(await dialled, hasWaited) }, noted: [], hasMore: false };
  }
}

/**
 * @param hasWaited whether the request timed out. A request to a dead process fails immediately, so after a timeout a
 *   refused connection proves nothing.
 */
function reachabilityOf(dial: DialEnd, hasWaited: boolean): Reachability {
  if (dial === null) return hasWaited ? "silent" : "declined";
  if (dial === "refused") return hasWaited ? "silent" : "refused";
  return dial === "nameless" ? "refused" : "unreachable";
}

/** Returns null for a malformed response, which must not crash this broker. */
function viewIn(json: Uint8Array): EventsView | null {
  try {
    const view = JSON.parse(asBuffer(json).toString()) as EventsView; // the format that describe-events.ts writes
    return Array.isArray(view.events) && Array.isArray(view.sources) ? view : null;
  } catch {
    return null;
  }
}
