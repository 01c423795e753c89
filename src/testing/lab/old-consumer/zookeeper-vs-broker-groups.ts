/**
 * `kontiki lab old-consumer`: runs the same membership changes on a ZooKeeper-based consumer group and then on a
 * broker-coordinated group, using in-process servers.
 */
import { startCluster } from "../../../node/in-process-cluster.js";
import { startOwnZooKeeper } from "../../../node/embedded-zookeeper.js";
import { openLog } from "../../../platform/host/logging/logger.js";
import { makeTemporaryDirectory, removeDirectory } from "../../../platform/host/disk/temporary-directories.js";
import type { Remote } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";
import { connectZooKeeper, type ZooKeeper } from "../../../controller/zookeeper/client/client.js";
import { readConnectString } from "../../../controller/zookeeper/client/connect-string.js";
import type { ZooKeeperConfig } from "../../../controller/zookeeper/client/session.js";
import { checkSession } from "../zookeeper-connectivity-check.js";
import { CoordinatedGroup } from "./coordinated-group.js";
import { type Cost, EVENTS, type Group, measure } from "./measure-rebalance-cost.js";
import { createNodes, ZooKeeperGroup } from "./zookeeper-group.js";

export interface GroupsOptions {
  readonly members: number;
  readonly partitions: number;
  readonly sessionMs: number;
  /** A `zookeeper.connect` string, or null to start a built-in server. */
  readonly zookeeper: string | null;
}

export interface Costs {
  /** The session timeout of both groups, as negotiated with ZooKeeper. It may differ from the requested value. */
  readonly sessionMs: number;
  readonly oldConsumer: readonly Cost[];
  readonly groupCoordinator: readonly Cost[];
}

export interface Surroundings {
  readonly world: World;
  /** The `World` in which the group members run. It is halted before the servers close. */
  readonly members: World;
  readonly note: (progress: string) => void;
  /** Rejects when the user stops the command. */
  readonly stopped: Promise<never>;
}

const IN_FLIGHT_MAX = 1_000;
/** ZooKeeper grants sessions of 2 to 20 ticks. */
const TICKS_PER_SESSION = 4;
/** Matches the old consumer's defaults: a rebalance backoff of 2 s and a session timeout of 6 s. */
const BACKOFFS_PER_SESSION = 3;
/**
 * The timeout per event, in session timeouts. It exceeds the time to detect a crash and finish all rebalance attempts.
 */
const TIMEOUT_SESSIONS = 5;

type Cleanups = (() => Promise<void>)[];

/** Runs the comparison, and cleans up even if it is interrupted. Returns `wrong` if the given ZooKeeper is unusable. */
export async function compareGroups(
  options: GroupsOptions,
  around: Surroundings,
): Promise<Costs | { readonly wrong: string }> {
  const cleanups: Cleanups = [];
  try {
    return await Promise.race([run(options, around, cleanups), around.stopped]);
  } finally {
    around.members.halt("done");
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}

async function run(
  { members: count, partitions, ...options }: GroupsOptions,
  { world, members, note }: Surroundings,
  cleanups: Cleanups,
): Promise<Costs | { readonly wrong: string }> {
  const given = options.zookeeper === null ? null : readConnectString(options.zookeeper);
  if (given !== null && "wrong" in given) return given;

  note(`starting ${given === null ? "a broker and a ZooKeeper server" : "a broker"}`);
  const directory = await makeTemporaryDirectory("kontiki-lab-");
  cleanups.push(() => removeDirectory(directory));
  const settings = { "group.min.session.timeout.ms": 1, "offsets.topic.num.partitions": 1 };
  const cluster = await startCluster({ data: directory, settings });
  cleanups.push(() => cluster.close());
  const [host = "", port] = cluster.bootstrapServers.split(":");
  const target = given ?? { servers: [await startZooKeeper(directory, options.sessionMs, cleanups)], chroot: "" };
  const created = await createChroot(world, { ...target, ...options, inFlightMax: IN_FLIGHT_MAX }, cleanups);
  if ("wrong" in created) return created;

  const { config, sessionMs } = created;
  const run = (name: string, group: Group): Promise<readonly Cost[]> =>
    measure(members.clock, group, { members: count, partitions, timeoutMs: TIMEOUT_SESSIONS * sessionMs }, (event) =>
      note(`${name}, ${EVENTS.indexOf(event) + 1} of ${EVENTS.length}: ${event}`),
    );
  const session = connectZooKeeper(members, config);
  await createNodes(session, partitions);
  await session.close();
  const connect = (): ZooKeeper => connectZooKeeper(members, config);
  const oldConsumer = await run("old consumer", new ZooKeeperGroup(members, connect, sessionMs / BACKOFFS_PER_SESSION));
  const coordinated = await CoordinatedGroup.prepare(members, { host, port: Number(port) }, partitions, sessionMs);
  return { sessionMs, oldConsumer, groupCoordinator: await run("group coordinator", coordinated) };
}

async function startZooKeeper(root: string, sessionMs: number, cleanups: Cleanups): Promise<Remote> {
  const server = await startOwnZooKeeper({
    root,
    log: openLog({ level: "silent", write: () => undefined }),
    onFault: () => undefined, // a server failure surfaces as the members' connection errors
    tickMs: sessionMs / TICKS_PER_SESSION,
  });
  cleanups.push(() => server.close());
  return server;
}

/** Creates a private chroot, because the ensemble may also serve a real cluster. Cleanup removes it recursively. */
async function createChroot(
  world: World,
  config: ZooKeeperConfig,
  cleanups: Cleanups,
): Promise<{ readonly config: ZooKeeperConfig; readonly sessionMs: number } | { readonly wrong: string }> {
  const name = `/kontiki-lab-${Buffer.from(world.random.bytes(4)).toString("hex")}`;
  const session = connectZooKeeper(world, config);
  cleanups.push(() => session.close());
  const wrong = await checkSession(world.clock, session);
  if (wrong !== null) return { wrong };
  const created = await session.create(name, new Uint8Array(0));
  if (!created.ok)
    return created.error === "no-node"
      ? { wrong: `the chroot path ${config.chroot} does not exist: create it, or omit the path` }
      : { wrong: `${config.chroot}${name} cannot be created: ${created.error}` };
  cleanups.push(() => removeTree(session, name));
  return { config: { ...config, chroot: `${config.chroot}${name}` }, sessionMs: session.negotiatedMs };
}

async function removeTree(session: ZooKeeper, path: string): Promise<void> {
  const listed = await session.children(path);
  for (const name of listed.ok ? listed.value.names : []) await removeTree(session, `${path}/${name}`);
  await session.delete(path);
}
