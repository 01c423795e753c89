/**
 * Derives a takeover's configuration from Kafka's settings. The node's settings are built and validated as at startup,
 * so that a node that could not start is never migrated.
 */
import { META_PROPERTIES } from "../../broker/log/directory/meta-properties.js";
import { listOf } from "../../controller/metadata/parse-setting-value.js";
import { readAddress } from "../../node/parse-addresses.js";
import { nodeConfig, type NodeConfig } from "../../node/config.js";
import { resolveValues } from "../../node/config-providers.js";
import { consoleConfig } from "../../node/console/config.js";
import type { GivenSettings, SettingsSource } from "../../node/load-settings.js";
import { fillIn } from "../../node/setting-placeholders.js";
import { readProperties } from "../../node/properties.js";
import { registryConfig } from "../../node/schemas/registry-listener-config.js";
import { hasRegistry } from "../../node/schemas/registry-enabled-check.js";
import { isSettingName, SettingsError } from "../../node/settings.js";
import { applyOverlay, redirect, type Overlay } from "../../node/kafka-migration-marker-file.js";
import { applyEscapes, ESCAPES, withBackslashes } from "../../node/env-backslash-escapes.js";
import { nodeId, type NodeId } from "../../platform/base/branded-id-types.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { absolutePath } from "../../platform/host/process/args-env-stdio.js";
import { NetworkFault, type Network } from "../../platform/world/network.js";
import type { World } from "../../platform/world/world.js";
import { readKraft } from "./kraft/read-kraft.js";
import { allDirectories, readRecord } from "./state-file.js";
import { compareListeners } from "./settings/compare-listeners.js";
import { ignoredSettings } from "./settings/ignored-settings.js";
import { checkImageVariables } from "./settings/check-container-env-vars.js";
import { lonePorts, quorumOverlay, VOTERS, votersText } from "./settings/generate-quorum-settings.js";
import { withoutOldSettings } from "./settings/map-legacy-settings.js";
import {
  type Given,
  originOf,
  type Owner,
  ownerOf,
  type TakeoverDirectories,
  resolveDirectories,
} from "./settings/resolve-data-directories.js";
import {
  TakeoverRejected,
  type Findings,
  type Origin,
  type Rejection,
  type TakeoverSetup,
  type Values,
  type Voter,
} from "./types.js";

export interface SetupOptions {
  /** The value of --voters. */
  readonly voters?: readonly Voter[] | undefined;
  readonly zookeeperData?: readonly string[] | undefined;
}

/** The rejections are returned instead of thrown, so that a dry run can list them with all other problems. */
export interface Prepared extends Findings {
  readonly setup: TakeoverSetup;
  /** The configuration that the node will run with. */
  readonly config: NodeConfig;
  readonly nodeSettings: Values;
  /** Whether the node's settings are separate from Kafka's, as in the Helm chart. */
  readonly hasOwnSettings: boolean;
  /** False if the takeover has already started, or if the directories belong to Kontiki and need no takeover. */
  readonly isNew: boolean;
}

type SetupWorld = Pick<World, "disk" | "network">;

const KAFKA_FILE = "kontiki.takeover.settings";
const NO_FINDINGS: Findings = { refusals: [], notes: [] };
const LOOPBACK = "127.0.0.1";

