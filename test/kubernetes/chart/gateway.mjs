/** External access through TLSRoutes. The lab's scenario `gateway` sends traffic through them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Ajv } from "ajv";
import { authority } from "../certificates.mjs";
import { gatewayDefinitions } from "../gateway-api.mjs";
import { apiServer } from "./api.mjs";
import { asEachPod } from "./settings.mjs";
import { helm, MAJORS } from "./tools.mjs";

const VALUES = "ci/external-gateway.yaml";
const GROUP = "gateway.networking.k8s.io";
const SSL = "listeners.external.protocol=SSL";
const REJECTED = [
  [SSL, /could connect anonymously/],
  [`${SSL},listeners.internal.protocol=SSL`, /could connect anonymously/],
  [`${SSL},tls.clientAuth=requested`, /could connect anonymously/],
  [String.raw`${SSL},tls.clientAuth=required,config.listener\.name\.external\.ssl\.client\.auth=none`, /anonymously/],
  ["listeners.external.protocol=SASL_PLAINTEXT", /TLS server name: set SASL_SSL/],
  ["listeners.external.protocol=PLAINTEXT", /TLS server name: set SASL_SSL/],
  ["listeners.external.protocol=", /port 9094 would accept unauthenticated connections/],
  ["listeners.external.type=LoadBalancer", /without the Gateway/],
  ["listeners.external.gateway=null", /parentRefs: specify a Gateway/],
  ["listeners.external.gateway.bootstrapHost=", /bootstrapHost: set the host name/],
  ["listeners.external.gateway.bootstrapHost=b1.kafka.example.com", /host name of broker 1/],
  ["listeners.external.gateway.bootstrapHost=kafka.example.com:443", /bootstrapHost: .* use a DNS name/],
  ["listeners.external.hostTemplate=127.0.0.{id}", /hostTemplate: .* use a DNS name/],
  ["listeners.external.hostTemplate=kafka.example.com", /its own host name/],
  ["listeners.external.hostTemplate=b{id}.{zone}.example.com", /no other placeholder/],
  ["listeners.external.portTemplate=\\{id+9000}", /share the Gateway's port/],
  ["networkPolicy.gatewayFrom=null", /select the Gateway's proxy pods/],
  ["tls.existingSecret=", /specify a Secret/],
  ["tls.existingSecret=r-kontiki-takeover", /has no external names/],
];

const ofKind = (objects, kind) => objects.filter((one) => one.kind === kind);

/** Rejects unknown fields, as kubectl does. Only an API server evaluates the schema's CEL rules. */
function validatorOf(schema) {
  const closed = JSON.stringify(schema, (_, part) =>
    part?.properties ? { ...part, additionalProperties: false } : part,
  );
  return new Ajv({ strict: false, validateFormats: false }).compile(JSON.parse(closed));
}

export async function checkGateway({ check, chart, objectsOf, rendered }) {
  const release = ["r", chart, "--namespace", "shop", "--values", join(chart, VALUES)];
  const objectsWith = async (...options) => objectsOf(await helm(4, "template", ...release, ...options));

  await check("TLSRoutes use a version that the cluster serves, and match its schema", async () => {
    for (const [apiRelease, channel, chosen, expected] of [
      ["1.4.1", "experimental", "", "v1alpha2"],
      ["1.4.1", "experimental", "v1alpha3", "v1alpha3"],
      ["1.5.1", "experimental", "", "v1"],
      ["1.5.1", "standard", "", "v1"],
    ]) {
      const file = join(await gatewayDefinitions(apiRelease, channel), `${GROUP}_tlsroutes.yaml`);
      const versions = objectsOf(readFileSync(file, "utf8"))[0].spec.versions.filter(({ served }) => served);
      const options = versions.map(({ name }) => `--api-versions=${GROUP}/${name}/TLSRoute`);
      const routes = ofKind(
        await objectsWith(...options, `--set=listeners.external.gateway.routeVersion=${chosen}`),
        "TLSRoute",
      );
      assert.deepEqual(
        routes.map(({ apiVersion }) => apiVersion),
        Array(5).fill(`${GROUP}/${expected}`),
      );
      const validate = validatorOf(versions.find(({ name }) => name === expected).schema.openAPIV3Schema);
      for (const route of routes) assert.ok(validate(route), JSON.stringify(validate.errors));
      assert.ok(!validate({ ...routes[0], spec: { ...routes[0].spec, hostname: "misspelled" } }));
    }
  });

  await check("the TLSRoute for a broker's advertised host leads to that broker", async () => {
    const byPod = await objectsWith("--set=listeners.external.hostTemplate=to-{pod}.example.com");
    return [rendered.get(VALUES), byPod].flatMap((objects) =>
      asEachPod(objects, ({ listeners }, { pod }) => {
        const { host, port } = listeners.find(({ name }) => name === "EXTERNAL").advertised;
        const route = ofKind(objects, "TLSRoute").find(({ spec }) => spec.hostnames.includes(host));
        const [backend] = route.spec.rules[0].backendRefs;
        const { spec } = ofKind(objects, "Service").find(({ metadata }) => metadata.name === backend.name);
        assert.deepEqual(
          [port, spec.type, spec.ports[0].port, spec.selector["statefulset.kubernetes.io/pod-name"]],
          [443, "ClusterIP", backend.port, pod],
        );
        return [];
      }),
    );
  });

  await check("the proxies of TLSRoutes reach only the external port", () => {
    const [{ spec }] = ofKind(rendered.get(VALUES), "NetworkPolicy");
    const rules = spec.ingress.filter(({ from }) =>
      from?.some((peer) => peer.namespaceSelector && !JSON.stringify(peer).includes("monitoring")),
    );
    assert.deepEqual(
      rules.flatMap(({ ports }) => ports),
      [{ port: 9094 }],
    );
  });

  await check("TLSRoutes that cannot work are rejected with advice", async () => {
    await Promise.all(REJECTED.map(([pair, advice]) => assert.rejects(objectsWith("--set", pair), advice)));
  });

  await check("TLSRoutes require their names in the certificate", async () => {
    const signer = authority();
    const secretFor = (labels) => {
      const pem = signer.sign(
        "kontiki",
        labels.map((label) => `${label}.example.com`),
      )["tls.crt"];
      const chain = `${pem}${signer.certificate}`.replaceAll("\n", "\r\n");
      return { apiVersion: "v1", kind: "Secret", data: { "tls.crt": btoa(chain) } };
    };
    const secrets = {
      wildcard: secretFor(["*.kafka"]),
      parent: secretFor(["*"]),
      listed: secretFor(["Bootstrap", "b0", "b1", "b2", "b100", "web101"].map((label) => `${label}.kafka`)),
    };
    signer.remove();
    const api = await apiServer({ secrets });
    try {
      for (const [i, [values, expected]] of [
        ["wildcard,broker.replicas=2", /^ {2}b101\.kafka\.example\.com$/m],
        ["listed", /external clients: bootstrap\.kafka\.example\.com:443/],
        ["listed,broker.replicas=2", /not valid for b101\.kafka\.example\.com/],
        ["parent", /not valid for b0\.kafka\.example\.com/],
        [String.raw`parent,config.listener\.name\.external\.ssl\.keystore\.location=/own`, /must resolve/],
        [`wildcard,${SSL},tls.clientAuth=required`, /must resolve/],
      ].entries()) {
        const options = [...release, ...api.options, `--set=tls.existingSecret=${values}`];
        assert.match(await helm(MAJORS[i % 2], "install", ...options).catch(({ message }) => message), expected);
      }
    } finally {
      api.close();
    }
  });
}
