/**
 * Tests the chart's NetworkPolicy with real packets, because a cluster that accepts such objects does not necessarily
 * enforce them. The policy that Helm renders is translated into packet filter rules on a machine that represents one
 * node. Other machines, each with the labels of a pod, try every port that the node listens on.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../e2e/cluster.js";
import { lacksMachines, Machines } from "./machines.js";

type Labels = { readonly [name: string]: string };
interface Selector {
  readonly matchLabels?: Labels;
}
interface Peer {
  readonly podSelector?: Selector;
  readonly namespaceSelector?: Selector;
}
interface Rule {
  readonly from?: readonly Peer[];
  readonly ports?: readonly { readonly port: number }[];
}
interface Rendered {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels: Labels };
  readonly data: { readonly [file: string]: string };
  readonly spec: {
    readonly podSelector: Selector;
    readonly policyTypes: readonly string[];
    readonly ingress: readonly Rule[];
    readonly template: { readonly metadata: { readonly labels: Labels } };
  };
}
interface Pod {
  readonly labels: Labels;
  readonly space: string;
}

/** The module is written in JavaScript, because it also runs standalone. */
interface Tools {
  readonly helm: (major: string, ...words: readonly string[]) => Promise<string>;
  readonly fromCache: NodeJS.Require;
  readonly install: () => void;
}

const CHART = join(__dirname, "../../deploy/chart");
const TOOLS = pathToFileURL(join(__dirname, "chart/tools.mjs")).href;
const SPACE = "shop";
const ROLES = ["node", "other-node", "test", "client", "stranger", "prometheus"] as const;
type Role = (typeof ROLES)[number];

let machines: Machines | null = null;
let why = lacksMachines();
let tools: Tools;
beforeAll(async () => {
  tools = (await import(TOOLS)) as Tools;
  if (spawnSync("nft", ["--version"]).error !== undefined) why ??= "nft is not installed";
  if (why !== null) return console.warn(`the network policy is not tried: ${why}`);
  tools.install();
  machines = await Machines.start(ROLES);
}, 300_000);
afterAll(() => machines?.end());

const fits = ({ matchLabels = {}, ...more }: Selector, labels: Labels): boolean => {
  if (Object.keys(more).length > 0)
    throw new Error(`this test does not know selectors with ${Object.keys(more).join()}`);
  return Object.entries(matchLabels).every(([name, value]) => labels[name] === value);
};

/** A peer without a namespaceSelector matches only pods in the policy's own namespace. */
function admits({ podSelector = {}, namespaceSelector, ...more }: Peer, pod: Pod): boolean {
  if (Object.keys(more).length > 0) throw new Error(`this test does not know peers with ${Object.keys(more).join()}`);
  return (
    fits(podSelector, pod.labels) &&
    (namespaceSelector === undefined
      ? pod.space === SPACE
      : fits(namespaceSelector, { "kubernetes.io/metadata.name": pod.space }))
  );
}

/**
 * The traffic that an enforcing network allows into a selected pod: replies, and whatever one of the policy's rules
 * admits.
 */
function packetFilter(rules: readonly Rule[], pods: ReadonlyMap<Role, Pod>, on: Machines): string {
  const accepted = rules.map(({ from, ports }) => {
    const sources = ROLES.filter(
      (role) => from === undefined || from.some((peer) => admits(peer, pods.get(role) as Pod)),
    ).map((role) => on.addressOf(role));
    if (sources.length === 0) return "";
    return `ip6 saddr { ${sources.join(", ")} } ${ports === undefined ? "" : `tcp dport { ${ports.map((one) => one.port).join(", ")} }`} accept`;
  });
  return `table inet rules {
    chain in {
      type filter hook input priority 0
      ct state established accept
      ${accepted.join("\n      ")}
      tcp flags & (syn | ack) == syn drop
    }
  }`;
}

/** Exits when its standard input closes, because a signal would reach only the wrapper that entered the namespace. */
const LISTEN = `
const listen = (port) => new Promise((resolve) => require("net").createServer((socket) => socket.end()).listen(Number(port), "::", resolve));
Promise.all(process.argv.slice(1).map(listen)).then(() => console.log("listening"));
process.stdin.resume().on("end", () => process.exit());`;
const DIAL = `
const [host, ...ports] = process.argv.slice(1);
const dial = (port) => new Promise((resolve) => {
  const socket = require("net").connect({ host, port: Number(port) }, () => resolve(port)).on("error", () => resolve(null));
  setTimeout(() => resolve(null), 1500);
});
Promise.all(ports.map(dial)).then((open) => { console.log(open.filter((port) => port !== null).join(" ")); process.exit(); });`;

