/**
 * The settings of a test cluster's nodes. Clients connect through real ports, and the nodes reach each other as "n1",
 * "n2", … on the simulated network.
 */
import { SCHEMAS_TOPIC } from "../../broker/schemas/registry-interfaces.js";
import { isInternalTopic } from "../../controller/metadata/topic-name.js";
import { nodeConfig, type NodeConfig } from "../../node/config.js";
import { nodeSettings } from "../../node/dev-settings.js";
import { hasRegistry, SCHEMAS_LISTENER } from "../../node/schemas/registry-enabled-check.js";
import { isSettingName, nearestSetting, readSettings, SettingsError } from "../../node/settings.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { TestClusterOptions } from "./types.js";

const HOST = "127.0.0.1";
export const DATA = "/data";
export const CONTROLLER_PORT = 2;
const BROKER_PORT = 1;

/** The settings that tests cannot override, because they define the simulated cluster. */
export const FIXED =
  /^(node\.id|broker\.id|process\.roles|(advertised\.)?listeners|listener\.security\.protocol\.map|inter\.broker\.listener\.name|security\.inter\.broker\.protocol|controller\.(quorum\.(voters|bootstrap\.servers)|listener\.names)|(metadata\.)?log\.dirs?|kontiki\.(coordination|log\.journal\.bytes|http\.listener|schemas\.(login\.)?listener|quorum\.(size|address|found)|controller\.accepts)|zookeeper\..*)$/;

export const machineName = (id: number): string => `n${id}`;

export function protocolOf({ protocol, users }: TestClusterOptions): string {
  return protocol ?? (users === undefined ? "PLAINTEXT" : "SASL_PLAINTEXT");
}

/**
 * Builds the nodes' configurations. Each node's first listener is the client listener.
 * @throws SettingsError
 */
export function nodeConfigs(options: TestClusterOptions): readonly NodeConfig[] {
  const ids = Array.from({ length: options.nodes ?? 1 }, (_, i) => i + 1);
  const own = Object.entries(options.settings ?? {}).map(([name, value]) => [checked(name), String(value)] as const);
  const protocol = protocolOf(options);
  return ids.map((id) => {
    const name = machineName(id);
    const port = options.port === undefined ? 0 : options.port + id - 1;
    const { host = HOST } = options;
    const advertised = options.advertised?.[id - 1] ?? addressText({ host: /^[0.:]+$/.test(host) ? HOST : host, port });
    const settings = new Map([
      ...nodeSettings({ index: id - 1, count: ids.length, ports: [], controllerPorts: [], data: "" }),
      ["log.dirs", DATA],
      ["kontiki.log.journal.bytes", "0"], // snapshots rely on the data being in the segments
      ["controller.quorum.voters", ids.map((one) => `${one}@${machineName(one)}:${CONTROLLER_PORT}`).join(",")],
      [
        "listeners",
        `${protocol}://${addressText({ host, port })},INTERNAL://${name}:${BROKER_PORT},CONTROLLER://${name}:${CONTROLLER_PORT}`,
      ],
      ["advertised.listeners", `${protocol}://${advertised}`],
      ["listener.security.protocol.map", `${protocol}:${protocol},INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT`],
      ["inter.broker.listener.name", "INTERNAL"],
      ["kontiki.controller.accepts", "PLAINTEXT"], // clients cannot reach the controller listener
      ...defaults(options),
      ...own,
    ]);
    return nodeConfig(readSettings(settings).settings);
  });
}

/** Returns a broker's advertised client address. @param bound the port that it listens on */
export function clientAddress({ listeners: [first] }: NodeConfig, bound: number): string {
  return addressText({ host: first?.advertised.host ?? HOST, port: first?.advertised.port || bound });
}

/** The defaults that differ from those of a production server. */
function* defaults(options: TestClusterOptions): Generator<readonly [string, string], void, void> {
  yield ["offsets.topic.num.partitions", "1"];
  yield ["transaction.state.log.num.partitions", "1"];
  yield ["share.coordinator.state.topic.num.partitions", "1"];
  yield ["kontiki.fetch.idle.max.ms", "100"];
  yield ["remote.log.storage.url", "/bucket"]; // simulated machines open the in-memory bucket for any URL
  for (const kind of ["consumer", "share", "streams"]) yield [`group.${kind}.assignment.interval.ms`, "0"];
  yield ["group.streams.initial.rebalance.delay.ms", "0"];
  if (protocolOf(options).startsWith("SASL_")) yield ["sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"];
  if (options.schemas === true) {
    // schema-registry.ts opens the real port for this listener.
    yield [SCHEMAS_LISTENER, `${protocolOf(options).endsWith("SSL") ? "https" : "http"}://${HOST}:0`];
    yield ["kontiki.schemas.login.listener", protocolOf(options)];
  }
  // Clients' timestamps follow the real clock, so they run ahead of the manual clock.
  if (options.clock === "manual") yield ["log.message.timestamp.after.max.ms", String(Number.MAX_SAFE_INTEGER)];
}

/** Rejects fixed and unknown settings. A node would only log an unknown name, and tests usually show no logs. */
function checked(name: string): string {
  if (FIXED.test(name))
    throw new SettingsError(
      `settings: a test cluster sets ${name} automatically: see the options ${name.startsWith("kontiki.schemas.") ? "schemas and schemasPort" : "nodes, port and protocol"}, or use startCluster from "kontiki"`,
    );
  if (isSettingName(name) || name.startsWith("listener.name.")) return name;
  const nearest = nearestSetting(name, "raft");
  throw new SettingsError(
    `settings: unknown broker setting ${name}${nearest === null ? "" : `; did you mean ${nearest}?`}`,
  );
}

/** Whether brokers write the topic's records, which therefore do not appear in the client history. */
export function isBrokersTopic(name: string, config: Pick<NodeConfig, "settings" | "listeners">): boolean {
  return isInternalTopic(name) || (name === SCHEMAS_TOPIC && hasRegistry(config));
}
