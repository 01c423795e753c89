/** Reads the znodes specific to Kontiki's ZooKeeper mode. Its settings are already in Kontiki's format. */
import { FEATURE_LEVEL } from "../../../controller/metadata/records.js";
import * as paths from "../../../controller/zookeeper/coordination/paths.js";
import type { ConfigEntry } from "../types.js";
import { JsonNode } from "./json-node.js";
import { childrenOf, find, rejectTakeover, type Znode } from "./tree.js";

/** @param topics the migrated topics; settings of other topics are leftovers @throws TakeoverRejected */
export function readKontikiConfigs(root: Znode, topics: ReadonlySet<string>): ConfigEntry[] {
  return paths.CONFIG_TYPES.flatMap((type) =>
    childrenOf(root, paths.configParentPath(type)).flatMap(([nodeName, node]): ConfigEntry[] => {
      const name = paths.configName(nodeName);
      const config = JsonNode.of(paths.configPath(type, name), node).object("config");
      const isLeft = type === "topic" && !topics.has(name);
      return isLeft || config.keys.length === 0 ? [] : [{ type, name, values: config.texts() }];
    }),
  );
}

/** @throws TakeoverRejected */
export function readFeatureLevel(root: Znode): number {
  const node = find(root, paths.OWN);
  if (node === null)
    rejectTakeover(
      "no-cluster",
      "this cluster has never had a controller, so it has nothing to take over: start a new cluster",
    );
  const level = JsonNode.of(paths.OWN, node).int("feature_level");
  if (level > FEATURE_LEVEL)
    rejectTakeover(
      "feature-level",
      `the cluster is at feature level ${level}, but this version supports at most ${FEATURE_LEVEL}: run the takeover with the version that the cluster was running`,
    );
  return level;
}