/** Writes nothing. @throws SettingsError, TakeoverRejected */
export async function prepareTakeover(
  world: SetupWorld,
  source: SettingsSource,
  options: SetupOptions = {},
): Promise<Prepared> {
  const given = source.read();
  const own = resolved(given.values, source.environment);
  const apart = kafkaFile(own);
  const directories = await resolveDirectories(world.disk, own, source.environment, apart);
  const owner = await ownerOf(world.disk, directories);
  const record = await readRecord(world.disk, directories);
  const origin = record?.origin ?? originOf(owner, apart ?? own);
  const old = withoutOldSettings(own, origin);
  if (record === null && old.refusals.length > 0) throw new TakeoverRejected(old.refusals);
  const isNew = record === null && (owner?.writer !== "kontiki" || origin === "kontiki-zookeeper");
  const isKafkas = isNew && apart === null && origin !== "kontiki-zookeeper";
  const ignored = ignoredSettings(new Map([...own].filter(([name]) => isKafkas && !(name in old.overlay))));
  const image = isKafkas ? source.imageVariables : undefined;
  const variables = image === undefined || owner === null ? NO_FINDINGS : checkImageVariables(given, image, origin);
  const id = idOf(own, owner, record?.nodeId ?? null, directories);
  const overlay = record?.overlay ?? {
    ...old.overlay,
    ...Object.fromEntries([...ignored.keys()].map((name) => [name, null])),
    ...(image !== undefined && withBackslashes(given, image).length > 0 && { [ESCAPES]: "true" }),
    ...(givenId(own) === null && { "node.id": String(id) }),
    ...(await quorumOf(world, { own, old: old.overlay, id, origin, directories }, options)),
  };

  const kafka = apart ?? resolved(unescaped(given, overlay, source), source.environment);
  const { config, warnings, warningCodes } = settle(source, given, directories, overlay);
  if (options.voters !== undefined && votersText(options.voters) !== votersText(config.voters))
    throw rejection(
      "other-voters",
      `--voters differs from ${votersText(config.voters)}, which ${record === null ? "the settings specify: remove either the option or the setting" : 'this takeover was started with: omit --voters, or run "kontiki takeover undo" first'}`,
    );
  const isAlone = config.roles.broker && config.roles.controller && config.voters.length === 1;
  if (owner === null && record === null && isAlone) throw nothingIn(directories);

  const listeners = apart === null ? NO_FINDINGS : compareListeners(apart, config.listeners);
  const locksOut = (warning: string) =>
    warningCodes?.get(warning) === "jaas-users-missing" ||
    (isKafkas && warningCodes?.get(warning) === "jaas-users-overridden");
  const { zookeeperData } = options;
  return {
    setup: {
      ...directories,
      nodeId: config.nodeId,
      origin,
      roles: config.roles,
      kafkaSettings: Object.fromEntries(kafka),
      voters: config.voters,
      overlay,
      ...(zookeeperData !== undefined && { zookeeperData: zookeeperData.map((path) => absolutePath(path)) }),
      ...(isAlone && options.voters === undefined && !namesQuorum(own) && { isQuorumAssumed: true }),
    },
    config,
    nodeSettings: Object.fromEntries(config.settings.given()),
    hasOwnSettings: apart !== null,
    isNew,
    refusals: [
      ...variables.refusals,
      ...(isKafkas && owner !== null && !image?.["KAFKA_CLIENT_USERS"] ? missingUsers(config) : []),
      ...warnings.filter(locksOut).map((message) => ({ code: "jaas-file", message })),
      ...listeners.refusals,
    ],
    notes: [
      ...old.notes,
      ...ignored.values(),
      ...variables.notes,
      ...warnings.filter((one) => !locksOut(one) && warningCodes?.get(one) !== "no-effect"),
      ...listeners.notes,
    ],
  };
}

/**
 * Whether a node that is configured to take over at startup was added after the migration, and should start normally.
 * Such a node has no Kafka directory, and either has its own data or cannot bootstrap a cluster. New controllers for a
 * ZooKeeper-mode Kafka do participate in the takeover.
 */
export async function cameLater({ disk }: SetupWorld, source: SettingsSource): Promise<boolean> {
  const own = resolved(source.read().values, source.environment);
  const directories = await resolveDirectories(disk, own, source.environment, null);
  if ((await ownerOf(disk, directories)) !== null || (await readRecord(disk, directories)) !== null) return false;
  const ours = [...directories.folders.map(({ into }) => into), `${directories.metadata.into}/quorum`];
  for (const path of ours) if (await disk.exists(`${path}/${META_PROPERTIES}`)) return true;
  if (own.get("kontiki.quorum.found")?.trim().toLowerCase() !== "false") return false;
  return !/controller/.test(own.get("process.roles") ?? "") || originOf(null, kafkaFile(own) ?? own) === "kraft";
}

/** Resolves config providers and placeholders. Their errors are reported later, when the settings are validated. */
function resolved(given: Given, environment: SettingsSource["environment"]): Given {
  const values = new Map(given);
  resolveValues(values, environment, isSettingName);
  fillIn(values, environment);
  return values;
}

/** The plan compares Kafka's values with the node's, so both must read backslashes alike. */
function unescaped({ values: given, origins }: GivenSettings, overlay: Overlay, source: SettingsSource): Given {
  const values = new Map(given);
  if (ESCAPES in overlay && !values.has(ESCAPES)) values.set(ESCAPES, "true");
  applyEscapes({ values, origins }, source.environment);
  return values;
}

/** Kafka does not start with PLAIN but without a JAAS configuration, so it had one that was not given here. */
function missingUsers({ listeners }: NodeConfig): readonly Rejection[] {
  return listeners
    .filter(({ security: { sasl } }) => sasl?.mechanisms.includes("PLAIN") === true && sasl.plainUsers === null)
    .map(({ name }) => ({
      code: "no-plain-users",
      message: `listener ${name} offers PLAIN, but its users are not in these settings and could not authenticate: set KAFKA_OPTS=-Djava.security.auth.login.config=FILE as for Kafka, or listener.name.${name.toLowerCase()}.plain.sasl.jaas.config. If it has no such users, remove PLAIN from sasl.enabled.mechanisms`,
    }));
}

function kafkaFile(own: Given): Given | null {
  const path = own.get(KAFKA_FILE)?.trim() ?? "";
  if (path === "") return null;
  const found = readInputFile(absolutePath(path));
  if ("wrong" in found) throw new SettingsError(`${KAFKA_FILE}: ${found.wrong}`);
  const { values } = readProperties(decodeText(found).text);
  if (values.size === 0)
    throw new SettingsError(`${KAFKA_FILE}: ${path} is empty: it must contain Kafka's server.properties`);
  return values;
}

function givenId(own: Given): number | null {
  const id = ["node.id", "broker.id"].map((name) => own.get(name)?.trim() ?? "").find((text) => /^\d+$/.test(text));
  return id === undefined ? null : Number(id);
}

