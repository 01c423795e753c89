/** The items of the production checklist that a program can verify. Each is a pure function of the facts. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { rackCount, type RackedBroker } from "../../platform/base/rack-spread.js";
import { commaList, named, someNames } from "../../platform/format/lists.js";
import { releaseToUse } from "../../platform/host/process/vulnerable-nodejs-versions.js";
import { unencryptedListeners } from "../../protocol/security/unauthenticated-listeners.js";
import { sharedLines } from "../cluster/broker-reported-problems.js";
import { certificateLines } from "../cluster/certificate-status.js";
import { leftoverThrottleNotes } from "../cluster/leftover-throttles.js";
import { MIN_ISR, overriddenNotes } from "../cluster/overridden-settings.js";
import {
  missingZoneNotes,
  quorumRack,
  quorumRackNote,
  rackNameNotes,
  sharedRacksNote,
} from "../cluster/rack-spread.js";
import { INTERNAL } from "../cluster/broker-setting-warnings.js";
import { UNDER_PRESSURE } from "../cluster/fetch-broker-configs.js";
import { type Adviser, commandOn } from "../common/suggested-commands.js";
import { DURABLE, type HostFacts, type ProductionFacts, type TopicFacts, UNCLEAN } from "./collect-checklist-inputs.js";

/** "warning": the finding may be a deliberate choice. "unknown": the required data could not be read. */
export type Level = "failed" | "unknown" | "warning";

export interface Finding {
  readonly level: Level;
  /** What is wrong, and the remedy. */
  readonly text: string;
}

interface Item {
  readonly name: string;
  readonly requires: string;
  readonly verify: (facts: ProductionFacts, adviser: Adviser) => readonly Finding[];
}

const REPLICAS_MIN = 3;
const IN_SYNC_MIN = 2;
const OPEN_FILES_MIN = 100_000;
const RESTART = "in every node's configuration file, and restart the nodes one by one";
const SECURITY = "see docs/operate/security.md";
const UNREADABLE = "could not be read: this requires a running node and the DescribeConfigs permission on the cluster";
const NO_QUORUM = "the quorum could not be read: this requires a leader and the Describe permission";
const NO_PLACEMENT =
  "could not be read: this requires a running node of version 0.6.0 or later, and the DescribeConfigs permission";

export const CHECKLIST: readonly Item[] = [
  { name: "health", requires: "All nodes and partitions are healthy", verify: health },
  { name: "connectivity", requires: "Every broker is reachable from this machine", verify: connectivity },
  { name: "quorum", requires: "At least three voters, on different hosts", verify: quorum },
  { name: "defaults", requires: "New topics get three replicas, two of them in sync", verify: defaults },
  { name: "topics", requires: "Every topic has three replicas, two of them in sync", verify: topics },
  { name: "durability", requires: "Writes are fsynced, and unclean elections are off", verify: durability },
  { name: "retention", requires: "A full disk deletes no records early", verify: retention },
  { name: "racks", requires: "Replicas and voters are spread over racks", verify: racks },
  { name: "auto-create", requires: "A misspelled name creates no topic", verify: autoCreate },
  { name: "encryption", requires: "Every broker listener uses TLS", verify: encryption },
  { name: "certificates", requires: "Certificates are valid, and no renewal was rejected", verify: certificates },
  { name: "authentication", requires: "Every listener authenticates its peers", verify: authentication },
  { name: "authorization", requires: "ACLs are enforced", verify: authorization },
  { name: "overrides", requires: "No stored value overrides a configuration file", verify: overrides },
  { name: "hosts", requires: "Linux, a maintained Node.js, and enough open files", verify: hosts },
  { name: "storage", requires: "No broker keeps logs in a temporary directory", verify: storage },
  { name: "metrics", requires: "Every broker serves metrics", verify: metrics },
];

function health(facts: ProductionFacts, adviser: Adviser) {
  const problems = facts.status.problems.map(
    (problem) => `${problem}. Repair this before you restart any node: see ${adviser.offer("kontiki status")}`,
  );
  const throttles = leftoverThrottleNotes(facts.status.leftoverThrottles, adviser);
  return [...found("failed", problems), ...found("warning", throttles), ...hiddenState(facts)];
}

