/** Follows docs/operate/kubernetes-gateway.md, with Traefik as the Gateway controller on the lab's control machine. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { authority } from "../certificates.mjs";
import { apply, Client, k, secret } from "../cluster.mjs";
import { gatewayDefinitions } from "../gateway-api.mjs";
import { until } from "../processes.mjs";
import { fetchPrograms, programPath } from "../programs.mjs";
import { NAMESPACE, startLocally } from "../target.mjs";
import { blocksOf, Terminal } from "../terminal.mjs";
import { clientText, identities, same, SMALL } from "./common.mjs";

const PROXY_IP = "172.31.250.10";
const INTERNAL_NAMES = ["kontiki", "kontiki-nodes", "*.kontiki-nodes"].map(
  (name) => `${name}.${NAMESPACE}.svc.cluster.local`,
);
const HOSTS = ["bootstrap", "b0", "b1", "b2", "b100"].map((name) => `${name}.kafka.example.com`);
const POD = "kontiki-controller-0";

async function startTraefik() {
  fetchPrograms(["traefik"]);
  await k("apply", "--server-side", "-f", await gatewayDefinitions("1.5.1", "standard"));
  await until("the API server accepts a GatewayClass", 60_000, () =>
    apply({
      apiVersion: "gateway.networking.k8s.io/v1",
      kind: "GatewayClass",
      metadata: { name: "traefik" },
      spec: { controllerName: "traefik.io/gateway-controller" },
    }),
  );
  return startLocally([
    programPath("traefik"),
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
    `--entrypoints.kafka.address=${PROXY_IP}:443`,
    `--providers.kubernetesgateway.namespaces=${NAMESPACE}`,
  ]);
}

function routesAccepted(count) {
  return until(`the Gateway accepts ${count} routes`, 60_000, async () => {
    const { items } = JSON.parse(await k("get", "tlsroutes", "-o", "json"));
    const conditions = items.map(({ status }) =>
      status.parents[0].conditions.map((one) => `${one.type}=${one.status}`).sort(),
    );
    assert.deepEqual(conditions, Array(count).fill(["Accepted=True", "ResolvedRefs=True"]));
    return true;
  });
}

/** Installs a secure cluster without external access, and stores a client's files in the Secret `outside`. */
async function installSecured(cluster, signer) {
  const credentials = { username: "admin", password: randomUUID() };
  await secret("kontiki-tls", signer.sign("kontiki", INTERNAL_NAMES));
  await secret("kontiki-admin", credentials);
  const properties = [
    "security.protocol=SASL_SSL",
    "sasl.mechanisms=SCRAM-SHA-512",
    `sasl.username=${credentials.username}`,
    `sasl.password=${credentials.password}`,
    "ssl.ca.location=/login/ca.crt",
  ];
  await secret("outside", { ...credentials, "ca.crt": signer.certificate, "client.properties": properties.join("\n") });
  Object.assign(cluster.values, SMALL, {
    "tls.existingSecret": "kontiki-tls",
    "auth.adminSecret": "kontiki-admin",
    "listeners.internal.protocol": "SASL_SSL",
  });
  await cluster.install();
}

async function followPage(cluster, terminal, signer) {
  const [createGateway, enable, check] = blocksOf("Create the routes");
  await installSecured(cluster, signer);
  await terminal.run(createGateway);
  await assert.rejects(terminal.run(enable), /not valid for b0\.kafka\.example\.com/);
  await secret("kontiki-tls", signer.sign("kontiki", [...INTERNAL_NAMES, "*.kafka.example.com"]));
  assert.match(await terminal.run(enable), /external clients: bootstrap\.kafka\.example\.com:443/);
  await routesAccepted(4);

  // The client has no DNS server, so it can only reach brokers through the proxy.
  const client = await Client.start({
    login: { secret: "outside", host: HOSTS[0], port: 443 },
    spec: {
      hostAliases: [{ ip: PROXY_IP, hostnames: HOSTS }],
      dnsPolicy: "None",
      dnsConfig: { nameservers: ["127.0.0.1"] },
    },
  });
  const checkOutside = () =>
    terminal.run(`kubectl exec ${client.name} -- ${check.replace("client.properties", "/login/$&")}`);
  await client.flows();
  await client.mark();
  assert.match(await checkOutside(), /b2\.kafka\.example\.com:443/);

  const scale = async (brokers) => {
    await terminal.run(`helm upgrade kontiki deploy/chart --reuse-values --wait --set broker.replicas=${brokers}`);
    await routesAccepted(4 + brokers);
  };
  const before = await identities(cluster, "controller");
  await scale(1);
  assert.match(await until("the new broker is reachable", 30_000, checkOutside), /b100\.kafka\.example\.com:443/);
  await cluster.kontiki(POD, "topics", "move", client.name, "--to", "1,2,100");
  await client.flows();
  await scale(0);
  same("controllers", before, await identities(cluster, "controller"));
  await k("delete", "pod", POD);
  await cluster.ready(3);
  await until("the restarted broker is reachable", 30_000, checkOutside);
  await client.flows();
  return clientText(await client.finish());
}

export const GATEWAY = {
  gateway: {
    layout: "none",
    needs: "lab",
    programs: ["go", "openssl"],
    what: "a client writes through TLSRoutes while a broker is added, removed and restarted",
    async play({ cluster }) {
      const traefik = await startTraefik();
      const terminal = new Terminal(cluster.helm);
      const signer = authority();
      try {
        const figures = await followPage(cluster, terminal, signer);
        await cluster.remove();
        return figures;
      } catch (error) {
        throw new Error(`${error.message}\nTraefik's log:\n${traefik.said().slice(-3_000)}`, { cause: error });
      } finally {
        signer.remove();
        terminal.close();
        await traefik.end();
      }
    },
  },
};
