/** The schema registry: off by default, behind a Service of its own, and never more open than the listeners. */
import { asEachPod } from "./settings.mjs";
import { helm } from "./tools.mjs";

const untrue = (facts) => Object.keys(facts).filter((what) => !facts[what]);

/** @param rendered objects by the name of their values file */
export async function checkSchemas({ check, chart, objectsOf, rendered }) {
  const on = (...more) =>
    helm(4, "template", "r", chart, "--namespace", "shop", "--set", "schemas.enabled=true", ...more).catch(
      (error) => error.message,
    );
  const served = (objects) =>
    asEachPod(objects, (_, { registry }) =>
      registry === null ? [] : [`${registry.at.port} ${registry.tls?.clients ?? "http"} ${registry.listener.name}`],
    ).map((line) => line.split(": ")[1]);
  const servedWith = async (values) => served(objectsOf(await on("--set", values))).join();
  const one = "controller.replicas=1,auth.adminSecret=admin,listeners.internal.protocol=PLAINTEXT,tls.nodes=plain";
  const tls = `${one},tls.existingSecret=tls`;
  const external = "listeners.external.enabled=true,listeners.external.type=NodePort,listeners.external.protocol";

  await check("the schema registry is off by default, and has a Service and the logins of the cluster", async () => {
    const [off, open] = [rendered.get("default values"), rendered.get("ci/schemas.yaml")];
    const service = open.find(({ kind, metadata }) => kind === "Service" && metadata.name.endsWith("-schemas"));
    const { ports } = open.find(({ kind }) => kind === "StatefulSet").spec.template.spec.containers[0];
    const { ingress } = open.find(({ kind }) => kind === "NetworkPolicy").spec;
    const forClients = ingress.find((rule) => rule.from === undefined && rule.ports.some(({ port }) => port === 9092));
    return untrue({
      "off by default": served(off).length === 0 && !/-schemas"|8082/.test(JSON.stringify(off)),
      "open like the cluster": served(open).join() === "8082 http PLAINTEXT",
      "the Service leads to it":
        ports.find(({ name }) => name === service.spec.ports[0].targetPort).containerPort === 8082,
      "the policy lets clients in": forClients.ports.some(({ port }) => port === 8082),
      "brokers only": (await servedWith("controller.combined=false,broker.replicas=1")) === "8082 http PLAINTEXT",
      "TLS between nodes changes nothing": (await servedWith(`${tls},tls.nodes=only`)) === "8082 http PLAINTEXT",
      "logins of any listener": (await servedWith(`${tls},${external}=SASL_SSL`)) === "8082 none EXTERNAL",
      certificates:
        (await servedWith(`${tls},listeners.internal.protocol=SSL,tls.clientAuth=required`)) === "8082 required SSL",
      "no passwords without TLS": /only over HTTPS/.test(
        await on("--set", `${one},listeners.internal.protocol=SASL_PLAINTEXT`),
      ),
      "its port is taken": /reserved for the schema registry/.test(await on("--set", "listeners.internal.port=8082")),
    });
  });
}