function connectivity({ check }: ProductionFacts) {
  return found("failed", sharedLines(check.brokers.flatMap(({ id, advice: text }) => (text ? { id, text } : []))));
}

function quorum({ voters, hosts }: ProductionFacts) {
  if (voters === "zookeeper")
    return found("warning", ["ZooKeeper is not checked: run at least three servers, on different hosts"]);
  if (voters === null) return found("unknown", [NO_QUORUM]);
  const procedure = "see docs/operate/lifecycle.md";
  // Pods on one machine have different DNS names.
  const hostOf = ({ id, host }: (typeof voters)[number]) =>
    hosts.find((one) => one.id === id)?.host?.placement?.machine ?? (/\.svc(\.|$)/.test(host ?? "") ? null : host);
  const groups = [...groupBy(voters, hostOf)].map(([host, some]) => ({ host, ids: some.map(({ id }) => id) }));
  return [
    ...found("failed", [
      voters.length < 3 &&
        `a quorum of ${counted(voters.length, "voter")} tolerates no failure. Add voters: ${procedure}`,
      ...groups.map(
        ({ host, ids }) =>
          host !== null &&
          ids.length > 1 &&
          `${named("voter", ids)} share the host ${host}. Move them to different machines: ${procedure}`,
      ),
    ]),
    ...found(
      "unknown",
      groups.map(({ host, ids }) => host === null && `the machine of ${named("voter", ids)} ${NO_PLACEMENT}`),
    ),
  ];
}

function defaults(facts: ProductionFacts, { offer }: Adviser) {
  const { newTopicReplicas: replicas, brokers, hosts } = facts;
  const pending = INTERNAL.filter(({ topic }) => !facts.topics.some(({ name }) => name === topic));
  const minimums = [
    ["default.replication.factor", REPLICAS_MIN] as const,
    ...pending.map(({ setting }) => [setting, REPLICAS_MIN] as const),
    ...pending.flatMap(({ minIsr }) => (minIsr === null ? [] : [[minIsr, IN_SYNC_MIN] as const])),
  ];
  const ofBrokers = onBrokers(facts, "failed", (setting) => [
    // With fewer brokers, these default to less, and rise when brokers are added.
    ...(brokers.length < REPLICAS_MIN ? [] : minimums).map(
      ([name, min]) => Number(setting(name) ?? min) < min && `${name} is ${setting(name)}. Set it to ${min} ${RESTART}`,
    ),
    Number(setting(MIN_ISR)) < IN_SYNC_MIN &&
      `${MIN_ISR} is ${setting(MIN_ISR)}. Run ${offer(`kontiki brokers alter --config ${MIN_ISR}=${IN_SYNC_MIN}`)}`,
  ]);
  if (brokers.length < REPLICAS_MIN)
    return [
      ...found("failed", [`the cluster has ${counted(brokers.length, "broker")}. Run at least three`]),
      ...ofBrokers,
    ];
  if (ofBrokers.length > 0) return ofBrokers;
  if (replicas === null)
    return found("unknown", [
      hosts.length > brokers.length &&
        "the controllers' default.replication.factor could not be tested: this requires the Create permission",
    ]);
  return found("failed", [
    replicas < REPLICAS_MIN &&
      `the controller gives a new topic ${counted(replicas, "replica")}. Set default.replication.factor=${REPLICAS_MIN} ${RESTART}`,
  ]);
}

