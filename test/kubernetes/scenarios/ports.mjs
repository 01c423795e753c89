/** A cluster with authentication has no open port: after a first install, and after closing those of an older release. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { ADMINISTRATOR, authority } from "../certificates.mjs";
import { CHART, Client, k, RELEASE, secret } from "../cluster.mjs";
import { IMAGE, loadReleased, NEWEST_RELEASE } from "../images.mjs";
import { helm, kubectl, NAMESPACE } from "../target.mjs";
import { clientText, identities, same, seconds, SMALL, timed, UNEXPECTED_WARNING } from "./common.mjs";

/** The last release whose chart left ports open by default. */
const RELEASED = "f12a120e";
const NAMES = ["kontiki", "kontiki-nodes", "*.kontiki-nodes", "kontiki-schemas"].map(
  (name) => `${name}.${NAMESPACE}.svc.cluster.local`,
);
const POD = "kontiki-controller-0";
const PORTS = [9091, 9092, 9093, 9094];
/** Passwords are random here, because the NodePorts of a named cluster may be public. */
const SHOP_PASSWORD = randomUUID();
const VALUES = {
  ...SMALL,
  "tls.existingSecret": "kontiki-tls",
  "auth.adminSecret": "kontiki-admin",
  "listeners.internal.protocol": "SASL_SSL",
  "listeners.external.enabled": true,
  "listeners.external.type": "NodePort",
};

/** @returns a certificate from the nodes' CA that is not a node's */
async function createSecrets({ hasSubjects = true } = {}) {
  const signer = authority();
  try {
    await secret("kontiki-tls", signer.sign(hasSubjects ? "kontiki" : "", NAMES));
    await secret("kontiki-admin", { ...ADMINISTRATOR, password: randomUUID() });
    await secret("shop", { username: "shop", password: SHOP_PASSWORD, "ca.crt": signer.certificate });
    return signer.sign(hasSubjects ? "shop" : "", ["shop"]);
  } finally {
    signer.remove();
  }
}

async function startWriter(cluster) {
  await cluster.kontiki(POD, "users", "add", "shop", "--insecure-password", SHOP_PASSWORD);
  const client = await Client.start({ login: { secret: "shop", port: 9092 } });
  await client.flows();
  await client.mark();
  return client;
}

const PROBE = `${readFileSync(`${import.meta.dirname}/../probe-ports.mjs`, "utf8")}
console.log(JSON.stringify(await openPorts(JSON.parse(process.argv[2]))));`;

/** Probes each node from the pod of the next, which the NetworkPolicy admits, to see what the node itself accepts. */
async function expectOpen(cluster, expected, { ports = PORTS, certificate } = {}) {
  const pods = await cluster.ready(3);
  for (const [i, { name, ip }] of pods.entries()) {
    const node = ["/usr/bin/node", "--input-type=module", "-", JSON.stringify({ host: ip, ports, certificate })];
    const open = JSON.parse(await kubectl(["exec", "-i", pods[(i + 1) % 3].name, "--", ...node], { input: PROBE }));
    assert.deepEqual({ name, open }, { name, open: expected });
  }
}

/** As docs/operate/kubernetes-security.md does it: only the changed values are given. @returns the notes */
function upgrade(cluster, values, reuse = "--reset-then-reuse-values") {
  const options = [reuse, "--set", values, "--wait", "--timeout", "15m"];
  return helm([cluster.helm, "upgrade", RELEASE, CHART, ...options], { forMs: 910_000 });
}

export const PORT_SCENARIOS = {
  ports: {
    layout: "none",
    what: "a first install with SASL and no ACLs: every port rejects a client without a password",
    async play({ cluster }) {
      const certificate = await createSecrets({ hasSubjects: false }); // as from cert-manager without commonName
      Object.assign(cluster.values, VALUES, { "schemas.enabled": true });
      await assert.rejects(cluster.install(), /port 9094 would accept unauthenticated connections/);
      cluster.values["listeners.external.protocol"] = "SASL_SSL";
      assert.doesNotMatch(await cluster.install(), UNEXPECTED_WARNING);
      const client = await startWriter(cluster);
      const ports = [...PORTS, 8082];
      await expectOpen(cluster, [], { ports });
      await expectOpen(cluster, [], { ports, certificate });
      await cluster.kontiki(POD, "check", "--require-auth");
      const before = await identities(cluster, "");
      await upgrade(cluster, "metrics.dashboard=true", "--reuse-values");
      same("nodes", before, await identities(cluster, ""));
      const result = await client.finish();
      await cluster.remove();
      return `ports ${ports.join(", ")} are closed on all nodes; ${clientText(result)}`;
    },
  },
  "close-ports": {
    layout: "none",
    needs: "images",
    what: "a release of the 0.3.0 chart with SASL is upgraded, and its open ports are closed while a client writes",
    async play({ cluster }) {
      const chart = await loadReleased(RELEASED);
      const certificate = await createSecrets();
      Object.assign(cluster.values, VALUES, { "image.tag": NEWEST_RELEASE });
      cluster.chart = chart;
      await cluster.install().finally(() => (cluster.chart = CHART));
      const client = await startWriter(cluster);
      await expectOpen(cluster, [9091, 9093, 9094]);

      const image = `image.tag=${IMAGE.tag}`;
      await assert.rejects(upgrade(cluster, image, "--reuse-values"), /Use --reset-then-reuse-values/);
      await assert.rejects(upgrade(cluster, image), /It uses PLAINTEXT now/);
      const times = [];
      const step = async (values, open) => {
        let notes = "";
        times.push(seconds(await timed(async () => (notes = await upgrade(cluster, values)))));
        await expectOpen(cluster, open);
        assert.deepEqual((notes.match(/(?<=^ {2}port )\d+/gm) ?? []).map(Number).sort(), open);
        const declaredPrivate = open.includes(9091) ? 1 : 0; // port 9093, with tls.nodes=plain
        assert.equal(
          (await k("logs", POD)).match(/authentication-bypass/g)?.length ?? 0,
          open.length - declaredPrivate,
        );
        await client.flows();
      };
      await step(`${image},listeners.external.protocol=PLAINTEXT`, [9091, 9093, 9094]);
      await assert.rejects(cluster.kontiki(POD, "check", "--require-auth"), /listener REPLICATION accepts clients/);
      await assert.rejects(upgrade(cluster, "tls.nodes=only"), /tls\.nodes=both first/);
      await step("tls.nodes=both", [9093, 9094]);
      await step("tls.nodes=only,listeners.external.protocol=SASL_SSL", []);
      await expectOpen(cluster, [], { certificate });
      await cluster.kontiki(POD, "check", "--require-auth");
      const result = await client.finish();
      await cluster.remove();
      return `${times.join(", ")}; ${clientText(result)}`;
    },
  },
};
