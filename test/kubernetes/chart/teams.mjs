/** The chart as platform teams use it: within an umbrella chart, with values of other charts, in a mesh, under a quota and on OpenShift. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { podOf, violations } from "./restricted.mjs";
import { helm, MAJORS } from "./tools.mjs";
import { againstSchemas, againstTypes } from "./types.mjs";

const EXTRAS = {
  commonLabels: { "cost-center": "42" },
  podLabels: { team: "streams", "sidecar.istio.io/inject": "true" },
  podAnnotations: { "example.com/owner": "streams" },
  extraEnv: [
    { name: "NODE_OPTIONS", value: "--require=/agent/agent.cjs" },
    { name: "TOKEN", valueFrom: { secretKeyRef: { name: "agent", key: "token" } } },
  ],
  extraVolumes: [{ name: "agent", configMap: { name: "agent" } }],
  extraVolumeMounts: [{ name: "agent", mountPath: "/agent", readOnly: true }],
  initContainers: [{ name: "proxy", image: "proxy:1", restartPolicy: "Always" }],
  sidecars: [{ name: "logs", image: "logs:1" }],
  controller: { resources: { requests: { cpu: "2" }, limits: { cpu: "2", memory: "256Mi" } } },
  broker: { replicas: 1 },
  scaling: { podLabels: { "sidecar.istio.io/inject": "false" }, sidecarQuitUrl: "http://localhost:15020/quitquitquit" },
  networkPolicy: { meshPort: 4143 },
  service: {
    type: "LoadBalancer",
    loadBalancerSourceRanges: ["172.16.1.128/25"],
    annotations: { "example.com/internal": "true" },
  },
  listeners: { external: { enabled: true, hostTemplate: "b{id}.kafka.example.com" } },
};

const missing = (facts) =>
  Object.entries(facts)
    .filter(([, holds]) => !holds)
    .map(([what]) => `not so: ${what}`);
const labelsOf = (object) => (object.spec.template ?? object).metadata.labels;
const annotationsOf = (object) => (object.spec.template ?? object).metadata.annotations;
const isNode = (object) => object.kind === "StatefulSet";

/** An umbrella chart with this one among its dependencies, as `helm dependency build` leaves it. */
export function umbrella(chart, folder, values) {
  mkdirSync(join(folder, "charts"), { recursive: true });
  cpSync(chart, join(folder, "charts/kontiki"), { recursive: true });
  const dependency = { name: "kontiki", version: "*", repository: "", condition: "kontiki.enabled" };
  const files = {
    "Chart.yaml": { apiVersion: "v2", name: "shop", version: "1.0.0", dependencies: [dependency] },
    "values.yaml": values,
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), JSON.stringify(content));
}

/** Names that the schema knows only to say what to write in their place. */
function namesOfOthers(level, definitions, path = []) {
  const { patternProperties = {}, properties = {} } =
    level.$ref === undefined ? level : definitions[level.$ref.split("/").at(-1)];
  return [
    ...Object.entries(patternProperties).flatMap(([pattern, { const: hint }]) =>
      pattern
        .replace(/^\^\(?|\)?\$$/g, "")
        .split("|")
        .map((name) => ({ path: [...path, name], hint })),
    ),
    ...Object.entries(properties).flatMap(([name, inner]) => namesOfOthers(inner, definitions, [...path, name])),
  ];
}

