/** The schema registry behind its Service: switched on by one value, in an open cluster and in a closed one. */
import { ADMINISTRATOR, authority } from "../certificates.mjs";
import { k, secret } from "../cluster.mjs";
import { until } from "../processes.mjs";
import { NAMESPACE } from "../target.mjs";
import { SMALL } from "./common.mjs";

const NAMES = ["kontiki-schemas", "kontiki", "kontiki-nodes", "*.kontiki-nodes"].map(
  (name) => `${name}.${NAMESPACE}.svc.cluster.local`,
);
const POD = "kontiki-controller-0";

const CLIENT = `const [url, { schema, ...options }] = JSON.parse(process.argv[1]);
const method = schema === undefined ? "GET" : "POST";
require(url.split(":")[0])
  .request(url, { ...options, method }, async (response) => console.log((await response.toArray()).join(""), response.statusCode))
  .end(schema && JSON.stringify({ schema }));`;

/** From a pod, by the Service's name. @param options `auth`, `ca`, and a `schema` to post. @returns the body and the status */
async function call(scheme, path, options = {}) {
  const request = JSON.stringify([`${scheme}://${NAMES[0]}:8081${path}`, options]);
  return (await k("exec", POD, "--", "/usr/bin/node", "-e", CLIENT, request)).trim();
}

async function answers(what, pattern, ...request) {
  let last = "";
  await until(what, 60_000, async () => pattern.test((last = await call(...request).catch(String)))).catch((error) => {
    throw new Error(`${error.message}: ${last}`);
  });
}

export const SCHEMAS = {
  schemas: {
    layout: "three",
    what: "the schema registry is switched on, and keeps its schemas while pods are replaced",
    async play({ cluster }) {
      await cluster.upgrade({ "schemas.enabled": true });
      await answers("a schema is registered", /"id":1.* 200$/, "http", "/subjects/a-value/versions", {
        schema: '"int"',
      });
      await cluster.roll("controller");
      await answers("the next has the next id", /"id":2.* 200$/, "http", "/subjects/b-value/versions", {
        schema: '"long"',
      });
      for (let i = 0; i < 12; i++) {
        const said = await call("http", "/subjects");
        if (said !== '["a-value","b-value"] 200') throw new Error(`a broker answers ${said}`);
      }
      await cluster.remove();
      cluster.layout = "none";
      return "ids go on after a restart of all pods, and 12 connections get the same subjects";
    },
  },
  "schemas-closed": {
    layout: "none",
    what: "the schema registry of a cluster with TLS, logins and rights",
    async play({ cluster }) {
      const signer = authority();
      const ca = signer.certificate;
      try {
        await secret("kontiki-tls", signer.sign("kontiki", NAMES));
        await secret("kontiki-admin", ADMINISTRATOR);
        Object.assign(cluster.values, SMALL, {
          "schemas.enabled": true,
          "tls.existingSecret": "kontiki-tls",
          "tls.nodes": "only",
          "listeners.internal.protocol": "SASL_SSL",
          "auth.adminSecret": "kontiki-admin",
          "auth.acl.enabled": true,
        });
        await cluster.install();
        await cluster.kontiki(POD, "users", "add", "shop", "--insecure-password", "of the shop");
        await cluster.kontiki(POD, "acls", "add", "--allow", "shop", "--topic", "orders", "--operation", "write");
        const register = (what, pattern, subject, auth) =>
          answers(what, pattern, "https", `/subjects/${subject}/versions`, { auth, ca, schema: '"int"' });
        await register("the shop registers for its topic", /"id":1.* 200$/, "orders-value", "shop:of the shop");
        await register("and for no other", / 403$/, "salaries-value", "shop:of the shop");
        await register("a wrong password is refused", / 401$/, "orders-value", "shop:wrong");
        await register("so is none", / 401$/, "orders-value");
        await register("the administrator may", / 200$/, "salaries-value", Object.values(ADMINISTRATOR).join(":"));
        await answers("plain HTTP is refused", /https:.* 400$/, "http", "/subjects");
        await cluster.remove();
        return "HTTPS by the Service's name; a user registers for its own topic only";
      } finally {
        signer.remove();
      }
    },
  },
};