function topics(facts: ProductionFacts, adviser: Adviser) {
  const ids = facts.brokers.map(({ id }) => id);
  const move = ({ name }: TopicFacts) =>
    ids.length < REPLICAS_MIN
      ? "Add brokers first"
      : `Run ${adviser.offer(commandOn("topics move", name, `--to ${ids.join()} --replicas ${REPLICAS_MIN}`))}`;
  const minIsr = ({ settings }: TopicFacts) => Number(settings?.get(MIN_ISR));
  const setMinIsr = topicRemedy(`${MIN_ISR}=${IN_SYNC_MIN}`, adviser);
  return [
    ...onTopics(facts, "failed", ({ replicas }) => replicas < REPLICAS_MIN, "fewer than three replicas", move),
    ...onTopics(
      facts,
      "failed",
      (topic) => topic.replicas >= REPLICAS_MIN && minIsr(topic) < IN_SYNC_MIN,
      `${MIN_ISR} is 1`,
      setMinIsr,
    ),
    ...onTopics(
      facts,
      "warning",
      (topic) => topic.replicas >= REPLICAS_MIN && minIsr(topic) >= topic.replicas,
      `${MIN_ISR} requires all replicas, so every restart blocks writes`,
      setMinIsr,
    ),
    ...unreadableTopics(facts),
  ];
}

function durability(facts: ProductionFacts, adviser: Adviser) {
  return [
    ...requireValue(facts, adviser, "failed", DURABLE, "true"),
    ...requireValue(facts, adviser, "failed", UNCLEAN, "false"),
  ];
}

function retention(facts: ProductionFacts, adviser: Adviser) {
  return requireValue(facts, adviser, "warning", UNDER_PRESSURE, "keep");
}

function racks(facts: ProductionFacts, adviser: Adviser) {
  const { brokers, sharedRacks, quorumRack: critical } = facts.status;
  const failures = found("failed", [
    sharedRacks.length > 0 && sharedRacksNote(sharedRacks, adviser),
    critical !== null && quorumRackNote(critical, adviser),
  ]);
  const tooFew = tooFewRacks("broker", brokers);
  if (tooFew !== false) return [...failures, ...found("warning", [tooFew]), ...hiddenState(facts)];
  const sizes = [...groupBy(brokers, ({ rack }) => rack).values()].map(({ length }) => length);
  // `sharedRacks` omits partitions that are moving, or that only a broker that is down could spread.
  const isNarrow = ({ racks }: TopicFacts) => sharedRacks.length === 0 && racks < REPLICAS_MIN;
  const spread = () => `Give it three replicas, start all brokers, and run ${adviser.offer("kontiki brokers balance")}`;
  return [
    ...failures,
    ...found("warning", [
      ...rackNameNotes(brokers),
      ...missingZoneNotes(brokers, []),
      Math.max(...sizes) - Math.min(...sizes) > 1 &&
        `the racks have ${sizes.join(", ")} brokers, so the smallest carries the most load. Even them out`,
    ]),
    ...onTopics(facts, "warning", isNarrow, "a partition is in fewer than three racks", spread),
    ...(critical === null ? voterRacks(facts, adviser) : []),
    ...hiddenState(facts),
  ];
}

function voterRacks({ voters, status: { brokers }, hosts }: ProductionFacts, adviser: Adviser) {
  if (voters === "zookeeper")
    return found("warning", ["the racks of the ZooKeeper servers are not checked: run them in three racks"]);
  if (voters === null) return found("unknown", [NO_QUORUM]);
  const nodes = voters.flatMap(({ id }) => {
    const source = brokers.find((one) => one.id === id) ?? hosts.find((one) => one.id === id)?.host?.placement;
    return source ? { id, rack: source.rack, role: "voter" as const } : [];
  });
  const unread = voters.map(({ id }) => id).filter((id) => !nodes.some((node) => node.id === id));
  if (unread.length > 0) return found("unknown", [`the rack of ${named("voter", unread)} ${NO_PLACEMENT}`]);
  const critical = quorumRack(nodes, [...brokers, ...nodes]);
  if (critical !== null) return found("failed", [quorumRackNote(critical, adviser)]);
  return found("warning", [tooFewRacks("voter", nodes), ...missingZoneNotes(nodes, [])]);
}