/** @param check runs one check and prints its line; `objectsOf` reads what Helm rendered */
export async function checkTeams({ check, chart, objectsOf }) {
  const work = mkdtempSync(join(tmpdir(), "kontiki-teams-"));
  const render = async (major, values, ...more) => {
    const file = join(work, `${Math.random()}.json`);
    writeFileSync(file, JSON.stringify(values));
    return objectsOf(await helm(major, "template", "r", chart, "--namespace", "shop", "--values", file, ...more));
  };
  const refusal = (major, values) =>
    render(major, values).then(
      () => "it is taken",
      (error) => error.message,
    );

  for (const major of MAJORS)
    await check(`helm ${major}: an umbrella chart turns it on and off, and its globals count`, async () => {
      const global = {
        imageRegistry: "mirror.example.com/",
        imagePullSecrets: ["mirror", { name: "other" }],
        storageClass: "fast",
      };
      const folder = join(work, `umbrella-${major}`);
      umbrella(chart, folder, { global, kontiki: { enabled: true, image: { pullSecrets: ["mirror"] } } });
      const within = async (...more) => objectsOf(await helm(major, "template", "r", folder, ...more));
      const on = await within();
      const named = await within("--set", "kontiki.image.repository=registry:5000/kontiki");
      const images = (objects) => new Set(objects.flatMap((one) => (podOf(one)?.containers ?? []).map((c) => c.image)));
      return missing({
        "nothing is left when it is off": (await within("--set", "kontiki.enabled=false")).length === 0,
        "images come from the registry of all": [...images(on)].join() === "mirror.example.com/kontiki:0.7.0",
        "a repository with a registry keeps it": [...images(named)].join() === "registry:5000/kontiki:0.7.0",
        "each pod has the Secrets of all": on
          .map(podOf)
          .filter((pod) => pod !== null)
          .every((pod) => JSON.stringify(pod.imagePullSecrets) === '[{"name":"mirror"},{"name":"other"}]'),
        "disks are of the class of all": on
          .filter(isNode)
          .every((set) => set.spec.volumeClaimTemplates[0].spec.storageClassName === "fast"),
        "switched off without an umbrella chart, it says what that needs": /condition: kontiki\.enabled/.test(
          await refusal(major, { enabled: false }),
        ),
      });
    });

  const schema = JSON.parse(readFileSync(join(chart, "values.schema.json"), "utf8"));
  const others = namesOfOthers(schema, schema.definitions);
  await check(`${others.length} names that other charts have are refused at once, each with what to write here`, () =>
    Promise.all(
      MAJORS.map(async (major) => {
        const all = { nonsense: 1 };
        for (const { path } of others) {
          const leaf = path.at(-1);
          path.slice(0, -1).reduce((level, one) => (level[one] ??= {}), all)[leaf] = { enabled: true };
        }
        const file = join(work, `others-${major}.json`);
        writeFileSync(file, JSON.stringify(all));
        const said = await refusal(major, all);
        const linted = await helm(major, "lint", chart, "--values", file).catch((error) => error.message);
        return others
          .map(({ path, hint }) => [path.join(major === "3" ? "." : "/"), hint])
          .filter(([name, hint]) =>
            [said, linted].some((text) => !text.split("\n").some((line) => line.includes(name) && line.includes(hint))),
          )
          .map(([name]) => `helm ${major} does not tell what to write for ${name}`);
      }),
    ).then((found) => found.flat()),
  );
  await check("who comes from another chart is told the way", async () => {
    const asked = [
      [{ replicaCount: 3 }, /Use instead: controller\.replicas, or broker\.replicas/],
      [{ controller: { podSecurityContext: { fsGroup: 1001 } } }, /all pods run unprivileged/],
      [{ broker: { sidecars: [] } }, /the same name at the top level/],
      [{ volumePermissions: { enabled: true } }, /no pod runs as root/],
      [{ tls: { type: "JKS" } }, /certificates are PEM/],
      [{ service: { nodePorts: { client: 30092 } } }, /Use instead: listeners\.external\.firstNodePort/],
      [{ controller: { persistence: { size: "8Gi" } } }, /Use instead: controller\.storage, with size and className/],
      [{ externalAccess: { enabled: true } }, /Use instead: listeners\.external/],
      [{ statefulset: { replicas: 3 } }, /Use instead: controller and broker/],
      [{ spec: { kafka: { replicas: 3 } } }, /no operator/],
      [{ extraEnv: [{ name: "POD_NAME", value: "x" }] }, /POD_NAME is set by the chart/],
      [{ service: { type: "LoadBalancer" } }, /set listeners\.external\.enabled as well/],
      [{ scaling: { sidecarQuitUrl: "http://example.com/quit" } }, /sidecarQuitUrl/],
    ];
    const said = asked.flatMap(([values, why]) =>
      MAJORS.map(async (major) => {
        const answer = await refusal(major, values);
        return why.test(answer) ? [] : [`${JSON.stringify(values).slice(0, 80)}: ${answer}`];
      }),
    );
    return (await Promise.all(said)).flat();
  });

  const objects = await render(4, EXTRAS);
  const nodes = objects.filter(isNode);
  const commands = objects.filter((object) => podOf(object) !== null && !isNode(object));
  await check("what a team adds to the pods of nodes is there, and is what Kubernetes knows", async () => {
    const pod = podOf(nodes.find((set) => set.metadata.name === "r-kontiki-controller"));
    const [own, ...sidecars] = pod.containers;
    const services = objects.filter((object) => object.kind === "Service");
    const bootstrap = services.find((one) => one.metadata.name === "r-kontiki");
    return [
      ...missing({
        "Node's options are joined with those of a small container":
          nodes.map((set) => podOf(set).containers[0].env.find(({ name }) => name === "NODE_OPTIONS").value).join() ===
          "--require=/agent/agent.cjs,--max-old-space-size=128 --require=/agent/agent.cjs",
        "no variable is there twice": new Set(own.env.map(({ name }) => name)).size === own.env.length,
        "a variable from a Secret": own.env.some(({ name }) => name === "TOKEN"),
        "volumes and their places": ["volumes", "mounts"].every((kind) =>
          (kind === "volumes" ? pod.volumes : own.volumeMounts).some(({ name }) => name === "agent"),
        ),
        sidecars: sidecars[0]?.name === "logs" && pod.initContainers[0].name === "proxy",
        "labels of all objects": objects.every((object) => object.metadata.labels["cost-center"] === "42"),
        "clients outside begin at one address, and are sent on from there":
          bootstrap.spec.type === "LoadBalancer" &&
          bootstrap.metadata.annotations["example.com/internal"] === "true" &&
          bootstrap.spec.ports.some(({ port }) => port === 9094),
        "pods of a mesh come in by its own port": objects
          .find((object) => object.kind === "NetworkPolicy")
          .spec.ingress.filter(({ ports = [] }) => ports.some(({ port }) => port === 9092))
          .every(({ ports }) => ports.some(({ port }) => port === 4143)),
        "a mesh need not guess what a port speaks": services.every((one) =>
          one.spec.ports.every(({ appProtocol, name }) => appProtocol === (name === "http" ? "http" : "tcp")),
        ),
      }),
      ...(await againstSchemas(objects)),
      ...againstTypes(objects),
    ];
  });
  await check("pods of hooks and tests have the nodes' labels, annotations and limits, and end their proxy", () =>
    commands.flatMap((object) => {
      const [{ resources, env }] = podOf(object).containers;
      const { team, "sidecar.istio.io/inject": inject, "kontiki/member": member } = labelsOf(object);
      return missing({
        [`${object.metadata.name}: labels`]: team === "streams" && inject === "false" && member === undefined,
        [`${object.metadata.name}: annotations`]: annotationsOf(object)["example.com/owner"] === "streams",
        [`${object.metadata.name}: resources, ${JSON.stringify(resources)}`]:
          JSON.stringify(resources) ===
          '{"limits":{"cpu":"2","memory":"256Mi"},"requests":{"cpu":"10m","memory":"64Mi"}}',
        [`${object.metadata.name}: its proxy`]: env.some(({ name }) => name === "KONTIKI_SIDECAR_QUIT_URL"),
      });
    }),
  );

  await check("on OpenShift no pod asks for a user or group, and all else stays restricted", async () => {
    const detected = ["--api-versions", "security.openshift.io/v1"];
    const adapt = (how) => ({ global: { compatibility: { openshift: { adaptSecurityContext: how } } } });
    const asks = (found) =>
      found.map(podOf).filter((pod) => /"(runAsUser|runAsGroup|fsGroup)":/.test(JSON.stringify(pod))).length;
    const [auto, forced, disabled] = await Promise.all([
      render(4, {}, ...detected),
      render(4, adapt("force")),
      render(4, adapt("disabled"), ...detected),
    ]);
    return [
      ...missing({
        "it is found by its API": asks(auto) === 0,
        "it can be said": asks(forced) === 0,
        "it can be denied": asks(disabled) > 0,
      }),
      ...auto
        .filter((object) => podOf(object) !== null)
        .flatMap((object) => violations(podOf(object)).map((wrong) => `${object.metadata.name}: ${wrong}`))
        .filter((wrong) => !wrong.endsWith("may run as root")), // runAsNonRoot alone, which is looked at next
      ...missing({ "nobody runs as root": auto.map(podOf).every((pod) => pod?.securityContext.runAsNonRoot ?? true) }),
    ];
  });

  await check(
    "what `helm template` renders can be applied again and again: no Job changes under its name",
    async () => {
      const all = await Promise.all(
        [{}, {}, { broker: { replicas: 3 } }, { config: { "log.retention.hours": 24 } }, { image: { tag: "2" } }].map(
          (values) => render(4, values),
        ),
      );
      const jobs = all.map((found) => found.filter((object) => object.kind === "Job"));
      const specs = new Map();
      const changed = jobs.flat().flatMap(({ metadata: { name }, spec }) => {
        const text = JSON.stringify(spec);
        const before = specs.get(name) ?? text;
        specs.set(name, before);
        return before === text ? [] : [`${name} changes`];
      });
      const names = jobs.map((found) => found.map((object) => object.metadata.name).join());
      return [...changed, ...missing({ "the same is the same": names[0] === names[1] && jobs[0].length === 2 })];
    },
  );
  rmSync(work, { recursive: true });
}
