/**
 * Watches the certificates of a node's roles, and collects the findings for `kontiki status`. Clients cannot reach a
 * controller, so brokers poll the controllers and report their findings too.
 *
 *     kontiki status ── ApiVersions ──▶ broker ── Certificates ──▶ controllers
 */
import type { CertificateFinding } from "../../broker/server/metrics/build-and-metrics-types.js";
import { callOnce, serveCalls } from "../../controller/coordination/calls/single-call.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { probeNode } from "../../platform/host/rpc/grpc-tls-connect.js";
import type { World } from "../../platform/world/world.js";
import type { NodeConfig } from "../config.js";
import type { ControllerRole } from "../controller-role.js";
import type { ProcessConfig } from "../process-config.js";
import { type BrokerIds, brokerUses, type CertificateUse, nodePortUses } from "./certificate-roles.js";
import { type ListenerFinding, watchCertificates } from "./certificate-validity-monitor.js";
import { POLL_MS } from "./reloading-key-stores.js";

const METHOD = "kontiki.controller.v1.Controller/Certificates";
const PROBE_MS = 20_000;
const RESPONSE_MS = 3_000;
const FINDINGS_MAX = 20;
const DETAIL_MAX_LENGTH = 2_000;

interface Response {
  readonly kind: string;
  readonly findings: readonly ListenerFinding[];
}

/** Tests the controller's certificate, starts the controller, and keeps watching. @throws SettingsError */
export async function withControllerCertificates(
  world: World,
  config: NodeConfig,
  start: (world: World, config: NodeConfig) => Promise<ControllerRole>,
): Promise<ControllerRole> {
  let role: ControllerRole | null = null;
  const findings = await watchNodePort(world, config, () => (role === null ? [] : registeredBrokerIds(role.image())));
  serveCalls(world, METHOD, (): Response => ({ kind: "certificates", findings: findings() }));
  return (role = await start(world, config));
}

/**
 * @param https the node's HTTPS servers that have certificates of their own
 * @returns a function that returns the findings of this broker and of the controllers
 * @throws SettingsError
 */
export async function watchBrokerCertificates(
  world: World,
  config: ProcessConfig,
  coordination: Coordination,
  https: readonly CertificateUse[] = [],
): Promise<() => readonly CertificateFinding[]> {
  const brokerIds = () => registeredBrokerIds(coordination.image);
  const ofListeners = await watchCertificates(world, [...brokerUses(config, brokerIds), ...https]);
  const ofNodePort = config.roles.controller ? () => [] : await watchNodePort(world, config, brokerIds);
  const ofControllers =
    config.nodeSecurity === null ? () => [] : polled(world, POLL_MS, () => askControllers(world, coordination));
  return () => [
    ...[...ofListeners(), ...ofNodePort()].map((finding) => ({ nodeId: config.nodeId, ...finding })),
    ...ofControllers(),
  ];
}

const registeredBrokerIds = (image: MetadataImage): readonly number[] =>
  image
    .brokers()
    .filter((broker) => broker.unregistered !== true)
    .map(({ id }) => id);

/**
 * A self-test cannot show whether the other nodes accept a new CA or subject, and open connections would hide that
 * until they break. Either side's files can change, so a node regularly opens a test connection to each controller. A
 * failure does not revert a renewal, because nodes that share their files load them at different times.
 */
async function watchNodePort(world: World, config: ProcessConfig, brokerIds: BrokerIds) {
  const own = await watchCertificates(world, nodePortUses(config, brokerIds));
  if (config.coordinator !== "raft" || config.nodeSecurity === null) return own;
  const { nodeSecurity } = config;
  const listener = nodeSecurity.listener.name;
  const peers = config.voters.filter(({ id }) => id !== config.nodeId);
  const ofPeers = polled(world, PROBE_MS, async (): Promise<readonly ListenerFinding[]> => {
    const reasons = await Promise.all(peers.map((peer) => probeNode(nodeSecurity, peer, RESPONSE_MS)));
    return peers.flatMap(({ id }, i) => {
      const detail = `new connections to controller ${id} fail, because the two nodes' certificates or trust stores do not match: ${reasons[i]}`;
      return reasons[i] === null ? [] : { listener, code: "peer", isProblem: true, detail };
    });
  });
  return () => [...own(), ...ofPeers()];
}

/** A controller that is down or runs an older build has no findings. */
async function askControllers(world: World, { quorum }: Coordination): Promise<readonly CertificateFinding[]> {
  const responses = (quorum?.controllers() ?? []).map(async ({ id: nodeId, host, port }) => {
    const response = await callOnce<Response>(world, { host, port }, METHOD, { kind: "certificates" }, RESPONSE_MS);
    const findings: readonly (ListenerFinding | null)[] = Array.isArray(response?.findings) ? response.findings : [];
    return findings.slice(0, FINDINGS_MAX).map((one) => ({
      nodeId,
      listener: String(one?.listener),
      code: String(one?.code),
      isProblem: one?.isProblem === true,
      detail: String(one?.detail).slice(0, DETAIL_MAX_LENGTH),
    }));
  });
  return (await Promise.all(responses)).flat();
}

/**
 * Repeats `read` until the node stops, and more often while it finds something, so that a repair shows quickly.
 * @returns a function that returns the latest result
 */
function polled<T>(world: World, intervalMs: number, read: () => Promise<readonly T[]>): () => readonly T[] {
  let latest: readonly T[] = [];
  const schedule = () =>
    world.clock.after(latest.length > 0 ? POLL_MS : intervalMs, () => world.own(poll(), "checking certificates"));
  const poll = async (): Promise<void> => {
    latest = await read();
    schedule();
  };
  schedule();
  return () => latest;
}
