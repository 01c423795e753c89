/**
 * Checks in the background that a node can connect to its own advertised listeners. A wrong address would otherwise be
 * visible only to clients. The warning is delayed, because DNS names and load balancers may become available long after
 * the node.
 */
import { backoffMs } from "../platform/base/backoff.js";
import { addressText } from "../platform/world/host-port-format.js";
import { tlsClientOptions, OPEN_LISTENER, type ListenerSecurity } from "../protocol/security/listener-security.js";
import type { World } from "../platform/world/world.js";
import { isLoopback } from "./parse-addresses.js";
import { type ProbeResult, probeListener } from "./identify-advertised-server.js";

export interface Advertised {
  /** The listener's name. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** A listener as it was configured. */
export interface Secured {
  readonly name: string;
  readonly security: ListenerSecurity;
}

export interface Serving {
  readonly clusterId: string;
  readonly addresses: readonly Advertised[];
}

const ATTEMPT_MS = 5_000;
const BACKOFF = { firstMs: 1_000, maxMs: 30_000 };
/** DNS may return a pod's previous address for half a minute. */
const WARN_AFTER_MS = 35_000;
/** The check stops retrying after this time. Only `kontiki check` detects later problems. */
const GIVE_UP_MS = 600_000;

/** Call this once the node is serving clients. */
export function checkSelf(
  world: World,
  nodeId: number,
  broker: Serving,
  listeners: readonly Secured[] = [],
  inContainer = false,
): void {
  for (const one of broker.addresses) {
    // In a container, localhost usually names a port that is published on the host, which the node cannot reach.
    if (inContainer && isLoopback(one.host)) continue;
    const security = listeners.find(({ name }) => name === one.name)?.security;
    const checked = checkListener(world, nodeId, broker, one, security).catch((cause: unknown) =>
      world.logger.warn({ listener: one.name, cause }, "advertised listener could not be checked"),
    ); // not fatal
    world.own(checked, "checking an advertised listener");
  }
}

async function checkListener(
  world: World,
  id: number,
  broker: Serving,
  at: Advertised,
  { tls, sasl }: ListenerSecurity = OPEN_LISTENER,
): Promise<void> {
  const approach = {
    ...(tls === null ? {} : { tls: (host: string) => tlsClientOptions(tls, host) }),
    wantsLogin: sasl !== null,
  };
  const { clock, logger } = world;
  const beganMs = clock.nowMs();
  const fields = { listener: at.name, address: addressText(at) };
  let warned = false;
  for (let attempt = 0; clock.nowMs() - beganMs < GIVE_UP_MS; attempt++) {
    const found = await probeListener(world, at, { id, clusterId: broker.clusterId }, ATTEMPT_MS, approach);
    // Clients may trust the certificate even if this node does not.
    const isUnclear = found.kind === "unreachable" && found.code === "untrusted";
    if (found.kind === "expected-broker" || isUnclear) {
      if (warned) logger.info(fields, "advertised listener is reachable now");
      return;
    }
    if (!warned && clock.nowMs() - beganMs >= WARN_AFTER_MS) {
      warned = true;
      logger.warn({ ...fields, detail: whatIsWrong(found, at) }, "advertised listener is not reachable from this node");
    }
    await clock.sleep(backoffMs(attempt, BACKOFF, world.random.fraction()));
  }
}

/** Describes a failed probe and how to fix it. */
export function whatIsWrong(found: Exclude<ProbeResult, { kind: "expected-broker" }>, at: Advertised): string {
  const setting = `advertised.listeners=${at.name}://...`;
  const elsewhere = `run "kontiki check --bootstrap ${addressText(at)}" on a client machine to verify that clients can connect`;
  switch (found.kind) {
    case "other-node":
      return `${found.id === null ? "another node" : `node ${found.id}`} responds at this address: use a different address for each node, with {id} in ${setting}`;
    case "other-cluster":
      return `a node of another cluster responds at this address (${found.clusterId}): the two clusters share a host name or a port; change ${setting} in one of them`;
    case "controller":
      return `a controller responds at this address, and controllers do not serve clients: correct the port in ${setting}`;
    case "not-a-broker":
      return `this address accepts connections but does not respond like a broker: it may be another program, a port that expects TLS, or a load balancer without backends; correct ${setting}, or the load balancer`;
    case "wrong-certificate-name":
      return `the server certificate is not valid for ${at.host}, so clients reject it: add the name to its subjectAltName, or correct ${setting}`;
    case "unreachable":
      if (found.code === "unresolved")
        return `the host name does not resolve on this node: correct it in ${setting}, or add it to DNS; if only clients can resolve it, ${elsewhere}`;
      if (isLoopback(at.host))
        return `${REASON[found.code] ?? "the address is unreachable"}: no process on this machine listens at this address; correct the port in ${setting}`;
      return `${REASON[found.code] ?? "the address is unreachable"}. Behind some routers and load balancers a machine cannot reach its own external address (hairpin NAT), which is harmless: ${elsewhere}. If clients cannot connect, correct ${setting}, or the port forwarding to this node`;
  }
}

const REASON: { readonly [code: string]: string } = {
  refused: "connection refused",
  "timed-out": "connection timed out",
  unreachable: "no route to that address",
  reset: "connection reset",
};
