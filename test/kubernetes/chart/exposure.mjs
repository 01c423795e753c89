/** Who can reach a release: load balancers, node ports, probes and Prometheus. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { blocksOf } from "../terminal.mjs";
import { renderOver, ROOT_CA, warningsOf } from "./render-over.mjs";
import { helm, MAJORS } from "./tools.mjs";

const EXTERNAL = "controller.replicas=1,listeners.external.enabled=true,listeners.external.hostTemplate=b{id}.example";
const SECURE = "tls.existingSecret=any,tls.nodes=only,auth.adminSecret=any,listeners.internal.protocol=SASL_SSL";
const SASL = `${SECURE},listeners.external.protocol=SASL_SSL`;
const MTLS = `${SECURE},listeners.external.protocol=SSL,tls.clientAuth`;
const NAMED = "service.loadBalancerSourceRanges={203.0.113.0/24}";
const ANNOTATION = "service\\.beta\\.kubernetes\\.io/load-balancer-source-ranges";
const RANGE = "203.0.113.0/24";
const REJECTED = /does not require authentication\. List your clients' networks in service\.loadBalancerSourceRanges/;
const NONE = /^$/;

/** The values, and either the error or the sources of each load balancer and the warning. */
const INSTALLS = [
  [[], REJECTED],
  [[`${MTLS}=requested`], REJECTED],
  [["listeners.external.type=NodePort", "service.type=LoadBalancer"], REJECTED],
  [[`listeners.external.annotationsTemplate.${ANNOTATION}=${RANGE}`, "service.type=LoadBalancer"], REJECTED],
  [[NAMED, "service.ipFamilyPolicy=PreferDualStack"], /would accept every IPv6 address/],
  [["service.loadBalancerSourceRanges={fc00::/7}", "service.ipFamilies={IPv6}"], ["fc00::/7"], NONE],
  [[`${MTLS}=required`], ["all"], NONE],
  [[SASL, "service.type=LoadBalancer"], ["all", "all"], NONE],
  [[NAMED, "service.type=LoadBalancer"], [RANGE, RANGE], NONE],
  [[`listeners.external.annotationsTemplate.${ANNOTATION}=${RANGE}`], ["all"], NONE], // the field would override it
  [["service.loadBalancerSourceRanges={0.0.0.0/0}"], ["0.0.0.0/0"], /^WARNING: .* from any address/],
  [["listeners.external.type=NodePort"], [], /^WARNING: .* on a port of every machine/],
  [["listeners.external.type=NodePort", SASL], [], NONE],
];

const balancersOf = (objects) => objects.filter(({ spec }) => spec?.type === "LoadBalancer");
const sourcesOf = (objects) =>
  balancersOf(objects).map(({ spec }) => spec.loadBalancerSourceRanges?.join(" ") ?? "all");

function expectSources(objects, sources, warning) {
  assert.deepEqual(sourcesOf(objects), sources);
  assert.match(warningsOf(objects), warning);
}

