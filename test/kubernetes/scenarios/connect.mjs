/** Follows docs/operate/kubernetes-connect.md, with the unmodified manifests of deploy/connect. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { ADMINISTRATOR, authority } from "../certificates.mjs";
import { CHART, k, secret } from "../cluster.mjs";
import { loadImage } from "../images.mjs";
import { fetchKafkaJars, withJava } from "../kafka-image.mjs";
import { ROOT, until } from "../processes.mjs";
import { NAMESPACE } from "../target.mjs";
import { blocksOf, splitAt, Terminal } from "../terminal.mjs";
import { refusal, says, seconds, SMALL, timed } from "./common.mjs";

const WORKERS = `${ROOT}/deploy/connect/workers.yaml`;

/** The image has the name and the jar directory of Apache's. README.md lists the differences. */
async function loadConnectImage() {
  const [, image, version] = /image: (\S+:(\S+))/.exec(readFileSync(WORKERS, "utf8"));
  const jars = await fetchKafkaJars(version, "connect-image");
  await loadImage(image, (directory) => {
    const libs = `${directory}/libs`;
    cpSync(jars, libs, { recursive: true, filter: (path) => !path.includes("slf4j-simple") }); // Apache ships Log4j
    return withJava(directory, { files: { "/opt/kafka/libs": libs }, programs: { "/usr/bin/tee": "/usr/bin/tee" } });
  });
}

async function installSecured(cluster) {
  const names = ["kontiki", "kontiki-nodes", "*.kontiki-nodes"].map((name) => `${name}.${NAMESPACE}.svc.cluster.local`);
  const signer = authority();
  await secret("kontiki-tls", signer.sign("kontiki", names)).finally(signer.remove);
  await secret("kontiki-admin", ADMINISTRATOR);
  Object.assign(cluster.values, SMALL, { "controller.replicas": 1, "broker.resources.requests.memory": "256Mi" });
  cluster.more = ["-f", `${CHART}/values-production.yaml`];
  await cluster.install().finally(() => (cluster.more = []));
}

/** Checks that the REST API requires its password, and that a connector cannot read a topic outside of the ACLs. */
async function checkAccess(cluster, rest) {
  says(await refusal(rest("curl -fsS localhost:8083/connectors")), /error: 401/);
  says(await refusal(rest("credentials=admin:wrong rest example-sink")), /error: 401/);
  await cluster.kontiki("kontiki-broker-0", "topics", "create", "salaries");
  await rest(`rest denied/config -X PUT --json '{"connector.class":"FileStreamSink","topics":"salaries"}'`);
  await until("the sink without ACLs fails", 60_000, async () =>
    (await rest("rest denied/status")).includes("AuthorizationException"),
  );
  await rest("rest denied -X DELETE");
}

async function followPage(cluster, terminal) {
  const [forward, create, write, read] = blocksOf("Run a source and a sink");
  const sinkPrints = async (lines) => {
    await until(`the sink prints ${lines.at(-1)}`, 180_000, async () =>
      (await terminal.run(read)).includes(lines.at(-1)),
    );
    assert.deepEqual((await terminal.run(read)).trim().split("\n"), lines);
  };

  await terminal.run(blocksOf("Start the workers")[0], 300_000);
  const forwarding = terminal.start(forward);
  try {
    await forwarding.says("Forwarding from");
    const rest = (command) => terminal.runLocally(`${splitAt(create, "example-source")[0]}\n${command}`);
    await until("the REST API has started", 120_000, () => rest("rest ''"));
    await terminal.runLocally(create);
    await terminal.run(write);
    await sinkPrints(["line-1", "line-2", "line-3"]);
    const log = await k("logs", "-l", "app=connect", "--tail=-1");
    assert.deepEqual(log.match(/.*(not authorized|authorization_?(failed|exception)).*/gi), null);
    const password = atob(await k("get", "secret", "connect", "-o", "jsonpath={.data.password}"));
    assert(!log.includes(password), "the workers log their password");
    await checkAccess(cluster, rest);
  } finally {
    await forwarding.end();
  }

  // If either connector lost its offsets, the new pods would print the first three lines again.
  return timed(async () => {
    await k("delete", "pods", "-l", "app=connect");
    await k("rollout", "status", "deployment/connect", "--timeout=300s");
    await terminal.run(write.replace("%g 3", "%g 6"));
    await sinkPrints(["line-4", "line-5", "line-6"]);
  });
}

export const CONNECT = {
  connect: {
    layout: "none",
    needs: "lab", // on kind, the image would stay on the nodes and hide Apache's
    programs: ["curl", "jlink", "mvn", "openssl"],
    what: "Kafka Connect runs a source and a sink with TLS and ACLs, and resumes in new pods",
    async play({ cluster }) {
      await loadConnectImage();
      await installSecured(cluster);
      const terminal = new Terminal(cluster.helm);
      let resumedMs;
      try {
        resumedMs = await followPage(cluster, terminal);
      } catch (error) {
        console.log(await k("logs", "-l", "app=connect", "--tail=60", "--prefix").catch(String));
        throw error;
      } finally {
        terminal.close();
        await k("delete", "--ignore-not-found", "-f", WORKERS);
        await k("delete", "--ignore-not-found", "secret", "connect");
      }
      await cluster.remove();
      return `each record arrived once; resumed ${seconds(resumedMs)} after both workers were deleted`;
    },
  },
};
