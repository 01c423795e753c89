/** Which files show that a node's directories were used by an existing cluster. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkBootstrap, findEarlierData, type DataDirectories } from "../../src/node/find-earlier-data.js";

type Files = Readonly<Record<string, string>>;

const NEW = "version=1\nnode.id=1\n";
const OWNED = `${NEW}cluster.id=c\n`;
const LOG = { "b/orders-0/partition.metadata": "" };

/** A controller with two log directories and a separate metadata directory. */
function node(files: Files): DataDirectories {
  const root = mkdtempSync(join(tmpdir(), "kontiki-earlier-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return { logDirectories: [join(root, "a"), join(root, "b")], quorum: join(root, "quorum") };
}

test.each<[string, Files]>([
  ["empty directories", {}],
  ["an interrupted first start", { "a/meta.properties": NEW, "quorum/meta.properties": NEW, "quorum/log/vote": "" }],
  ["a directory whose name only looks like a partition's", { "a/backup-2026/notes.log": "" }],
  ["a controller that has its metadata", { ...LOG, "quorum/meta.properties": OWNED }],
])("a single voter starts with %s", (_, files) => {
  expect(findEarlierData(node(files))).toBeNull();
  expect(() => checkBootstrap([node(files)])).not.toThrow();
});

test.each<[string, Files, RegExp]>([
  ["only a metadata log", { "quorum/log/vote": "" }, /quorum has a metadata log, but its meta.properties is missing/],
  ["only a cluster id", { "b/meta.properties": OWNED }, /b belongs to cluster c, whose metadata is not in /],
  ["only a partition", LOG, /b has the log orders-0 of an existing cluster/],
  ["only a segment", { "a/orders-0/00000000000000000000.log": "" }, /a has the log orders-0/],
  [
    "a partition, after a start that recreated both meta.properties",
    { ...LOG, "b/meta.properties": NEW, "quorum/meta.properties": NEW },
    /b has the log orders-0/,
  ],
])("voters without metadata do not start if one has %s", (_, files, error) => {
  expect(() => checkBootstrap([node({}), node(files)])).toThrow(error);
  expect(() => checkBootstrap([node({ "quorum/meta.properties": OWNED }), node(files)])).not.toThrow();
});