export async function checkExposure({ check, chart, objectsOf }) {
  const template = async (...options) => objectsOf(await helm(4, "template", "r", chart, "-n", "shop", ...options));
  const over = async (live, ...pairs) => objectsOf(await renderOver(4, chart, live, [EXTERNAL, ...pairs]));

  await check("exposure: a load balancer needs authentication or source ranges, with or without lookups", async () => {
    for (const [i, [pairs, expected, warning]] of INSTALLS.entries())
      for (const render of [
        async () => objectsOf(await renderOver(MAJORS[i % 2], chart, [], [EXTERNAL, ...pairs])),
        () => template("--set", [EXTERNAL, ...pairs].join()),
      ])
        if (expected instanceof RegExp) await assert.rejects(render, expected);
        else expectSources(await render(), expected, warning);
  });

  await check("exposure: a load balancer that an earlier chart restricted is not opened silently", async () => {
    const live = await over([], SASL);
    balancersOf(live)[0].metadata.annotations = { "kontiki/private-by-default": "true" };
    await assert.rejects(over(live, SASL), /this upgrade would open it to all/);
    expectSources(await over(await over(live, SASL, NAMED), SASL), ["all"], NONE);
  });

  await check("exposure: source ranges are required until the running brokers authenticate", async () => {
    const upgrade = async (before, ...after) => {
      const live = await over([], NAMED, before);
      const settings = live.filter(({ kind }) => kind === "ConfigMap").map((one) => [one.metadata.name, one]);
      const configmaps = { "kube-root-ca.crt": ROOT_CA, ...Object.fromEntries(settings) };
      return objectsOf(await renderOver(4, chart, live, [EXTERNAL, ...after], { configmaps }));
    };
    const [open, tooEarly] = [`${SECURE},listeners.external.protocol=PLAINTEXT`, /before the running brokers require/];
    await assert.rejects(upgrade(open, SASL), tooEarly);
    await assert.rejects(upgrade(`${MTLS}=requested`, `${MTLS}=required`), tooEarly);
    expectSources(await upgrade(open, SASL, NAMED), [RANGE], NONE);
    for (const closed of [SASL, `${MTLS}=required`]) expectSources(await upgrade(closed, closed), ["all"], NONE);
  });

  await check("exposure: if clients authenticate, only the monitoring namespace can read the metrics", async () => {
    const monitoring = [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "monitoring" } } }];
    for (const options of [
      ["--values", join(chart, "values-production.yaml")],
      ["--set", SECURE],
    ]) {
      const { ingress } = (await template(...options)).find(({ kind }) => kind === "NetworkPolicy").spec;
      assert.deepEqual(ingress.at(-1), { ports: [{ port: 8080 }], from: monitoring });
    }
  });

  await check("exposure: the Docker quick start publishes its port on loopback only", () => {
    const page = readFileSync(join(chart, "../../docs/start/docker.md"), "utf8");
    const published = page.slice(0, page.indexOf("## Configure advertised")).match(/(?<=docker run .*-p )\S+/g);
    assert.deepEqual(new Set(published), new Set(["127.0.0.1:9092:9092"]));
  });

  await check("exposure: the load balancers of the README's example authenticate", async () => {
    const [block] = blocksOf("Expose brokers outside Kubernetes");
    const pairs = [...block.matchAll(/--set '?([^\s']+)/g)].map(([, pair]) => pair);
    await assert.rejects(over([], ...pairs));
    expectSources(await over([], SECURE, ...pairs), ["all"], NONE);
  });

  await check("exposure: in Istio's ambient mode, metricsFrom does not block the probes", async () => {
    const peers = async (pairs) =>
      (await template("--set", pairs)).find(({ kind }) => kind === "NetworkPolicy").spec.ingress.at(-1).from;
    const from = "networkPolicy.metricsFrom[0].ipBlock.cidr=10.1.0.0/16";
    assert.deepEqual(
      (await peers(`${from},networkPolicy.meshPort=15008`)).map(({ ipBlock }) => ipBlock.cidr),
      ["10.1.0.0/16", "169.254.7.127/32", "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"],
    );
    assert.equal((await peers(from)).length, 1);
    assert.equal(await peers("networkPolicy.meshPort=15008"), undefined);
  });

  await check(
    "exposure: the manual's values give the monitor and the rules kube-prometheus-stack's label",
    async () => {
      const directory = mkdtempSync(join(tmpdir(), "kontiki-values-"));
      const file = join(directory, "values.yaml");
      writeFileSync(file, blocksOf("Set up metrics and alerts").at(-1));
      const objects = await template("--values", file).finally(() => rmSync(directory, { recursive: true }));
      for (const kind of ["PodMonitor", "PrometheusRule"])
        assert.equal(objects.find((one) => one.kind === kind).metadata.labels.release, "kube-prometheus-stack");
    },
  );
}