function tooFewRacks(role: "broker" | "voter", nodes: readonly RackedBroker[]) {
  const without = nodes.filter(({ rack }) => rack === null).map(({ id }) => id);
  const count = rackCount(nodes);
  return without.length > 0
    ? `no rack is set on ${named(role, without)}. Set broker.rack to each ${role}'s zone: see docs/operate/zones.md`
    : count < REPLICAS_MIN && `the ${role}s are in ${counted(count, "rack")}. Use three to survive the loss of any one`;
}

function autoCreate(facts: ProductionFacts) {
  const name = "auto.create.topics.enable";
  return onBrokers(facts, "failed", (setting) => [
    setting(name) !== "false" && `topics are created automatically. Set ${name}=false ${RESTART}`,
  ]);
}

function encryption(facts: ProductionFacts) {
  return onBrokers(facts, "failed", (setting) =>
    unencryptedListeners(setting).map((name) => `listener ${name} is not encrypted. Use SASL_SSL or SSL: ${SECURITY}`),
  );
}

function certificates(facts: ProductionFacts) {
  const lines = (isProblem: boolean) =>
    certificateLines(facts.status.certificates.filter((one) => one.isProblem === isProblem));
  return [
    ...found("failed", lines(true)),
    ...found("warning", lines(false)),
    ...hiddenState(facts),
    ...onHosts(facts, "unknown", ({ version }) => [
      /^0\.[0-4]\./.test(version) && `Kontiki ${version} does not test its certificates. Upgrade it`,
    ]),
  ];
}

function authentication(facts: ProductionFacts) {
  const { enabled, bypasses, unchecked } = facts.check.authentication;
  const lines = (isPrivate: boolean) =>
    sharedLines(
      bypasses
        .filter((one) => !!one.isDeclaredPrivate === isPrivate)
        .map((one) => ({ id: one.broker, text: one.detail })),
    );
  const unread = facts.brokers.filter(({ id, settings }) => settings === null || unchecked.includes(id));
  return [
    ...found("failed", [enabled === false && `no listener authenticates its clients: ${SECURITY}`, ...lines(false)]),
    ...found("warning", lines(true)),
    ...found("unknown", sharedLines(unread.map(({ id }) => ({ id, text: `the settings ${UNREADABLE}` })))),
  ];
}

function authorization(facts: ProductionFacts) {
  const everyone = "allow.everyone.if.no.acl.found";
  return onBrokers(facts, "failed", (setting) => [
    setting("authorizer.class.name")
      ? setting(everyone) === "true" && `resources without ACLs are open. Add ACLs, then remove ${everyone} ${RESTART}`
      : `there is no authorizer, so every client has full permissions: ${SECURITY}`,
  ]);
}

function overrides(facts: ProductionFacts, adviser: Adviser) {
  return [
    ...found("warning", overriddenNotes(facts.status.overridden, adviser)),
    ...onBrokers(facts, "warning", () => []),
  ];
}

function hosts(facts: ProductionFacts) {
  const failures = onHosts(facts, "failed", ({ system, runtime, openFilesMax }) => {
    const release = releaseToUse(runtime, {});
    return [
      !system.startsWith("Linux") && `${system} is supported only for development. Use Linux`,
      release !== null && `Node.js ${runtime} is unsupported or has security bugs. Upgrade to ${release} or later`,
      (openFilesMax ?? Infinity) < OPEN_FILES_MIN &&
        `the open file limit is ${openFilesMax}. Raise it, for example with LimitNOFILE=${OPEN_FILES_MIN} in the systemd unit`,
    ];
  });
  const unread = onHosts(facts, "unknown", ({ system, openFilesMax }) => [
    system.startsWith("Linux") && openFilesMax === null && "the node did not report its open file limit",
  ]);
  return [...failures, ...unread];
}

function storage(facts: ProductionFacts) {
  return onBrokers(facts, "failed", (setting) =>
    commaList(`${setting("log.dirs") ?? setting("log.dir") ?? ""},${setting("metadata.log.dir") ?? ""}`)
      .filter((path) => /^\/(tmp|var\/tmp|dev\/shm)(\/|$)/.test(path))
      .map((path) => `the system may delete ${path}. Stop the node, move it to a persistent disk, and update the path`),
  );
}

