/**
 * Records the metadata folder of a stopped Apache Kafka as test/fixtures/kraft/NAME.json.gz, with what Kafka's dump tool
 * says of its newest snapshot, and what its Java client read before the stop.
 *
 *   node test/tools/takeover/kraft/record-fixture.mjs NAME FOLDER JARS [before.tsv]
 */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";

const [name, folder, jars, before] = process.argv.slice(2);
const LOG = "__cluster_metadata-0";
const inLog = readdirSync(`${folder}/${LOG}`).filter((file) => /\.(log|checkpoint|snapshot)$/.test(file));
const paths = ["meta.properties", "bootstrap.checkpoint", ...inLog.sort().map((file) => `${LOG}/${file}`)];
const files = Object.fromEntries(
  paths
    .filter((path) => existsSync(`${folder}/${path}`))
    .map((path) => [path, readFileSync(`${folder}/${path}`, "latin1")]),
);

const newest = paths.findLast((path) => path.endsWith(".checkpoint"));
const dumpBy = (tool) =>
  execFileSync(
    "java",
    [
      "-XX:TieredStopAtLevel=1",
      "-cp",
      `${jars}/*`,
      tool,
      "--cluster-metadata-decoder",
      "--files",
      `${folder}/${newest}`,
    ],
    { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] },
  );
let text;
try {
  text = dumpBy("kafka.tools.DumpLogSegments");
} catch {
  text = dumpBy("org.apache.kafka.tools.DumpLogSegments");
}
const dump = [...text.matchAll(/ payload: (\{.*\})$/gm)].map(([, json]) => JSON.parse(json));

const rows = before === undefined ? [] : readFileSync(before, "utf8").split("\n");
const read = rows.filter((row) => /^(cluster id|topic ids|replicas|users|ACLs|quotas)\t|^settings\t.* set$/.test(row));
writeFileSync(
  new URL(`../../../fixtures/kraft/${name}.json.gz`, import.meta.url),
  gzipSync(JSON.stringify({ files, dump, read: read.map((row) => row.split("\t")) }), { level: 9 }),
);
