/** The console: off by default, reachable only through a forwarded port, and served by the image. */
import { join } from "node:path";
import { asEachPod, startNode } from "./settings.mjs";
import { helm } from "./tools.mjs";

const untrue = (facts) => Object.keys(facts).filter((what) => !facts[what]);

/** @param rendered objects by the name of their values file */
export async function checkConsole({ check, chart, folder, objectsOf, rendered }) {
  const on = (...more) =>
    helm(4, "template", "r", chart, "--namespace", "shop", "--set", "console.enabled=true", ...more).catch(
      (error) => error.message,
    );
  const closed = ["--values", join(chart, "ci/closed.yaml")];
  const consoles = (objects) =>
    asEachPod(objects, (_, { web }) => (web === null ? [] : [`${web.at.host}:${web.at.port} ${web.listener.name}`]));
  const network = (objects) => JSON.stringify(objects.filter(({ kind }) => /Service$|Ingress|Policy/.test(kind)));

  await check("the console is off by default, and opens no port to the network when it is on", async () => {
    const [off, open] = [rendered.get("default values"), objectsOf(await on())];
    return untrue({
      "off by default": consoles(off).length === 0,
      "on loopback in each pod": consoles(open).filter((one) => one.includes(" localhost:8081 ")).length === 3,
      "Services and the policy are the same": network(open) === network(off),
      "it logs in where clients do": consoles(objectsOf(await on(...closed)))[0].endsWith(" SASL_SSL"),
      "certificates alone are refused": /on behalf of a browser/.test(
        await on(...closed, "--set", "tls.clientAuth=required"),
      ),
      "its port is taken": /reserved for the console/.test(await on("--set", "listeners.internal.port=8081")),
    });
  });

  await check("a node from the image's folder serves the console, without changes", () =>
    startNode(folder, rendered.get("ci/console.yaml"), [], async (_kontiki, _work, _bootstrap, url) => {
      const session = await fetch(`${url}/api/session`).then((response) => response.json());
      const page = await fetch(url).then((response) => response.text());
      return untrue({ "changes are off": session.allowsChanges === false, "it has the page": page.includes("<html") });
    }),
  );
}
