/** Generates missing quorum settings, for a ZooKeeper-mode broker or a node whose container image used to add them. */
import { listOf } from "../../../controller/metadata/parse-setting-value.js";
import { isLoopback, readListeners, type NamedAddress } from "../../../node/parse-addresses.js";
import { Settings } from "../../../node/settings.js";
import type { Overlay } from "../../../node/kafka-migration-marker-file.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import { TakeoverRejected, type Voter } from "../types.js";
import type { Given } from "./resolve-data-directories.js";

export const VOTERS = "controller.quorum.voters";
const MAP = "listener.security.protocol.map";
const NAMES = "controller.listener.names";
const ACCEPTS = "kontiki.controller.accepts";

export const votersText = (voters: readonly Voter[]): string =>
  voters.map((voter) => `${voter.id}@${addressText(voter)}`).join(",");

/**
 * The controller listener is as secure as the inter-broker listener.
 *
 * @param given the settings, including Kafka's listeners
 * @param plane Kafka's `control.plane.listener.name`, which serves no clients. It becomes the controller listener if
 *   this voter uses its port, and is closed otherwise.
 * @throws TakeoverRejected, SettingsError
 */
export function quorumOverlay(given: Given, nodeId: number, voters: readonly Voter[], plane: string | null): Overlay {
  const settings = new Settings(given);
  const listeners = readListeners(settings.list("listeners"), "listeners");
  const protocols = new Map(settings.list(MAP).map((pair) => [upper(pair.split(":")[0]), upper(pair.split(":")[1])]));
  const own = voters.find(({ id }) => id === nodeId);
  const closed = listeners.find(({ name }) => name === plane?.toUpperCase());
  const named = settings.list(NAMES).map(upper);
  const name = named[0] ?? (closed !== undefined && closed.port === own?.port ? closed.name : freeName(listeners));
  const between = interBroker(
    settings,
    listeners.filter((one) => one !== closed),
  );
  const betweenProtocol = protocols.get(between?.name ?? "") ?? "PLAINTEXT";
  const isLocal = voters.every(({ host }) => isLoopback(host));
  const isAlone = isLocal && voters.length === 1;
  const protocol = protocols.get(name) ?? (!isAlone && betweenProtocol.endsWith("SSL") ? "SSL" : "PLAINTEXT");
  if (protocol === "PLAINTEXT" && betweenProtocol !== "PLAINTEXT" && !isLocal && !settings.has(ACCEPTS)) {
    const message = `Kafka's brokers authenticate to each other with ${betweenProtocol}, but the new listener ${name} would accept unauthenticated connections: add ${name}:SSL to ${MAP}, or set ${ACCEPTS}=PLAINTEXT if only the nodes can reach its port`;
    throw new TakeoverRejected([{ code: "open-controller", message }]);
  }

  const isNew = own !== undefined && !listeners.some((one) => one.name === name);
  const clash = listeners.find((one) => isNew && one.port === own.port);
  if (clash !== undefined) {
    const message = `voter ${nodeId} is configured with port ${clash.port}, which the listener ${clash.name} already uses: choose a free port for each voter in --voters or ${VOTERS}`;
    throw new TakeoverRejected([{ code: "port-taken", message }]);
  }
  const host =
    own !== undefined && isLoopback(own.host) ? own.host : isLoopback(between?.host ?? "") ? "" : between?.host;
  const added = isNew ? [`${name}://${addressText({ host: host ?? "", port: own.port })}`] : [];
  const mapped = protocols.has(name) ? [] : [`${name}:${protocol}`];
  return {
    "process.roles": own === undefined ? "broker" : "broker,controller",
    [NAMES]: [...new Set([name, ...(closed === undefined ? [] : [closed.name])])].join(","),
    [VOTERS]: votersText(voters),
    listeners: [...added, ...settings.list("listeners")].join(","),
    [MAP]: [...mapped, ...settings.list(MAP)].join(","),
    ...(isAlone && isNew && protocol === "PLAINTEXT" && { [ACCEPTS]: "PLAINTEXT" }), // safe on loopback
  };
}

const upper = (text = "") => text.trim().toUpperCase();

function freeName(listeners: readonly NamedAddress[]): string {
  let name = "CONTROLLER";
  while (listeners.some((one) => one.name === name)) name += "2";
  return name;
}

function interBroker(settings: Settings, listeners: readonly NamedAddress[]): NamedAddress | undefined {
  const name = upper(
    settings.text("inter.broker.listener.name") ?? settings.text("security.inter.broker.protocol") ?? "",
  );
  return listeners.find((one) => one.name === name) ?? listeners[0];
}

/** Below the ephemeral port range, and away from the ports that are commonly used alongside Kafka. */
const FIRST_PORT = 12_000;
const PORTS_TRIED = 1_000;

/**
 * Candidate controller ports for a single broker, excluding the ports in its settings. Brokers on the same machine
 * start at different ports.
 */
export function lonePorts(given: Given): readonly number[] {
  const addresses = [...given].filter(([name]) => /listeners?$|\.connect$|port$/.test(name));
  const taken = new Set(addresses.flatMap(([, value]) => value.match(/\d+/g) ?? []).map(Number));
  const client = Number(/\d+$/.exec(listOf(given.get("listeners") ?? "")[0] ?? "")?.[0] ?? 9092);
  const ports = Array.from({ length: PORTS_TRIED }, (_, i) => FIRST_PORT + (client % 1_000) + i);
  return ports.filter((port) => !taken.has(port));
}
