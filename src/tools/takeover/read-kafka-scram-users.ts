/** The SCRAM users in Kafka's metadata, for `copy` and `export`: no API of Kafka returns them. Kafka may be running. */
import type { World } from "../../platform/world/world.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import type { StoredUsers } from "../access/import-scram-credentials.js";
import { readKraft } from "./kraft/read-kraft.js";
import { METADATA_DIRECTORY } from "./logs/kafka-directory.js";
import { type KafkaCluster, TakeoverRejected } from "./types.js";
import { readZooKeeper } from "./zookeeper/read-zookeeper.js";

/** These problems prevent a takeover, but do not affect the users that were read. */
const HARMLESS: ReadonlySet<string> = new Set(["kafka-running", "reassignment", "unsupported-acl", "new-kraft"]);

export interface UsersSource {
  /** A KRaft metadata directory, or a `zookeeper.connect` string. */
  readonly usersFrom: string;
  /** One ZooKeeper server's data directories, to read instead of connecting to a server. */
  readonly zookeeperData?: readonly string[] | undefined;
}

/** @throws TakeoverRejected */
export async function readStoredUsers(world: World, source: UsersSource): Promise<StoredUsers> {
  const { clusterId, kept, refusals: rejections } = await readCluster(world, source);
  const serious = rejections.filter(({ code }) => !HARMLESS.has(code));
  if (serious.length > 0) throw new TakeoverRejected(serious);
  const credentials = kept.flatMap(({ type, name: user, values }) =>
    SCRAM_MECHANISMS.flatMap((mechanism) => {
      const credential = type === "user" ? values[mechanism] : undefined;
      return credential === undefined ? [] : [{ user, mechanism, credential }];
    }),
  );
  return { where: source.usersFrom, clusterId, credentials };
}

async function readCluster(world: World, { usersFrom, zookeeperData = [] }: UsersSource): Promise<KafkaCluster> {
  const hasPort = /^[^/\\]+:\d+(?:[/,]|$)/.test(usersFrom);
  if (zookeeperData.length === 0 && (!hasPort || (await world.disk.exists(usersFrom))))
    return readKraft(world, usersFrom.replace(new RegExp(`(^|[/\\\\])${METADATA_DIRECTORY}[/\\\\]?$`), "$1."));
  const settings = { "zookeeper.connect": usersFrom };
  return readZooKeeper(world, { origin: "zookeeper", settings, data: zookeeperData, waitsForSessions: false });
}
