import { expect, test } from "vitest";
import { productionReport } from "../../../src/tools/production/check-production.js";
import type { HostFacts, ProductionFacts } from "../../../src/tools/production/collect-checklist-inputs.js";

const IDS = [1, 2, 3];
const SETTINGS = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "kontiki.acks.durable": "true",
  "unclean.leader.election.enable": "false",
  "kontiki.retention.under.pressure": "keep",
  "auto.create.topics.enable": "false",
  listeners: "CLIENT://:9092",
  "listener.security.protocol.map": "CLIENT:SASL_SSL",
  "authorizer.class.name": "StandardAuthorizer",
  "log.dirs": "/tmp-disk/data",
  "kontiki.http.listener": ":8081",
};
const HOST = { version: "0.5.0", runtime: "v26.15.1", system: "Linux 6.1 x64", openFilesMax: 100_000, placement: null };

const settingsWith = (more: object) => new Map(Object.entries({ ...SETTINGS, ...more }));
const lastBroker = (more: object) => ({
  brokers: IDS.map((id) => ({ id, settings: settingsWith(id < 3 ? {} : more) })),
});
const lastHost = (more: Partial<HostFacts>) => ({
  hosts: IDS.map((id) => ({ id, host: id < 3 ? HOST : { ...HOST, ...more } })),
});
const topic = (replicas: number, more: object = {}, racks = 3) => ({
  topics: [{ name: "t", replicas, racks, settings: settingsWith(more) }],
});
const voters = (...hosts: string[]) => ({ voters: hosts.map((host, i) => ({ id: i + 1, host })) });
/**
 * Dedicated controllers in pods, with one rack letter per controller. "-" means no rack, and "?" a node that cannot
 * report its rack.
 */
const controllers = (racks: string, machines = "xyz") => ({
  voters: [...racks].map((_, i) => ({ id: 10 + i, host: `pod-${i}.nodes.shop.svc.cluster.local` })),
  hosts: [...racks].map((rack, i) => {
    const placement = { rack: rack === "-" ? null : rack, machine: machines[i] ?? null };
    return { id: 10 + i, host: { ...HOST, placement: rack === "?" ? null : placement } };
  }),
});
const brokersIn = (...racks: string[]) => status({ brokers: racks.map((rack, i) => ({ id: i + 1, rack })) });
const status = (more: object = {}) => {
  const brokers = IDS.map((id) => ({ id, rack: `zone-${id}` }));
  const none = {
    problems: [],
    leftoverThrottles: [],
    sharedRacks: [],
    quorumRack: null,
    certificates: [],
    overridden: [],
  };
  return { status: { brokers, ...none, ...more } as never };
};
const check = (advice: string | null, enabled: boolean, bypasses: object[] = []) => ({
  check: { brokers: [{ id: 1, advice }], authentication: { enabled, bypasses, unchecked: [] } } as never,
});
const READY: ProductionFacts = {
  ...lastBroker({}),
  ...lastHost({}),
  ...topic(3),
  ...voters("a", "b", "c"),
  ...status(),
  ...check(null, true),
  seesEverything: true,
  newTopicReplicas: 3,
};

test.each<[string, Partial<ProductionFacts>]>([
  ["", {}],
  ["health failed", status({ problems: ["broker 2 is down"] })],
  ["health warning", status({ leftoverThrottles: ["t"] })],
  ["connectivity failed", check("refused", true)],
  ["quorum failed,racks warning", voters("a", "b")],
  ["quorum failed", voters("a", "b", "b")],
  ["quorum failed", controllers("abc", "xyy")],
  ["quorum warning,racks warning", { voters: "zookeeper" }],
  ["quorum unknown,racks unknown", { voters: null }],
  ["quorum unknown,racks unknown", controllers("ab?")],
  ["", controllers("abc")],
  ["", controllers("aabbc", "vwxyz")],
  ["racks failed", controllers("aaa")],
  ["racks failed", controllers("aab")],
  ["racks warning", controllers("ab-")],
  ["racks warning", topic(3, {}, 2)],
  ["racks warning", brokersIn("a", "A", "b")],
  ["racks warning", brokersIn("no-zone-x", "no-zone-y", "no-zone-z")],
  ["", brokersIn("a", "b", "c", "a")],
  ["racks warning", brokersIn("a", "b", "c", "a", "a")],
  ["defaults failed", lastBroker({ "default.replication.factor": "2" })],
  ["defaults failed", lastBroker({ "offsets.topic.replication.factor": "1" })],
  ["defaults failed", lastBroker({ "transaction.state.log.min.isr": "1" })],
  ["defaults failed", lastBroker({ "min.insync.replicas": "1" })],
  ["defaults failed", { newTopicReplicas: 1 }],
  ["topics failed", topic(2)],
  ["topics failed", topic(3, { "min.insync.replicas": "1" })],
  ["topics warning", topic(3, { "min.insync.replicas": "3" })],
  ["durability failed", lastBroker({ "kontiki.acks.durable": "false" })],
  ["durability failed", topic(3, { "kontiki.acks.durable": "false" })],
  ["retention warning", topic(3, { "kontiki.retention.under.pressure": "delete" })],
  ["racks warning", status({ brokers: [{ id: 1, rack: null }] })],
  ["racks failed", status({ quorumRack: { rack: "a", voters: [1, 2] } })],
  ["auto-create failed", lastBroker({ "auto.create.topics.enable": "true" })],
  ["encryption failed", lastBroker({ "listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT" })],
  ["certificates failed", status({ certificates: [{ nodeId: 1, listener: "A", isProblem: true, detail: "expired" }] })],
  ["certificates unknown", lastHost({ version: "0.4.0" })],
  ["authentication failed", check(null, false)],
  ["authentication failed", check(null, true, [{ broker: 1, detail: "open" }])],
  ["authentication warning", check(null, true, [{ broker: 1, detail: "open", isDeclaredPrivate: true }])],
  ["authorization failed", lastBroker({ "authorizer.class.name": "" })],
  ["authorization failed", lastBroker({ "allow.everyone.if.no.acl.found": "true" })],
  ["hosts failed", lastHost({ openFilesMax: 99_999 })],
  ["hosts unknown", lastHost({ openFilesMax: null })],
  ["hosts failed", lastHost({ runtime: "v20.20.2" })],
  ["hosts failed", lastHost({ system: "Darwin 24 arm64" })],
  ["storage failed", lastBroker({ "log.dirs": "/data,/tmp/kafka-logs" })],
  ["metrics failed", lastBroker({ "kontiki.http.listener": "" })],
])("a single mistake changes only its own check: %s (case %#)", (expected, mistake) => {
  const report = (skip: string[]) => productionReport({ ...READY, ...mistake }, { skip, bootstrap: null });
  const { data, exitCode } = report([]);
  const changed = data.checks.filter(({ result }) => result !== "passed");
  expect(changed.map(({ name, result }) => `${name} ${result}`).join()).toBe(expected);
  expect(exitCode).toBe(/failed|unknown/.test(expected) ? 2 : 0);
  expect(report(changed.map(({ name }) => name)).exitCode).toBe(0);
});
