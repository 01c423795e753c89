/**
 * Checks that the settings match the coordination mode, Raft or ZooKeeper. Settings of the other mode indicate a
 * mistake, or a file that was written for that mode.
 */
import type { Coordinator } from "../controller/metadata/setting-layers.js";
import { listOf } from "../controller/metadata/parse-setting-value.js";

export type { Coordinator };
export const COORDINATION = "kontiki.coordination";
const ZOOKEEPER = "zookeeper.connect";
const ROLES = "process.roles";

/** The error message, and the setting that it is about. */
export interface Misplaced {
  readonly name: string;
  readonly wrong: string;
}

type Given = ReadonlyMap<string, string>;

/** Case-insensitive. Invalid values are rejected separately, by settings validation. */
export function coordinatorIn(text: string | null | undefined): Coordinator {
  return text?.trim().toLowerCase() === "zookeeper" ? "zookeeper" : "raft";
}

/** In Raft mode, rejects a file written for Kafka with ZooKeeper. A KRaft file may still contain zookeeper.connect. */
export function withoutZooKeeper(given: Given): Misplaced | null {
  if (!given.has(ZOOKEEPER) || given.has(ROLES) || given.has(COORDINATION)) return null;
  return { name: ZOOKEEPER, wrong: `${ZOOKEEPER}=${given.get(ZOOKEEPER)?.trim()}: ${IN_PLACE_MIGRATION}` };
}

const IN_PLACE_MIGRATION =
  `nodes store the metadata themselves, without ZooKeeper. To use the data of a Kafka broker that ran with these settings, or to join a cluster that was taken over from Kafka, run "kontiki takeover" with the settings unchanged. ` +
  "For a new cluster, replace this setting with process.roles=broker,controller and node.id=1, controller.listener.names=CONTROLLER, " +
  `add CONTROLLER://:9093 to listeners, and list all controllers: controller.quorum.voters=1@host1:9093,2@host2:9093,3@host3:9093; or keep ZooKeeper with ${COORDINATION}=zookeeper`;

/** Rejects Raft quorum settings in ZooKeeper mode. */
export function quorumBesideZooKeeper(given: Given): Misplaced | null {
  const names = [...given]
    .filter(([name, value]) =>
      name === ROLES ? listOf(value).includes("controller") : /^(controller|kontiki)\.quorum\./.test(name),
    )
    .filter(([, value]) => value.trim() !== "")
    .map(([name]) => name);
  const [name] = names;
  if (name === undefined) return null;
  return {
    name,
    wrong: `${names.join(", ")}: remove ${names.length === 1 ? "it" : "them"}, because ${COORDINATION}=zookeeper does not use a controller quorum`,
  };
}