/** @returns the ports that each role can reach */
async function reached(values: readonly string[]): Promise<{ readonly [role: string]: string }> {
  const on = machines as Machines;
  const { parseAllDocuments } = (await import(pathToFileURL(tools.fromCache.resolve("yaml")).href)) as {
    readonly parseAllDocuments: (text: string) => readonly { toJS(): Rendered | null }[];
  };
  const objects = parseAllDocuments(
    await tools.helm("4", "template", "r", CHART, "--namespace", SPACE, ...values),
  ).flatMap((one) => one.toJS() ?? []);
  const named = (kind: string, end = "") =>
    objects.find((one) => one.kind === kind && one.metadata.name.endsWith(end)) as Rendered;
  const { labels } = named("StatefulSet", "-controller").spec.template.metadata;
  const pods = new Map<Role, Pod>([
    ["node", { labels, space: SPACE }],
    ["other-node", { labels, space: SPACE }],
    ["test", { labels: named("Pod", "-test").metadata.labels, space: SPACE }],
    ["client", { labels: { app: "orders" }, space: SPACE }],
    // The same labels, as a second release in another namespace would have.
    ["stranger", { labels, space: "elsewhere" }],
    ["prometheus", { labels: { app: "prometheus" }, space: "monitoring" }],
  ]);
  const policy = named("NetworkPolicy").spec;
  expect(policy.policyTypes).toEqual(["Ingress"]);
  expect(fits(policy.podSelector, labels)).toBe(true);
  const ports = [
    ...(/^listeners=(.*)$/m.exec(named("ConfigMap", "-controller").data["node.properties"] ?? "")?.[1] ?? "").matchAll(
      /:(\d+)/g,
    ),
  ]
    .map(([, port = ""]) => port)
    .concat("8080")
    .sort();
  const server = on.launch("node", [process.execPath, "-e", LISTEN, ...ports]);
  try {
    let listens = false;
    server.stdout?.once("data", () => (listens = true));
    await until(20_000, "the ports are open", () => listens);
    expect(await on.feed("node", ["nft", "-f", "-"], packetFilter(policy.ingress, pods, on))).toMatchObject({
      code: 0,
    });
    const found = await Promise.all(
      ROLES.slice(1).map(
        async (role) =>
          [
            role,
            (await on.run(role, process.execPath, "-e", DIAL, on.addressOf("node"), ...ports)).stdout.trim(),
          ] as const,
      ),
    );
    return Object.fromEntries(found);
  } finally {
    await on.run("node", "nft", "delete", "table", "inet", "rules");
    const gone = new Promise((resolve) => server.once("exit", resolve));
    server.stdin?.end();
    if (server.exitCode === null) await gone;
  }
}

test("only the release's pods reach quorum and replication, and by default anyone reaches other ports", async ({
  skip,
}) => {
  if (why !== null) return skip(why);
  expect(await reached([])).toEqual({
    "other-node": "8080 9091 9092 9093",
    test: "8080 9092",
    client: "8080 9092",
    stranger: "8080 9092",
    prometheus: "8080 9092",
  });
});

test("if the values name clients and scrapers, all other pods are blocked", async ({ skip }) => {
  if (why !== null) return skip(why);
  const values = {
    clientsFrom: [{ podSelector: { matchLabels: { app: "orders" } } }],
    metricsFrom: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "monitoring" } } }],
  };
  const given = Object.entries(values).flatMap(([name, value]) => [
    "--set-json",
    `networkPolicy.${name}=${JSON.stringify(value)}`,
  ]);
  const external = [
    "--set",
    "listeners.external.enabled=true",
    "--set",
    "listeners.external.hostTemplate=b{id}.example.com",
    "--set",
    "service.loadBalancerSourceRanges={203.0.113.0/24}",
  ];
  expect(await reached([...given, ...external])).toEqual({
    "other-node": "8080 9091 9092 9093 9094",
    test: "8080 9092",
    client: "9092 9094",
    stranger: "",
    prometheus: "8080",
  });
});