function metrics(facts: ProductionFacts) {
  return onBrokers(facts, "failed", (setting) => [
    !setting("kontiki.http.listener") && "metrics are off. Set kontiki.http.listener: see docs/operate/monitoring.md",
  ]);
}

/** `false` stands for a condition that passed. */
type Texts = readonly (string | false)[];

const found = (level: Level, texts: Texts): Finding[] => texts.flatMap((text) => (text ? { level, text } : []));
const byNode = (id: number, texts: Texts) => texts.flatMap((text) => (text ? { id, text } : []));

function onBrokers(
  { brokers }: ProductionFacts,
  level: Level,
  verify: (setting: (name: string) => string | null) => Texts,
) {
  const texts = brokers.flatMap(({ id, settings }) =>
    byNode(id, settings ? verify((name) => settings.get(name) ?? null) : []),
  );
  const unread = brokers.flatMap(({ id, settings }) => byNode(id, [!settings && `the settings ${UNREADABLE}`]));
  return [...found(level, sharedLines(texts)), ...found("unknown", sharedLines(unread))];
}

function onHosts({ hosts }: ProductionFacts, level: Level, verify: (host: HostFacts) => Texts) {
  const texts = hosts.flatMap(({ id, host }) => byNode(id, host ? verify(host) : []));
  const unread = hosts.flatMap(({ id, host }) => byNode(id, [!host && `the node's report ${UNREADABLE}`]));
  return [...found(level, sharedLines(texts, "node")), ...found("unknown", sharedLines(unread, "node"))];
}

function onTopics(
  facts: ProductionFacts,
  level: Level,
  isAffected: (topic: TopicFacts) => boolean,
  problem: string,
  remedy: (topic: TopicFacts) => string,
): readonly (Finding & { readonly topics: readonly string[] })[] {
  const affected = facts.topics.filter(isAffected);
  const [first] = affected;
  if (first === undefined) return [];
  const names = affected.map(({ name }) => name);
  const others = names.length > 1 ? ". The same applies to each of these topics; --json lists all of them" : "";
  const which = `${names.length === 1 ? "topic" : "topics"} ${someNames(names)}`;
  return [{ level, text: `${which}: ${problem}. ${remedy(first)}${others}`, topics: names }];
}

/**
 * Reports missing permissions. Without them, brokers silently omit their own problems and the topics that the user may
 * not describe.
 */
function hiddenState({ seesEverything }: ProductionFacts) {
  return found("unknown", [
    !seesEverything && "this requires the Describe permission on the cluster and on all topics",
  ]);
}

function unreadableTopics(facts: ProductionFacts) {
  const remedy = () => "This requires the DescribeConfigs permission on all topics";
  return [
    ...onTopics(facts, "unknown", ({ settings }) => settings === null, "the settings could not be read", remedy),
    ...hiddenState(facts),
  ];
}

function topicRemedy(change: string, { offer }: Adviser) {
  return ({ name }: TopicFacts) => `Run ${offer(commandOn("topics alter", name, "--config", change))}`;
}

/** Checks a broker setting that topics can override. Topics that inherit a wrong value need no remedy of their own. */
function requireValue(facts: ProductionFacts, adviser: Adviser, level: Level, name: string, value: string) {
  const command = adviser.offer(`kontiki brokers alter --config ${name}=${value}`);
  const ofBrokers = onBrokers(facts, level, (setting) => [
    setting(name) !== value &&
      `${name} is ${setting(name) ?? "not supported"}. Run ${command}, and remove any value that is stored for a single broker`,
  ]);
  if (ofBrokers.some((finding) => finding.level === level)) return ofBrokers;
  const differs = ({ settings }: TopicFacts) => settings !== null && settings.get(name) !== value;
  const ofTopics = onTopics(facts, level, differs, `${name} is not ${value}`, topicRemedy(`${name}=${value}`, adviser));
  return [...ofBrokers, ...ofTopics, ...unreadableTopics(facts)];
}
