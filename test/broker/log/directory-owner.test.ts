/** Ownership checks of a node's directories, based on their names and meta.properties. */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import {
  CLEANED,
  HIGH_WATERMARKS,
  LOG_STARTS,
  RECOVERY_POINTS,
} from "../../../src/broker/log/directory/checkpoint-file.js";
import {
  ownershipProblem,
  type DirectoryView,
  type NodeDirectories,
} from "../../../src/broker/log/directory/directory-owner.js";
import { goldenFile } from "../../golden.js";

const ours = (cluster: string | null, node = 1) =>
  `version=1\n${cluster === null ? "" : `cluster.id=${cluster}\n`}node.id=${node}\ndirectory.id=jGi-wmXSRt6fO2UxX6R8lw\n`;
const folder = (path: string, names: readonly string[] = [], meta: string | null = null): DirectoryView => ({
  path,
  names: meta === null ? names : [...names, "meta.properties"],
  meta,
});
const EMPTY = folder("/data");

function folders(more: Partial<NodeDirectories>): NodeDirectories {
  const data = more.data ?? EMPTY;
  return { node: nodeId(1), data, metadata: data, above: [], quorum: folder("/data/quorum"), ...more };
}

describe("a node starts", () => {
  test.each<[string, Partial<NodeDirectories>]>([
    ["in an empty directory", {}],
    ["on a new disk", { data: folder("/data", ["lost+found"]) }],
    [
      "in its own directory",
      {
        data: folder(
          "/data",
          ["quorum", "boot-id", "orders-0", RECOVERY_POINTS, HIGH_WATERMARKS, CLEANED, LOG_STARTS],
          ours("a"),
        ),
        quorum: folder("/data/quorum", ["log"], ours("a")),
      },
    ],
    [
      "in its own directory, before it has a cluster id",
      { data: folder("/data", ["quorum"], ours(null)), quorum: folder("/data/quorum", [], ours(null)) },
    ],
    ["without its quorum directory, which other nodes replicate", { data: folder("/data", ["orders-0"], ours("a")) }],
    ["with only the broker role", { data: folder("/data", ["orders-0"], ours("a")), quorum: null }],
  ])("%s", (_, given) => expect(ownershipProblem(folders(given))).toBeNull());
});

describe("a node fails to start, with both ids and advice,", () => {
  const kafkas = goldenFile("disk/broker/meta.properties").toString("utf8");
  const [, cluster] = /^cluster\.id=(.+)$/m.exec(kafkas) ?? [];

  test.each<[string, Partial<NodeDirectories>, RegExp]>([
    [
      "in the directory of a Kafka broker",
      { data: folder("/data", ["orders-0"], kafkas) },
      new RegExp(
        `^/data belongs to Apache Kafka \\(node 1 of cluster ${cluster}\\), but this is Kontiki node 1: .*log\\.dirs`,
      ),
    ],
    [
      "in the directory of an old Kafka broker",
      { data: folder("/data", ["orders-0"], "version=0\nbroker.id=4\ncluster.id=x\n") },
      /Apache Kafka \(node 4 of cluster x\)/,
    ],
    [
      "in a Kafka directory without meta.properties",
      { data: folder("/data", ["__cluster_metadata-0", "orders-0"]) },
      /Apache Kafka \(node unknown/,
    ],
    [
      "inside a Kafka log directory, where Kafka would mistake it for a partition",
      { data: folder("/kafka/node-1"), above: [folder("/kafka", ["__cluster_metadata-0"], kafkas)] },
      /^\/kafka belongs to Apache Kafka .* log\.dirs to a separate, empty directory/,
    ],
    [
      "with its metadata in Kafka's directory",
      { metadata: folder("/meta", ["bootstrap.checkpoint"], kafkas) },
      /^\/meta belongs to Apache Kafka/,
    ],
    [
      "in another node's directory",
      { data: folder("/data", [], ours("a", 7)), quorum: null },
      /^\/data belongs to node 7, but this is node 1: .*log\.dirs/,
    ],
    [
      "with another node's quorum",
      { quorum: folder("/data/quorum", [], ours("a", 7)) },
      /^\/data\/quorum belongs to node 7, but this is node 1/,
    ],
    [
      "with directories of two clusters",
      { data: folder("/data", [], ours("a")), quorum: folder("/meta/quorum", [], ours("b")) },
      /^\/data belongs to cluster a, but \/meta\/quorum belongs to cluster b: /,
    ],
  ])("%s", (_, given, said) => expect(ownershipProblem(folders(given))).toMatch(said));
});
