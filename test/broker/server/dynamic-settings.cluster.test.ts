/**
 * Which settings are dynamic. DescribeConfigs, docs/reference/configuration.md and the responses to alter requests must
 * agree, and differ from Kafka only as listed here.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { brokerSetting } from "../../../src/controller/metadata/broker-settings.js";
import type { BrokerSetting } from "../../../src/controller/metadata/setting-layers.js";
import { readValue } from "../../../src/controller/metadata/parse-setting-value.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../src/protocol/wire/messages/44-incremental-alter-configs.js";
import { portOf, withClient } from "./client.js";

const [BROKER, SET, DELETE] = [4, 0, 1];
/** The settings that Apache Kafka 4.4.0 can change dynamically (DynamicBrokerConfig). */
const KAFKAS = JSON.parse(readFileSync(join(__dirname, "../../fixtures/dynamic-settings.json"), "utf8")) as string[];
/** Settings that are dynamic in Kafka, but that Kontiki reads only at startup. */
const AT_THE_START = [
  /^ssl\.(?!keymanager|secure|trustmanager)/,
  /^sasl\.(enabled\.mechanisms|jaas\.config|mechanism\.inter\.broker\.protocol)$/,
  /^(config\.providers|listeners|listener\.security\.protocol\.map|principal\.builder\.class)$/,
];

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
});
afterAll(() => cluster.close());

const port = () => portOf(cluster);

async function describe() {
  const { results } = await withClient(port(), (client) =>
    client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: [{ resourceType: BROKER, resourceName: "1", configurationKeys: null }],
    }),
  );
  return new Map(results[0]?.configs.map((one) => [one.name, one]));
}

/** Sends one request per setting. @returns the error of each request */
async function alter(changes: readonly (readonly [name: string, value: string | null])[]) {
  const errors = new Map<string, string>();
  await withClient(port(), async (client) => {
    for (const [name, value] of changes) {
      const resourceName = name === "min.insync.replicas" ? "" : "1"; // can only be set cluster-wide
      const configs = [{ name, value, configOperation: value === null ? DELETE : SET }];
      const { responses } = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
        resources: [{ resourceType: BROKER, resourceName, configs }],
        validateOnly: false,
      });
      errors.set(name, errorName(responses[0]?.errorCode ?? -1));
    }
  });
  return errors;
}

/** A valid value for the setting, other than its default. */
function another(setting: BrokerSetting): string {
  const near = Number(setting.default ?? "10");
  const candidates = [
    ...(setting.oneOf ?? []),
    "false",
    "true",
    near - 1,
    near + 1,
    near / 2,
    setting.min ?? 0,
    (setting.min ?? 0) + 1,
    "127.0.0.1:5",
    "com.example.Other",
  ];
  const found = candidates.map(String).find((one) => {
    const reading = readValue(setting, one);
    return reading.ok && reading.text !== setting.default;
  });
  return found ?? expect.fail(`no other value for ${setting.name}`);
}

test("a setting can be altered, stored and described if and only if it is not read-only", async () => {
  const before = await describe();
  const settings = [...before.keys()].flatMap((name) => brokerSetting(name) ?? []);
  const values = new Map(settings.map((one) => [one.name, another(one)]));
  const errors = await alter([...values]);
  const after = await describe();
  expect(settings.length).toBeGreaterThan(250);
  const shown = (name: string) => [after.get(name)?.value, errors.get(name) === "NONE"];
  for (const { name, type } of settings) {
    const [told, kept] = [before.get(name), type === "password" ? null : (values.get(name) ?? null)];
    if (told?.readOnly === true) expect([name, ...shown(name)]).toEqual([name, told.value, false]);
    else expect([name, ...shown(name)]).toEqual([name, kept, true]);
  }
  expect(new Set((await alter([...values.keys()].map((name) => [name, null]))).values())).toEqual(new Set(["NONE"]));
});

test("the dynamic settings are Kafka's, except for settings that are read at startup", async () => {
  const dynamic = [...(await describe()).values()].filter((one) => !one.readOnly).map((one) => one.name);
  const kafkas = KAFKAS.filter((name) => !AT_THE_START.some((rule) => rule.test(name)));
  // Kafka has these settings, but describes them only once they are set
  const rates = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
  const others = dynamic.filter((name) => !name.startsWith("kontiki.") && !rates.includes(name));
  expect(others.filter((name) => name !== "replica.alter.log.dirs.io.max.bytes.per.second")).toEqual(kafkas);
});

test("docs/reference/configuration.md says of each setting whether it can be changed", async () => {
  const page = readFileSync(join(__dirname, "../../../docs/reference/configuration.md"), "utf8");
  const told = await describe();
  const rows = [...page.matchAll(/^\| `([^`]+)` +\| [^|]+ \| (read-only|per-broker|cluster-wide) +\|$/gm)];
  expect(rows.length).toBeGreaterThan(100);
  for (const [, name = "", changes] of rows)
    expect([name, told.get(name)?.readOnly]).toEqual([name, changes === "read-only"]);
});