/** An id that Kafka generated, or that a start script set, is found only in `meta.properties`. */
function idOf(own: Given, owner: Owner | null, recorded: number | null, directories: TakeoverDirectories): NodeId {
  const id = givenId(own) ?? owner?.nodeId ?? recorded;
  if (id === null) throw nothingIn(directories);
  if (owner?.nodeId != null && owner.nodeId !== id)
    throw rejection(
      "other-node",
      `${owner.path} belongs to node ${owner.nodeId}, but these are the settings of node ${id}: use the settings of node ${owner.nodeId}`,
    );
  return nodeId(id);
}

const has = (given: Given, name: string) => (given.get(name) ?? "").trim() !== "";
const namesQuorum = (own: Given) => [VOTERS, "kontiki.quorum.size", BOOTSTRAP].some((name) => has(own, name));
const BOOTSTRAP = "controller.quorum.bootstrap.servers";

interface Node {
  readonly own: Given;
  /** The overlay from `withoutOldSettings`. */
  readonly old: Overlay;
  readonly id: NodeId;
  readonly origin: Origin;
  readonly directories: TakeoverDirectories;
}

/** Returns the quorum settings that the node's configuration lacks. */
async function quorumOf(world: SetupWorld, node: Node, options: SetupOptions): Promise<Overlay> {
  const { own, id } = node;
  if (has(own, "kontiki.quorum.size")) return {};
  const voters = has(own, VOTERS)
    ? readVoters(own.get(VOTERS) ?? "", VOTERS)
    : (options.voters ?? (await storedVoters(world, node)));
  const hasRoles = has(own, "process.roles") && node.origin !== "kontiki-zookeeper";
  if (hasRoles && has(own, "controller.listener.names"))
    return has(own, VOTERS) || voters.length === 0 ? {} : { [VOTERS]: votersText(voters) };
  const values = new Map(own);
  applyOverlay(values, node.old);
  const all = voters.length > 0 ? voters : [{ id, host: LOOPBACK, port: await freePort(world.network, own) }];
  const overlay = quorumOverlay(values, id, all, own.get("control.plane.listener.name")?.trim() ?? null);
  if (
    has(own, "process.roles") &&
    all.some((voter) => voter.id === id) &&
    !/controller/.test(own.get("process.roles") ?? "")
  )
    throw rejection(
      "broker-role",
      `node ${id} will become a voter of the quorum: remove process.roles from its settings`,
    );
  return overlay;
}

/** A dynamic quorum's voters are in the metadata log. A single voter's address may be that of a removed container. */
async function storedVoters(world: SetupWorld, { own, origin, directories }: Node): Promise<readonly Voter[]> {
  if (origin !== "kraft") return [];
  const listener = listOf(own.get("controller.listener.names") ?? "")[0] ?? null;
  const { voters } = await readKraft(world, directories.metadata.from, listener);
  const [server, ...others] = listOf(own.get(BOOTSTRAP) ?? "");
  if (voters.length > 1 || others.length > 0) return voters;
  return server === undefined ? [] : voters.map(({ id }) => ({ id, ...readAddress(server, BOOTSTRAP) }));
}

/** @throws SettingsError */
export function readVoters(text: string, where: string): readonly Voter[] {
  return listOf(text).map((item) => {
    const [, id, address] = /^(\d{1,9})@(.+)$/.exec(item) ?? [];
    if (address === undefined) throw new SettingsError(`${where}: ${item} is not id@host:port`);
    return { id: nodeId(Number(id)), ...readAddress(address, where, item) };
  });
}

async function freePort(network: Network, own: Given): Promise<number> {
  for (const port of lonePorts(own)) {
    try {
      await (await network.listen({ host: LOOPBACK, port }, (connection) => connection.destroy())).close();
      return port;
    } catch (error) {
      if (!(error instanceof NetworkFault) || error.code !== "address-in-use") throw error;
    }
  }
  throw rejection("no-port", "no port is free for the controller: specify a port with --voters");
}

function settle(source: SettingsSource, given: GivenSettings, directories: TakeoverDirectories, overlay: Overlay) {
  redirect(given.values, source.environment, allDirectories(directories));
  applyOverlay(given.values, overlay);
  try {
    const { settings, warnings, warningCodes } = source.settle(given);
    const config = nodeConfig(settings);
    consoleConfig(config);
    if (hasRegistry(config)) registryConfig(config);
    return { config, warnings, warningCodes };
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    const lines = error.message.split("\n");
    throw new TakeoverRejected(
      lines.map((line) => ({ code: "settings", message: `the node would not start: ${line}` })),
    );
  }
}

function nothingIn(directories: TakeoverDirectories): TakeoverRejected {
  const paths = [...new Set(allDirectories(directories).map(({ from }) => from))].join(", ");
  return rejection(
    "no-data",
    `found nothing to take over in ${paths}, which has no meta.properties: check that these are the broker's settings, that they include log.dirs, and, in a container, that Kafka's volume is mounted there`,
  );
}

const rejection = (code: string, message: string) => new TakeoverRejected([{ code, message }]);
