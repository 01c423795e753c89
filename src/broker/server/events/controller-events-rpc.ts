/** The client and server of the RPC with which a broker reads a controller's events. */
import { callOnce, serveCalls } from "../../../controller/coordination/calls/single-call.js";
import type { SourceState } from "../../../platform/base/cluster-event-types.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import { select, type EventQuery, type Selection } from "./filter-by-query.js";
import { ReadThrottle } from "./read-throttle.js";

const EVENTS = "kontiki.controller.v1.Controller/Events";

/** `clusterId` is empty while the broker does not know it. */
type Request = EventQuery & { readonly kind: "events"; readonly clusterId: string };
type Response = Selection & { readonly kind: "events"; readonly node: number; readonly state: SourceState };

export function askController(
  world: World,
  to: RpcAddress,
  query: EventQuery & { readonly clusterId: string },
  withinMs: number,
): Promise<Response | null> {
  const request: Request = { ...query, kind: "events" };
  return callOnce<Response>(world, to, EVENTS, request, withinMs);
}

export function serveEvents(
  world: World,
  node: number,
  status: () => { readonly clusterId: string; readonly awaits: string | null },
): void {
  const startedMs = world.clock.wallMs();
  const turns = new ReadThrottle(world.clock);
  serveCalls<Request>(world, EVENTS, async (request): Promise<Response | null> => {
    const { clusterId, awaits } = status();
    if (!isValid(request) || (request.clusterId !== "" && clusterId !== "" && request.clusterId !== clusterId))
      return null;
    const state = { startedMs, awaits, diskSilentMs: Math.round(world.disk.silentMs) };
    const selection = await turns.take(() => select(world.events, node, request));
    return selection === null ? null : { kind: "events", node, state, ...selection };
  });
}

function isValid({ topic, partition, node, sinceMs, limit }: Request): boolean {
  return (topic === null || typeof topic === "string") && [partition, node, sinceMs, limit].every(Number.isFinite);
}
