/** A dry run tries the ports and the connections to voters that the node will need, while Kafka still runs. */
import { type Address, readListeners } from "../../../node/parse-addresses.js";
import type { NodeConfig } from "../../../node/config.js";
import { consoleConfig } from "../../../node/console/config.js";
import { registryConfig } from "../../../node/schemas/registry-listener-config.js";
import { hasRegistry } from "../../../node/schemas/registry-enabled-check.js";
import { principalRules } from "../../../node/security/listener-tls-settings.js";
import { commaList } from "../../../platform/format/lists.js";
import { subjectOfChain } from "../../../platform/host/tls/certificate-subject-names.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import { dialOnce } from "../../../platform/world/tcp-port-probe.js";
import { type Network, NetworkFault } from "../../../platform/world/network.js";
import type { TlsPeer } from "../../../platform/world/tls-option-types.js";
import { certificateNames } from "../../../protocol/security/principal-mapping.js";
import { FindingsBuilder } from "../plan/findings-builder.js";
import type { Findings, TakeoverSetup, Voter } from "../types.js";

const DIAL_MS = 5_000;

export interface NetworkCheck {
  readonly config: NodeConfig;
  readonly setup: Pick<TakeoverSetup, "origin" | "kafkaSettings">;
  readonly without: readonly number[];
  /** Stopped containers have no host names, and a stopped Kafka presents no certificate. */
  readonly isKafkaRunning: boolean;
}

export async function checkNetwork(network: Network, check: NetworkCheck): Promise<Findings> {
  const findings = new FindingsBuilder();
  await checkNewPorts(network, check, findings);
  const { config, without } = check;
  const others = config.voters.filter(({ id }) => id !== config.nodeId && !without.includes(id));
  for (const voter of check.isKafkaRunning ? others : []) {
    const end = await dialOnce(network, voter, DIAL_MS);
    const who = `voter ${voter.id} at ${addressText(voter)}`;
    if (end === "nameless")
      findings.reject(
        "unknown-host",
        `the host name of ${who} does not exist: correct it, or use --without ${voter.id} if that node is dead`,
      );
    else if (end !== null && end !== "refused")
      findings.note(
        `not verified: ${who} cannot be reached (${end}). Check the firewall, or the takeover will wait for it`,
      );
    else await checkIdentity(network, voter, check, findings);
  }
  return findings.build();
}

async function checkNewPorts(
  network: Network,
  { config, setup }: NetworkCheck,
  findings: FindingsBuilder,
): Promise<void> {
  const kafka = readListeners(commaList(setup.kafkaSettings["listeners"] ?? ""), "listeners");
  const isKafkas = kafka.some(({ port }) => port === config.controllerListener?.port);
  const web: Record<string, Address | null> = {
    "kontiki.http.listener": config.http,
    "the console": consoleConfig(config)?.at ?? null,
    "the schema registry": hasRegistry(config) ? (registryConfig(config)?.at ?? null) : null,
  };
  const wanted = {
    "the controller listener": isKafkas ? null : config.controllerListener,
    ...(setup.origin !== "kontiki-zookeeper" && web), // a running Kontiki holds these ports itself
  };
  for (const [what, at] of Object.entries(wanted)) {
    if (at === null) continue;
    try {
      await (await network.listen(at, (connection) => connection.destroy())).close();
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      const message = `${what} cannot listen at ${addressText(at)} (${error.message})`;
      // A dry run in a separate container cannot bind the address of Kafka's container.
      if (error.message.includes("EADDRNOTAVAIL")) findings.note(`not verified: ${message}`);
      else findings.reject("port-taken", message);
    }
  }
}

/** Kafka accepts any trusted certificate between nodes. Kontiki requires the node's own principal or a super user. */
async function checkIdentity(
  network: Network,
  voter: Voter,
  { config, setup }: NetworkCheck,
  findings: FindingsBuilder,
): Promise<void> {
  const security = config.nodeSecurity;
  const tls = security?.dialling(voter.host) ?? null;
  if (security === null || tls === null) return;
  const chain = tls.current().own?.chain ?? "";
  // On ZooKeeper the controller's port is not open yet. Brokers usually have the same ports and use one key store.
  const sameStore = config.listeners.filter((listener) => listener.security.tls?.current().own?.chain === chain);
  const listener = sameStore.find(({ name }) => name === config.interBrokerListener) ?? sameStore[0];
  const isSameHost = [listener?.advertised.host, config.controllerAt(config.nodeId)?.host].includes(voter.host);
  const port = setup.origin === "kraft" ? voter.port : isSameHost ? undefined : listener?.advertised.port;
  const peer =
    port === undefined
      ? "its port is not open yet"
      : await peerAt(network, { host: voter.host, port, tls, timeoutMs: DIAL_MS });
  if (typeof peer === "string")
    return findings.noteFor(
      String(voter.id),
      (ids) =>
        `not verified: the TLS identity of voter ${ids} (${peer}). All nodes need the same subject, or each must be in super.users`,
    );
  if (security.isNode(peer.subject, peer.altNames)) return;
  const rules = principalRules(config.settings.of(security.listener.name));
  const principals = [subjectOfChain(chain), peer.subject ?? ""].map((subject) =>
    subject === "" ? "DNS:<its host name>" : certificateNames(rules, subject)?.name,
  );
  const advice = principals.includes(undefined)
    ? "append DEFAULT to ssl.principal.mapping.rules, which do not match every node"
    : `add ${principals.map((name) => `User:${name}`).join(";")} to super.users on all nodes`;
  findings.reject(
    "certificate",
    `voter ${voter.id} would not be authorized as a cluster node, because its certificate has a different principal from this node's: ${advice}`,
  );
}

/** @returns the reason if there is no TLS connection */
async function peerAt(network: Network, to: Parameters<Network["connect"]>[0]): Promise<TlsPeer | string> {
  try {
    const connection = await network.connect(to);
    connection.destroy();
    return connection.tls ?? "no TLS";
  } catch (error) {
    if (!(error instanceof NetworkFault)) throw error;
    return error.message;
  }
}
